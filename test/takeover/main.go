package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"veche/internal/dev/beam"
)

const (
	// hang is how long anything is awaited. The slowest is global, with up to 75 s for a frozen node.
	hang = 2 * time.Minute
	// logLines is how much of the candidates' output an error shows.
	logLines = 60
	// release is how long the steward of a killed node may take to exit.
	release = 10 * time.Second
	// defaultTTL is that of veche elect.
	defaultTTL = 2 * time.Second
)

//go:embed contender.erl
var contender []byte

// tools are the directories of the programs and of the compiled Erlang modules.
type tools struct{ programs, ebin string }

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	// A closed output must not end this process before its nodes. SIGPIPE cannot cancel the run, since
	// a proxy's write to a killed node raises it too.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	err := execute(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "takeover:", err)
		os.Exit(1)
	}
}

func execute(ctx context.Context, args []string) error {
	usage := errors.New("usage: takeover demo|bench|postgres [flags]")
	if len(args) == 0 {
		return usage
	}
	flags := flag.NewFlagSet(args[0], flag.ExitOnError)
	programs := flags.String("programs", "bin/test", "the `directory` with veche, etcd and etcdctl")
	var play func(context.Context, tools) error
	switch args[0] {
	case "demo":
		play = newDemo(flags).run
	case "bench":
		play = newBench(flags).run
	case "postgres":
		if play = newPostgresBench(flags).run; os.Getenv(insideVariable) == "" {
			return isolate(ctx)
		}
	case "lock": // a node of that benchmark
		return holdLock(ctx, strings.Join(args[1:], ""))
	default:
		return usage
	}
	if err := flags.Parse(args[1:]); err != nil || flags.NArg() > 0 {
		return usage
	}
	if err := beam.Installed(); err != nil {
		return err
	}
	dir, err := filepath.Abs(*programs)
	if err != nil {
		return err
	}
	if _, err := exec.LookPath(filepath.Join(dir, "veche")); err != nil {
		return err
	}
	ebin, err := os.MkdirTemp("", "veche-erlang-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(ebin)
	source := filepath.Join(ebin, "contender.erl")
	if err := os.WriteFile(source, contender, 0o600); err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "Compiling the Erlang application.")
	if err := beam.Compile(ebin, filepath.Join("clients", "erlang", "veche"), source); err != nil {
		return err
	}
	return play(ctx, tools{dir, ebin})
}

// rounded returns a duration with two or three digits.
func rounded(d time.Duration) string {
	switch ms := d.Seconds() * 1000; {
	case ms < 100:
		return fmt.Sprintf("%.1f ms", ms)
	case ms < 1000:
		return fmt.Sprintf("%.0f ms", ms)
	}
	return fmt.Sprintf("%.2f s", d.Seconds())
}
