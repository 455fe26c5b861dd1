package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
)

// run runs a benchmark with checked options until it ends, or a signal asks for that. The benchmark
// writes its results to out. If it fails after a signal, the error names the signal.
func run[O any](cmd *cobra.Command, o O, bench func(ctx context.Context, o O, out, progress io.Writer) error) error {
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	err := bench(ctx, o, cmd.OutOrStdout(), cmd.ErrOrStderr())
	if _, coded := errors.AsType[*cli.Error](err); coded || err == nil {
		return err
	}
	return cli.Failf("%v", cmp.Or(context.Cause(ctx), err))
}

// report writes results as text, or as one line of JSON for each record.
func report[R any](out io.Writer, text string, asJSON bool, records ...R) error {
	if !asJSON {
		_, err := io.WriteString(out, text)
		return err
	}
	for _, r := range records {
		if err := json.NewEncoder(out).Encode(r); err != nil {
			return err
		}
	}
	return nil
}
