package service

import (
	"sync"
	"time"

	"veche/host"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/raft"
)

// An expirer is a leases.Expirer with a clock. The host's loop gives it notes, the applier gives it
// commands, and runExpirer asks it what to propose.
type expirer struct {
	mu    sync.Mutex // guards: rules; the clock is read under it, so that times arrive in order
	rules leases.Expirer
	clock func() time.Duration
	wake  chan struct{}
}

func newExpirer() *expirer { return &expirer{clock: host.PatientClock(), wake: make(chan struct{}, 1)} }

// UseClock has a new machine measure its leases on another clock than the kernel's, unless that is nil.
func UseClock(m *Machine, clock func() time.Duration) {
	if clock != nil {
		m.expirer.clock = clock
	}
}

func (w *expirer) with(f func(rules *leases.Expirer, now store.Time)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.rules, 1+store.Time(w.clock()/time.Millisecond))
}

// Hear implements host.Hearer.
func (m *Machine) Hear(notes string) (answer string) {
	m.expirer.with(func(rules *leases.Expirer, now store.Time) { answer = rules.Hear(notes, now) })
	return answer
}

// applied records a command that st has just applied.
func (w *expirer) applied(st *store.Store, e host.Entry, res *store.Result) {
	if res.Err != nil || !leases.Concerns(res.Kind) {
		return
	}
	w.with(func(rules *leases.Expirer, now store.Time) {
		if rules.Applied(st, e.Data, e.Term, now) {
			notify(w.wake)
		}
	})
}

// restored records that st has replaced the store.
func (w *expirer) restored(st *store.Store) {
	w.with(func(rules *leases.Expirer, _ store.Time) { rules.Restored(st) })
	notify(w.wake)
}

// runExpirer proposes the commands that end leases while this member leads, until Config.Running ends.
func (s *Service) runExpirer() {
	for {
		changed := s.Changed()
		var due <-chan time.Time
		if wait := s.ward(); wait != leases.Forever {
			due = time.After(time.Duration(wait) * time.Millisecond)
		}
		select {
		case <-due:
		case <-changed:
		case <-s.expirer.wake:
		case <-s.cfg.Running.Done():
			return
		}
	}
}

// ward proposes the commands that are due, and returns how long to wait.
func (s *Service) ward() (wait store.Time) {
	for {
		var leads raft.Term
		state := s.State()
		if state.Role == raft.Leader && state.HaltReason() == "" {
			leads = state.Term
		}
		var command []byte
		next := func(st *store.Store) {
			s.expirer.with(func(rules *leases.Expirer, now store.Time) {
				rules.StalledLeadership = store.Time(state.Verdict.StalledReign / raft.Millisecond)
				command, wait = rules.Next(st, leads, now)
			})
		}
		if leads == 0 {
			next(nil)
		} else {
			s.View(next)
		}
		if command == nil {
			return wait
		}
		res, term, err := s.proposeOwn(command)
		if s.expirer.with(func(rules *leases.Expirer, _ store.Time) { rules.Done(res, term) }); err != nil {
			return store.TickerStep
		}
	}
}
