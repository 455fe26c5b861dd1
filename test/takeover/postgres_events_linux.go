package main

import (
	"context"
	"errors"
	"syscall"
	"time"

	"veche/cluster"
)

// These stand in place of a target.
const (
	none       time.Duration = 0 // the master's term must go on
	noTarget   time.Duration = -1
	impossible time.Duration = -2 // the event needs more replicas
)

// A play causes an event, and returns its longest time without a master.
type play func(*trial, context.Context) (time.Duration, error)

// An event is one in the life of an application that has a database.
type event struct {
	title       string
	targets     [3]time.Duration // for one, two and three replicas
	play        play
	contestants []string
	unsettled   bool // it needs no nodes that run
	standby     bool // the URL names a second server
}

// events returns the events in the order of the table.
func events() []event {
	const ms, s = time.Millisecond, time.Second
	both, all := []string{byVeche, byLock}, []string{byVeche, byLock, byTunedLock}
	of := func(title string, p play, contestants []string, targets ...time.Duration) event {
		e := event{title: title, play: p, contestants: contestants}
		for i := range e.targets {
			e.targets[i] = targets[min(i, len(targets)-1)]
		}
		return e
	}
	first := of("first start", (*trial).firstStart, both, 16*s)
	failOver := of("fail-over", (*trial).failOver, both, 20*s)
	first.unsettled, failOver.standby = true, true
	return []event{
		first,
		of("deploy and rollback", (*trial).deployAndRollBack, both, 200*ms),
		of("all stopped and started", (*trial).stopAll, both, 4*s),
		of("master killed", kill(0, 1), both, 3500*ms, 4500*ms, 200*ms),
		of("standby killed", kill(1, 2), both, impossible, none),
		of("all killed", kill(0, 3), both, impossible, 3500*ms),
		of("all killed and replaced", (*trial).replaceAll, both, 16*s),
		of("machine of the master lost", lose(0, 1), all, 16*s, 4500*ms, 2500*ms),
		of("machine of a standby lost", lose(1, 2), both, impossible, none),
		of("majority lost", lose(0, 2), all, impossible, impossible, 17*s),
		of("both standbys lost", lose(1, 3), both, impossible, impossible, noTarget),
		of("master cut off from the database", cut((*machineSite).hideDatabase), all, 17*s, none),
		of("master cut off from everything", cut((*machineSite).unplug), all, 17*s, 4500*ms, 2500*ms),
		of("master paused for 3 s", pauseMaster(3*s), all, noTarget),
		of("database restarted", outage(0), both, none),
		of("database down for 9 s", outage(9*s), both, none),
		of("database down for 30 s", (*trial).longOutage, both, 20*s),
		failOver,
		of("sessions ended", (*trial).endSessions, both, none),
		of("dump restored", (*trial).restore, []string{byVeche}, none),
	}
}

// firstStart begins without a table.
func (a *trial) firstStart(ctx context.Context) (time.Duration, error) {
	stopped := a.stop(ctx, syscall.SIGKILL, a.running...)
	if _, err := a.database.SQL("DROP TABLE IF EXISTS veche_witness, veche"); err != nil || stopped != nil {
		return 0, errors.Join(stopped, err)
	}
	return a.startAll(ctx)
}

// startAll counts from the start of the first application.
func (a *trial) startAll(ctx context.Context) (time.Duration, error) {
	began, err := a.begin(ctx, a.replicas)
	if err != nil {
		return 0, err
	}
	return a.gap(ctx, began, 0)
}

// deployAndRollBack replaces all nodes twice, with a surge of one.
func (a *trial) deployAndRollBack(ctx context.Context) (time.Duration, error) {
	roll := func() error { return a.roll(ctx, func(_, _ *vessel) {}) }
	return a.unbroken(ctx, func() error { return errors.Join(roll(), roll()) })
}

// stopAll adds the time that the old nodes take to end.
func (a *trial) stopAll(ctx context.Context) (time.Duration, error) {
	if err := a.stop(ctx, syscall.SIGTERM, a.running...); err != nil {
		return 0, err
	}
	history := a.History()
	ending := time.Since(history[len(history)-1].Last)
	gap, err := a.startAll(ctx)
	return ending + gap, err
}

func (a *trial) replaceAll(ctx context.Context) (time.Duration, error) {
	if err := a.stop(ctx, syscall.SIGKILL, a.running...); err != nil {
		return 0, err
	}
	return a.startAll(ctx)
}

// kill kills the containers in a range of masterFirst. They restart on their machines.
func kill(from, to int) play {
	return func(a *trial, ctx context.Context) (time.Duration, error) {
		nodes, err := a.masterFirst(ctx)
		if err != nil {
			return 0, err
		}
		a.site.lasting = true
		if nodes = nodes[from:min(to, len(nodes))]; len(nodes) == a.replicas {
			return a.replaceAll(ctx)
		}
		return a.unbroken(ctx, func() error {
			return errors.Join(a.stop(ctx, syscall.SIGKILL, nodes...), a.settle(ctx))
		})
	}
}

// lose ends the machines in a range of masterFirst, without a packet. Only a lone replica is replaced meanwhile.
func lose(from, to int) play {
	return func(a *trial, ctx context.Context) (time.Duration, error) {
		began := time.Now()
		nodes, err := a.masterFirst(ctx)
		if err != nil {
			return 0, err
		}
		for _, v := range nodes[from:to] {
			err = errors.Join(err, v.Survey())
		}
		for _, v := range nodes[from:to] {
			v.SignalAll(syscall.SIGSTOP)
		}
		for _, v := range nodes[from:to] {
			_, failed := a.site.unplug(v.node)
			err = errors.Join(err, failed)
		}
		switch err = errors.Join(err, a.stop(ctx, syscall.SIGKILL, nodes[from:to]...)); {
		case err != nil:
			return 0, err
		case a.replicas == 1:
			return a.startAll(ctx)
		case from == 0:
			return a.gap(ctx, began, 0)
		}
		return a.gap(ctx, began, aftermath)
	}
}

// cut drops packets of the master's machine until the master is one that lasts. A lone replica gets a successor.
func cut(drop func(*machineSite, int) (undo func() error, err error)) play {
	return func(a *trial, ctx context.Context) (time.Duration, error) {
		began := time.Now()
		nodes, err := a.masterFirst(ctx)
		if err != nil {
			return 0, err
		}
		undo, err := drop(a.site, nodes[0].node)
		if err == nil && a.replicas == 1 {
			_, err = a.begin(ctx, 1)
		}
		if err == nil {
			_, err = a.gap(ctx, began, aftermath)
		}
		if err = errors.Join(err, undo()); err != nil {
			return 0, err
		}
		return a.gap(ctx, began, 2*rest) // the return might end a term too
	}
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
		cluster.Pause(ctx, d)
		nodes[0].SignalAll(syscall.SIGCONT)
		return a.gap(ctx, began, 2*rest)
	}
}

// outage shuts the database down, so that it accepts connections again just within some time. With 0, it does not wait.
func outage(d time.Duration) play {
	const startup = 500 * time.Millisecond
	return func(a *trial, ctx context.Context) (time.Duration, error) {
		began := time.Now()
		if err := a.withoutDatabase(ctx, d-startup); err != nil {
			return 0, err
		}
		took := time.Since(began)
		gap, err := a.gap(ctx, began, aftermath-took)
		if err == nil && d > 0 && took > d {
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
	cluster.Pause(ctx, time.Until(end))
	return a.database.Start()
}

// failOver kills the database, and promotes a synchronous standby at once.
func (a *trial) failOver(ctx context.Context) (time.Duration, error) {
	standby, err := a.database.Standby(a.serverAt(map[string]string{"5432": "5433", "5433": "5432"}[a.database.Port]))
	if err != nil {
		return 0, err
	}
	cluster.Pause(ctx, 2*renewalsApart)
	began, old := time.Now(), a.database
	defer old.Close()
	a.database = standby
	if err := errors.Join(old.Kill(), standby.Promote()); err != nil {
		return 0, err
	}
	return a.gap(ctx, began, aftermath)
}

// endSessions ends all sessions of the application, as an operator or the restart of a proxy does.
func (a *trial) endSessions(ctx context.Context) (time.Duration, error) {
	return a.afterSQL(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename <> current_user")
}

// restore replaces the table with a dump that is some renewals old.
func (a *trial) restore(ctx context.Context) (time.Duration, error) {
	dump, err := a.database.Dump()
	if err != nil {
		return 0, err
	}
	cluster.Pause(ctx, 3*renewalsApart)
	return a.afterSQL(ctx, "BEGIN;\n"+dump+"\nCOMMIT;")
}

func (a *trial) afterSQL(ctx context.Context, script string) (time.Duration, error) {
	began := time.Now()
	if _, err := a.database.SQL(script); err != nil {
		return 0, err
	}
	return a.gap(ctx, began, aftermath)
}
