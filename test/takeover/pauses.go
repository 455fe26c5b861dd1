package main

import (
	"context"
	"errors"
	"syscall"
	"time"

	"veche/internal/sys/sleep"
)

// pauseStep is the precision of the longest pause.
const pauseStep = 100 * time.Millisecond

// longestPause returns the longest pause of the master's machine that ends no term in some tries in a row.
// It begins with the TTL, and shortens the pause whenever a term ends.
func longestPause(ctx context.Context, f *field, r *result, progress func(string, ...any)) (time.Duration, error) {
	pause := f.ttl
	for survived := 0; survived < r.samples && pause > 0; {
		switch kept, err := survives(ctx, f, r.row, pause); {
		case r.drops(err):
			progress("%v", err)
		case err != nil:
			return 0, err
		case kept:
			survived++
			progress("%d of %d have survived %s", survived, r.samples, rounded(pause))
		default:
			progress("%s has ended the term", rounded(pause))
			survived, pause = 0, pause-pauseStep
		}
	}
	return pause, nil
}

// survives pauses the master's machine, and reports whether its term goes on.
func survives(ctx context.Context, f *field, r row, pause time.Duration) (bool, error) {
	master, err := prepare(ctx, f, r)
	if err != nil {
		return false, err
	}
	prove, at := f.beginProof(ctx, master.Node), time.Now()
	f.signalMachine(master.Node, syscall.SIGSTOP)
	sleep.For(ctx, pause)
	f.signalMachine(master.Node, syscall.SIGCONT)
	proof := prove()
	expiry, cancel := context.WithTimeout(ctx, f.ttl+renewalsApart) // of a lease that was renewed once more
	defer cancel()
	next, err := f.Successor(expiry, master)
	if err != nil {
		if next, err = f.Master(ctx); err != nil || next.Job == master.Job {
			return true, errors.Join(err, proof)
		}
	}
	if err := f.clearAway(ctx, master.Node); err != nil {
		return false, err
	}
	if next.First.Before(at) {
		return false, errEndedEarly
	}
	return false, proof
}
