package main

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"veche/internal/sys/sleep"
)

const (
	// replicas is the number of nodes. The store has no majority, so more would show nothing new.
	replicas = 2
	// none is the target of an event in which the master's term must go on.
	none time.Duration = 0
)

// poolerSettings make PgBouncer try a lost server again after a second. By default, it waits for 15 s.
var poolerSettings = []string{"server_login_retry=1"}

// A play causes an event, and returns its longest time without a master.
type play func(*trial, context.Context) (time.Duration, error)

// An event is one in the life of an application that has a database.
type event struct {
	title       string
	target      time.Duration
	play        play
	contestants []string
	unsettled   bool // it needs no nodes that run
	standby     bool // the URL names a second server
}

// events returns the events in the order of the table.
func events() []event {
	const ms, s = time.Millisecond, time.Second
	ours := []string{byStore, byPooledStore}
	both, all := slices.Concat(ours, []string{byLock}), slices.Concat(ours, []string{byLock, byTunedLock})
	of := func(title string, p play, contestants []string, target time.Duration) event {
		return event{title: title, play: p, contestants: contestants, target: target}
	}
	first := of("first start", (*trial).firstStart, both, 500*ms)
	failOver := of("fail-over", (*trial).failOver, []string{byStore, byLock}, none)
	first.unsettled, failOver.standby = true, true
	return []event{
		first,
		of("start after all were stopped", (*trial).startAgain, both, 500*ms),
		of("deploy and rollback", (*trial).deployAndRollBack, both, 700*ms),
		of("container of the master killed", (*trial).killMaster, both, 18*s),
		of("machine of the master lost", (*trial).loseMaster, all, 18*s),
		of("master hangs for 25 s", pauseMaster(25*s), ours, 18*s),
		of("master paused for 7 s", pauseMaster(7*s), both, none),
		of("database down for 7 s", outage(7500*ms), both, none),
		of("database down for 30 s", (*trial).longOutage, both, 2*s),
		failOver,
	}
}

// firstStart begins without a table.
func (a *trial) firstStart(ctx context.Context) (time.Duration, error) {
	stopped := a.stop(ctx, syscall.SIGKILL, a.running...)
	if _, err := a.database.SQL("DROP TABLE IF EXISTS veche"); err != nil || stopped != nil {
		return 0, errors.Join(stopped, err)
	}
	return a.startAll(ctx)
}

// startAll counts from the start of the first application.
func (a *trial) startAll(ctx context.Context) (time.Duration, error) {
	began, err := a.begin(ctx, replicas)
	if err != nil {
		return 0, err
	}
	return a.gap(ctx, began, 0)
}

// deployAndRollBack replaces all nodes twice, with a surge of one.
func (a *trial) deployAndRollBack(ctx context.Context) (time.Duration, error) {
	return a.unbroken(ctx, func() error { return errors.Join(a.roll(ctx), a.roll(ctx)) })
}

// startAgain leaves out the time that the old nodes take to end.
func (a *trial) startAgain(ctx context.Context) (time.Duration, error) {
	stopped := a.stop(ctx, syscall.SIGTERM, a.running...)
	gap, err := a.startAll(ctx)
	return gap, errors.Join(stopped, err)
}

// killMaster kills the master's container, which restarts on its machine.
func (a *trial) killMaster(ctx context.Context) (time.Duration, error) {
	nodes, err := a.masterFirst(ctx)
	if err != nil {
		return 0, err
	}
	a.site.lasting = true
	return a.unbroken(ctx, func() error { return errors.Join(a.stop(ctx, syscall.SIGKILL, nodes[0]), a.settle(ctx)) })
}

// loseMaster ends the master's machine, without a packet.
func (a *trial) loseMaster(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	nodes, err := a.masterFirst(ctx)
	if err != nil {
		return 0, err
	}
	master := nodes[0]
	err = master.Survey()
	master.SignalAll(syscall.SIGSTOP)
	if err = errors.Join(err, a.site.unplug(master.node), a.stop(ctx, syscall.SIGKILL, master)); err != nil {
		return 0, err
	}
	return a.gap(ctx, began, 0)
}

// pauseMaster does not count the pause itself if the term survives it.
func pauseMaster(d time.Duration) play {
	return func(a *trial, ctx context.Context) (time.Duration, error) {
		began := time.Now()
		nodes, err := a.masterFirst(ctx)
		if err != nil {
			return 0, err
		}
		if err := nodes[0].Freeze(); err != nil {
			return 0, err
		}
		sleep.For(ctx, d)
		nodes[0].SignalAll(syscall.SIGCONT)
		return a.gap(ctx, began, 2*rest)
	}
}

// outage shuts the database down, so that it accepts connections again just within some time.
func outage(d time.Duration) play {
	const startup = 500 * time.Millisecond
	return func(a *trial, ctx context.Context) (time.Duration, error) {
		began := time.Now()
		if err := a.withoutDatabase(ctx, d-startup); err != nil {
			return 0, err
		}
		took := time.Since(began)
		gap, err := a.gap(ctx, began, aftermath-took)
		if err == nil && took > d {
			err = errSpoilt
		}
		return gap, err
	}
}

// longOutage counts from the return of the database.
func (a *trial) longOutage(ctx context.Context) (time.Duration, error) {
	if err := a.withoutDatabase(ctx, 30*time.Second); err != nil {
		return 0, err
	}
	return a.gap(ctx, time.Now(), 0)
}

// withoutDatabase shuts the database down, and starts it some time after the shutdown began.
func (a *trial) withoutDatabase(ctx context.Context, d time.Duration) error {
	end := time.Now().Add(d)
	if err := a.database.Stop(); err != nil {
		return err
	}
	sleep.For(ctx, time.Until(end))
	return a.database.Start()
}

// failOver kills the database, and promotes a synchronous standby at once.
func (a *trial) failOver(ctx context.Context) (time.Duration, error) {
	standby, err := a.database.Standby(a.serverAt(map[string]string{"5432": "5433", "5433": "5432"}[a.database.Port]))
	if err != nil {
		return 0, err
	}
	sleep.For(ctx, 2*renewalsApart)
	began, old := time.Now(), a.database
	defer old.Close()
	a.database = standby
	if err := errors.Join(old.Kill(), standby.Promote()); err != nil {
		return 0, err
	}
	return a.gap(ctx, began, aftermath)
}
