package service

import (
	"sync"
	"time"

	"veche/host"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/raft"
)

// A warden is a leases.Warden with a clock. The host's loop gives it notes, the applier gives it
// commands, and runWarden asks it what to propose.
type warden struct {
	mu    sync.Mutex // guards: rules; the clock is read under it, so that times arrive in order
	rules leases.Warden
	clock func() time.Duration
	wake  chan struct{}
}

func newWarden() *warden { return &warden{clock: host.PatientClock(), wake: make(chan struct{}, 1)} }

// UseClock has a new machine measure its leases on another clock than the kernel's, unless that is nil.
func UseClock(m *Machine, clock func() time.Duration) {
	if clock != nil {
		m.warden.clock = clock
	}
}

func (w *warden) with(f func(rules *leases.Warden, now store.Time)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.rules, 1+store.Time(w.clock()/time.Millisecond))
}

// Hear implements host.Hearer.
func (m *Machine) Hear(notes string) (answer string) {
	m.warden.with(func(rules *leases.Warden, now store.Time) { answer = rules.Hear(notes, now) })
	return answer
}

// applied records a command that st has just applied.
func (w *warden) applied(st *store.Store, e host.Entry, res *store.Result) {
	if res.Err != nil || !leases.Concerns(res.Kind) {
		return
	}
	w.with(func(rules *leases.Warden, now store.Time) {
		if rules.Applied(st, e.Data, e.Term, now) {
			notify(w.wake)
		}
	})
}

// restored records that st has replaced the store.
func (w *warden) restored(st *store.Store) {
	w.with(func(rules *leases.Warden, _ store.Time) { rules.Restored(st) })
	notify(w.wake)
}

// runWarden proposes the commands that end leases while this member leads, until Config.Running ends.
func (s *Service) runWarden() {
	for {
		changed := s.Changed()
		var due <-chan time.Time
		if wait := s.ward(); wait != leases.Forever {
			due = time.After(time.Duration(wait) * time.Millisecond)
		}
		select {
		case <-due:
		case <-changed:
		case <-s.warden.wake:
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
			s.warden.with(func(rules *leases.Warden, now store.Time) {
				rules.StalledReign = store.Time(state.Verdict.StalledReign / raft.Millisecond)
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
		if s.warden.with(func(rules *leases.Warden, _ store.Time) { rules.Done(res, term) }); err != nil {
			return store.TickerStep
		}
	}
}
