//go:build faults && linux

package faults

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"veche/elect"
	"veche/internal/dev/testenv"
)

// TestMain lets the test binary play the programs that compete in elections.
func TestMain(m *testing.M) {
	testenv.Isolate()
	switch append(os.Args, "")[1] {
	case "command":
		playCommand(os.Args[2], os.Args[3])
	case "application":
		playApplication(os.Args[2], os.Args[3], os.Args[4:])
	case "holder":
		playHolder(os.Args[2], os.Args[3], os.Args[4:])
	default:
		os.Exit(m.Run())
	}
}

// playCommand is a job that takes itself for the master for as long as it lives.
func playCommand(journal, candidate string) {
	signal.Ignore(syscall.SIGTERM)
	writeSamples(journal, candidate, os.Getenv("VECHE_TOKEN"), func() bool { return true })
}

// playApplication runs jobs that ignore their context, and so use their terms to the last moment.
func playApplication(journal, candidate string, flags []string) {
	cfg := elect.Config{Args: flags, Overdue: func() {}} // only Valid is to guard them
	if slices.Contains(flags, "--spread") {              // by default, the terms of the first minute are not logged
		cfg.Args, cfg.Stderr = append(flags, "--log-level=debug"), os.Stderr
	}
	s, err := elect.Start(cfg)
	if err != nil {
		log.Fatal(err)
	}
	lead := func(name, journal string) {
		log.Fatal(s.Lead(context.Background(), name, func(_ context.Context, t elect.Term) error {
			writeSamples(journal, candidate, strconv.FormatUint(t.Token(), 10), t.Valid)
			return nil
		}))
	}
	if slices.Contains(flags, "--spread") {
		for _, name := range sideElections {
			go lead(name, name)
		}
	}
	lead("job", journal)
}

// sideElections give applications that spread something to share.
var sideElections = []string{"side1", "side2", "side3"}

// writeSamples appends a sample to the journal every 2 ms, until valid returns false.
func writeSamples(journal, candidate, token string, valid func() bool) {
	f, err := os.OpenFile(journal, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		log.Fatal(err)
	}
	defer f.Close()
	for tick := time.Tick(2 * time.Millisecond); ; <-tick {
		before, ok, after := monotonic(), valid(), monotonic()
		if !ok {
			return
		}
		if _, err := fmt.Fprintln(f, candidate, os.Getpid(), token, before, after); err != nil {
			log.Fatal(err)
		}
	}
}

// monotonic reads a clock that all processes share.
func monotonic() int64 {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		log.Fatal(err)
	}
	return t.Nano()
}

// playHolder leads in some elections of its own. For each line of input it prints how many terms
// have begun, and how many have ended.
func playHolder(prefix, count string, flags []string) {
	s, err := elect.Start(elect.Config{Args: flags})
	if err != nil {
		log.Fatal(err)
	}
	var begun, ended atomic.Int64
	n, _ := strconv.Atoi(count)
	for i := range n {
		go func() {
			_ = s.Lead(context.Background(), prefix+strconv.Itoa(i), func(ctx context.Context, _ elect.Term) error {
				begun.Add(1)
				<-ctx.Done()
				ended.Add(1)
				return nil
			})
		}()
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		fmt.Println(begun.Load(), ended.Load())
	}
	if err := s.Close(context.Background()); err != nil {
		log.Fatal(err)
	}
}
