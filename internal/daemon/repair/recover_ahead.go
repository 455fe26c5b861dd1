package repair

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/rules/founding/successor"
	"veche/internal/state/store"
)

// RevisionBump is the least by which restore and recover raise the revision. By default they raise
// it to the date, which may be wrong.
type RevisionBump int64

// AddFlag declares --bump-revision.
func (b *RevisionBump) AddFlag(fs *pflag.FlagSet) {
	fs.Int64Var((*int64)(b), "bump-revision", 0, "raise the revision by at least this much (default: up to the date in microseconds since 1970)")
}

// check refuses a bump that no store takes, and warns if the clock is behind the date of the data.
func (b RevisionBump) check(out io.Writer, date time.Time) error {
	if b < 0 || b > store.RaiseMax {
		return cli.Usagef("--bump-revision is %d; it must be from 0 to %d", b, int64(store.RaiseMax))
	}
	if b != 0 || time.Until(date) < time.Minute {
		return nil
	}
	_, err := fmt.Fprintf(out, "warning: the data are from %s, which is in the future of this machine's clock, so revisions may rise by only %d.\n"+
		"If the old cluster went further, correct the clock or use --bump-revision.\n", date.UTC().Format(time.RFC3339), successor.LeastRevisions)
	return err
}

// atLeast returns by how much to raise a revision that would rise by some number without the bump. It
// warns if the bump takes it past the date, from which a later cluster would begin.
func (b RevisionBump) atLeast(revisions int64, out io.Writer) int64 {
	if int64(b) <= revisions {
		return revisions
	}
	fmt.Fprintf(out, "warning: --bump-revision puts the revision %v ahead of this machine's date. If the date is right, leave the flag out.\n"+
		"Otherwise a further restore, recovery or founding within that time repeats tokens, unless it has a larger bump.\n",
		(time.Duration(int64(b)-revisions) * time.Microsecond).Round(time.Second))
	return int64(b)
}
