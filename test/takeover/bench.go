package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/journal"
	"veche/internal/sys/sleep"
)

const (
	// settle is the least time between a complete queue and the next fault.
	settle = 150 * time.Millisecond
	// rest replaces settle where Raft's leadership moves. A master transfers leadership within it, and all leases are
	// renewed at a new leader.
	rest = 1500 * time.Millisecond
	// renewalsApart is the longest time between two renewals, which is that of etcdctl.
	renewalsApart = time.Second
	// droppedMax is how many samples a row may drop.
	droppedMax = 20
)

var errEndedEarly = errors.New("the term ended before the fault, which means that the machine is too busy")

// bench measures the rows.
type bench struct {
	rows         string
	samples      int
	parallel     int
	frozenGlobal bool
}

// result is what a row has measured.
type result struct {
	row
	times      []time.Duration // from each fault to the next job's first step
	busy       []float64       // percent of a core, for each steward
	pause      time.Duration   // the longest one that was survived
	dropped    int             // samples
	terms      int
	violations []string
}

func newBench(flags *flag.FlagSet) *bench {
	b := &bench{}
	flags.StringVar(&b.rows, "rows", "", "measure only rows whose \"event, by\" matches this `regexp`, such as 'killed, --peers'")
	flags.IntVar(&b.samples, "samples", 0, "faults in each row, or seconds of idling (default: 5 to 20)")
	flags.IntVar(&b.parallel, "parallel", 3, "how many rows that wait for a timeout run at once")
	flags.BoolVar(&b.frozenGlobal, "frozen-global", false, "also freeze a master of global, which takes over a minute")
	return b
}

func (b *bench) selected() (results []*result, err error) {
	pattern, err := regexp.Compile(b.rows)
	if err != nil {
		return nil, fmt.Errorf("-rows: %w", err)
	}
	if b.samples < 0 || b.parallel < 1 {
		return nil, fmt.Errorf("-samples is %d and -parallel is %d; they must be positive", b.samples, b.parallel)
	}
	var names []string
	for _, r := range rows(b.frozenGlobal) {
		if b.samples > 0 {
			r.samples = b.samples
		}
		if names = append(names, r.name()); pattern.MatchString(r.name()) {
			results = append(results, &result{row: r})
		}
	}
	if len(results) == 0 {
		return nil, fmt.Errorf("-rows matches none of:\n%s", strings.Join(names, "\n"))
	}
	return results, nil
}

func (b *bench) run(ctx context.Context, t tools) error {
	results, err := b.selected()
	if err != nil {
		return err
	}
	begun := time.Now()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	phase := func(waits bool, parallel int) {
		slots := make(chan struct{}, parallel)
		var running sync.WaitGroup
		for _, r := range results {
			if r.waits == waits {
				slots <- struct{}{}
				running.Go(func() {
					defer func() { <-slots }()
					if err := r.measure(ctx, t, begun); err != nil {
						fail(fmt.Errorf("%s: %w", r.name(), err))
					}
				})
			}
		}
		running.Wait()
	}
	phase(false, 1)
	phase(true, b.parallel)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	fmt.Print(report(results))
	for _, r := range results {
		if r.ours() && len(r.violations) > 0 {
			return fmt.Errorf("%s: two masters: %s", r.name(), strings.Join(r.violations, "; "))
		}
	}
	return nil
}

func (r *result) measure(ctx context.Context, t tools, begun time.Time) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	progress := func(format string, args ...any) {
		fmt.Fprintf(os.Stderr, "%4.0f s  %s: %s\n", time.Since(begun).Seconds(), r.name(), fmt.Sprintf(format, args...))
	}
	history, err := run(ctx, t, r.setup, func(f *field) (err error) {
		if r.pauses {
			r.pause, err = longestPause(ctx, f, r, progress)
			return err
		}
		if r.fault == nil {
			progress("%d s", r.samples)
			r.busy, err = idle(ctx, f, time.Duration(r.samples)*time.Second)
			return err
		}
		for len(r.times) < r.samples {
			switch took, err := sample(ctx, f, r.row); {
			case r.drops(err):
				progress("%v", err)
			case err != nil:
				return err
			default:
				r.times = append(r.times, took)
				progress("%d of %d, %s", len(r.times), r.samples, rounded(took))
			}
		}
		return nil
	})
	r.terms, r.violations = len(history), journal.Violations(history)
	return err
}

// drops reports whether an error spoils only its sample, and counts it if so.
func (r *result) drops(err error) bool {
	if r.dropped < droppedMax && (errors.Is(err, errEndedEarly) || errors.Is(err, errOtherCase)) {
		r.dropped++
		return true
	}
	return false
}

// prepare returns the master when it is time for a fault. One that ends by a timeout falls at any point between two renewals.
func prepare(ctx context.Context, f *field, r row) (journal.Term, error) {
	master, err := f.fill(ctx)
	if err != nil {
		return master, err
	}
	err = errors.Join(f.candidates[master.Node].Survey(), f.placeLeader(ctx, master.Node))
	least, spread := settle, settle
	if f.peers || f.leader != anywhere {
		least = rest
	}
	if r.waits {
		spread = renewalsApart
	}
	sleep.For(ctx, least+rand.N(spread))
	return master, err
}

// sample returns the time from one fault to the next job's first step.
func sample(ctx context.Context, f *field, r row) (time.Duration, error) {
	master, err := prepare(ctx, f, r)
	if err != nil {
		return 0, err
	}
	prove := f.beginProof(ctx, master.Node)
	cause, err := r.fault(f, master)
	at := time.Now()
	if err == nil {
		err = cause()
	}
	if err != nil && !errors.Is(err, os.ErrProcessDone) {
		return 0, err
	}
	missed := err != nil
	next, err := f.Successor(ctx, master)
	if err != nil {
		return 0, err
	}
	proof := prove()
	if err := f.clearAway(ctx, master.Node); err != nil {
		return 0, err
	}
	if missed || next.First.Before(at) {
		return 0, errEndedEarly
	}
	return next.First.Sub(at), proof
}

// idle returns the percent of a core that each steward takes during a window.
func idle(ctx context.Context, f *field, window time.Duration) ([]float64, error) {
	if _, err := f.fill(ctx); err != nil {
		return nil, err
	}
	var pids []int
	for _, c := range f.candidates {
		if err := c.Survey(); err != nil {
			return nil, err
		}
		steward, err := c.Steward()
		if err != nil {
			return nil, err
		}
		pids = append(pids, steward.Pid)
	}
	sleep.For(ctx, 3*rest) // servers stay watchful for a while after a change of leader
	before, err := cpuTimes(pids)
	if err != nil {
		return nil, err
	}
	sleep.For(ctx, window)
	after, err := cpuTimes(pids)
	var busy []float64
	for i := range after {
		busy = append(busy, 100*(after[i]-before[i]).Seconds()/window.Seconds())
	}
	return busy, errors.Join(err, ctx.Err())
}

// cpuTimes returns the CPU times of processes on Linux, by the clocks that clock_getcpuclockid(3) gives.
func cpuTimes(pids []int) (times []time.Duration, err error) {
	for _, pid := range pids {
		var t unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil {
			return nil, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
		}
		times = append(times, time.Duration(t.Nano()))
	}
	return times, nil
}
