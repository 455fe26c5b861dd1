package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"veche/internal/dev/journal"
	"veche/internal/dev/pgserver"
	"veche/internal/sys/sleep"
)

const (
	// timeout is how long a master is awaited. By default, PostgreSQL keeps a silent client's lock for hours.
	timeout = time.Minute
	// aftermath is longer than any term lasts without the database.
	aftermath = 15 * time.Second
)

var (
	errNoMaster = fmt.Errorf("no master within %v", timeout)
	errSpoilt   = errors.New("the event took too long, which means that the machine is too busy")
)

// A trial is the replicas of one application, with a network and a database of their own.
type trial struct {
	*fleet
	*outcome
	database *pgserver.Server
}

// try plays the event several times.
func (o *outcome) try(ctx context.Context, t tools, number, samples int) (err error) {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	a := &trial{outcome: o}
	commands := map[string][]string{byLock: {self, "lock", ""}, byTunedLock: {self, "lock", keepalives}}
	site, err := newMachineSite(number, commands[o.by])
	if err != nil {
		return err
	}
	a.fleet = &fleet{tools: t, Journal: journal.New(), site: site}
	defer a.site.close()
	if a.database, err = pgserver.New(a.serverAt("5432")); err != nil {
		return err
	}
	defer func() { a.database.Close() }()
	a.site.url = a.database.URL()
	if o.standby {
		a.site.url = strings.Replace(a.site.url, ":5432", ":5432,"+a.serverAt("5433").Addr, 1)
	}
	if o.by == byPooledStore {
		pooler, err := a.database.Pooler(pgserver.Config{Addr: a.serverAt("6432").Addr, Settings: poolerSettings})
		if err != nil {
			return err
		}
		defer pooler.Close()
		a.site.url = pooler.URL()
	}
	played := false
	history, err := a.sail(ctx, func() error {
		err := a.repeat(ctx, samples)
		played = err == nil
		return err
	})
	o.terms, o.overlap = len(history), longestOverlap(history)
	if played && !o.isOurs() && o.overlap > 0 {
		return nil // the report shows it
	}
	return err
}

func (a *trial) serverAt(port string) pgserver.Config {
	return pgserver.Config{Addr: a.site.address(-1) + ":" + port, Settings: []string{"fsync=on"}}
}

// repeat collects the samples. One without an end is the last.
func (a *trial) repeat(ctx context.Context, samples int) error {
	for spoilt := 0; len(a.gaps) < samples; {
		if !a.unsettled {
			if err := a.settle(ctx); err != nil {
				return err
			}
		}
		switch gap, err := a.play(a, ctx); {
		case errors.Is(err, errNoMaster) && !a.isOurs():
			a.endless = true
			fmt.Fprintf(os.Stderr, "%s: %v\n", a.name(), err)
			return nil
		case errors.Is(err, errSpoilt) && spoilt < droppedMax:
			spoilt++
			fmt.Fprintf(os.Stderr, "%s: %v\n", a.name(), err)
		case err != nil:
			return err
		default:
			a.gaps = append(a.gaps, gap)
			fmt.Fprintf(os.Stderr, "%s: %s\n", a.name(), gapText(gap))
		}
	}
	return nil
}

// settle restores the number of replicas. It returns at a random moment between two renewals.
func (a *trial) settle(ctx context.Context) error {
	surplus := a.running[:max(0, len(a.running)-replicas)]
	if err := errors.Join(a.stop(ctx, syscall.SIGTERM, surplus...), a.add(ctx, replicas-len(a.running))); err != nil {
		return err
	}
	_, err := a.Master(ctx)
	sleep.For(ctx, 2*rest+rand.N(renewalsApart))
	return err
}

// masterFirst returns the nodes that run, beginning with the master.
func (a *trial) masterFirst(ctx context.Context) ([]*vessel, error) {
	master, err := a.Master(ctx)
	at := slices.IndexFunc(a.running, func(v *vessel) bool { return v.node == master.Node })
	if err != nil || at < 0 {
		return nil, errors.Join(err, errors.New("no node that runs is the master"))
	}
	return slices.Concat(a.running[at:], a.running[:at]), nil
}

// begin starts some nodes, and returns when the application of the first one has started.
func (a *trial) begin(ctx context.Context, count int) (time.Time, error) {
	before := a.started
	if _, err := a.start(count); err != nil {
		return time.Time{}, err
	}
	if err := a.AwaitReady(ctx, a.started); err != nil {
		return time.Time{}, err
	}
	a.logMu.Lock()
	defer a.logMu.Unlock()
	return a.starts[before], nil
}

// gap waits for some time and then for a master. It returns the longest time without one since a moment.
func (a *trial) gap(ctx context.Context, since time.Time, wait time.Duration) (time.Duration, error) {
	sleep.For(ctx, wait)
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	master, err := a.Master(limited)
	if err != nil && ctx.Err() == nil {
		return 0, errNoMaster
	}
	return journal.Vacancy(a.History(), since, master.Last), err
}

// longestOverlap returns the longest time for which two jobs ran at once.
func longestOverlap(history []journal.Term) (longest time.Duration) {
	for i, t := range history {
		for _, earlier := range history[:i] {
			longest = max(longest, min(earlier.Last.Sub(t.First), t.Last.Sub(t.First)))
		}
	}
	return longest
}
