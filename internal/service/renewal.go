package service

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/internal/sys/sleep"
	"veche/raft"
)

// Every member renews the sessions of its clients, many at a time: by a read if they are kept, and
// otherwise by a command; see renewal_log.go. Package leases has the rules, and expirer.go the leader's part.

// A Renewal is one read or command that renews the sessions of many clients.
type Renewal struct {
	ids  []store.Lease // sorted once the renewal has begun
	done chan struct{} // closed when the rest is set

	inLog  map[store.Lease]*Renewal // for the leases that were passed on, which are no longer in ids
	ttls   []int64                  // for each of ids; 0 if there is no such session
	header Header
	err    error
}

// Done returns a channel that is closed when each lease has a Result, or is InLog.
func (r *Renewal) Done() <-chan struct{} { return r.done }

// InLog returns the Renewal that has taken a lease over since that needs the disks, or nil.
func (r *Renewal) InLog(id store.Lease) *Renewal { return r.inLog[id] }

// Result returns the time to live of a renewed session, or 0 if it does not exist.
func (r *Renewal) Result(id store.Lease) (ttl int64, h Header, err error) {
	if r.err != nil {
		return 0, Header{}, r.err
	}
	at, _ := slices.BinarySearch(r.ids, id)
	return r.ttls[at], r.header, nil
}

func (r *Renewal) sort() {
	slices.Sort(r.ids)
	r.ids = slices.Compact(r.ids)
}

// renewals collects the sessions to renew.
type renewals struct {
	mu    sync.Mutex    // guards: next
	next  *Renewal      // the renewal that has not begun; nil if there is none
	wake  chan struct{} // receives a value when there is one
	ready chan struct{} // receives a value when it is to begin without a pause

	byRead atomic.Bool               // the latest renewal has needed no command
	slowAt atomic.Pointer[time.Time] // when the latest read ended that took longer than renewSlow; may be nil
	closed chan struct{}             // for the renewals that are done at once
}

func newRenewals() renewals {
	closed := make(chan struct{})
	close(closed)
	return renewals{wake: make(chan struct{}, 1), ready: make(chan struct{}, 1), closed: closed}
}

// add adds a session to the next renewal, and returns that. It waits while the renewal is
// full.
func (r *renewals) add(ctx context.Context, id store.Lease) (*Renewal, error) {
	for {
		r.mu.Lock()
		if r.next == nil {
			r.next = &Renewal{done: make(chan struct{})}
			notify(r.wake)
		}
		next := r.next
		if len(next.ids) < store.LeaseRenewMax {
			next.ids = append(next.ids, id)
			r.mu.Unlock()
			return next, nil
		}
		notify(r.ready)
		r.mu.Unlock()
		select {
		case <-next.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// notify sends a value to a channel of capacity one, unless the channel is full.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// noteRead notes that a read has succeeded.
func (r *renewals) noteRead(began time.Time) {
	if now := time.Now(); now.Sub(began) > renewSlow {
		r.slowAt.Store(new(now))
	}
}

// strained reports whether a read was slow lately. Reads then begin only every renewEvery, since their
// rounds take most of the CPU time of a server with many leases.
func (r *renewals) strained() bool {
	at := r.slowAt.Load()
	return at != nil && time.Since(*at) < strainLasts
}

// run starts renewals until ctx ends, and waits for them. A renewal begins when the last one
// has ended, or renewEvery after that has begun, whichever is first; so one that waits for a lost
// leader holds up no others. Under load it always waits for renewEvery, unless it is full.
// These waits save commands, so up to renewalsUnpaced reads do without them, unless the server is strained.
// The other slots then outlast a short loss of messages.
func (r *renewals) run(ctx context.Context, carryOut func(*Renewal)) {
	var all sync.WaitGroup
	defer all.Wait()
	var load renewalLoad
	var began time.Time      // of the last renewal
	var last <-chan struct{} // closed when it has ended
	slots, freed := make(chan struct{}, renewalsMax), make(chan struct{}, 1)
	for {
		select {
		case <-r.wake:
		case <-ctx.Done():
			return
		}
		if left := renewEvery - time.Since(began); left <= 0 || r.byRead.Load() {
			load = renewalLoad{}
			for ; left > 0 && (len(slots) >= renewalsUnpaced || r.strained()); left = renewEvery - time.Since(began) {
				select {
				case <-time.After(left):
				case <-freed:
				}
			}
		} else {
			early := last
			if load.high() {
				early = r.ready
			}
			select {
			case <-time.After(left):
			case <-early:
			}
		}
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		r.mu.Lock()
		next := r.next
		r.next = nil
		r.mu.Unlock()
		load.note(len(next.ids))
		began, last = time.Now(), next.done
		all.Go(func() {
			carryOut(next)
			<-slots
			notify(freed)
		})
	}
}

// renewalLoad finds out whether waiting saves commands. It does if many clients renew
// independently. It does not if a few renew one lease after the other, however fast: they
// would only be slowed down. So after renewRun commands in close succession the next one waits,
// and so do the following ones as long as each is renewGain times as large as those were.
type renewalLoad struct {
	commands, sessions int // of the run that did not wait
}

// high reports whether the next renewal is to wait.
func (l *renewalLoad) high() bool { return l.commands == renewRun }

// note records the size of a renewal that begins.
func (l *renewalLoad) note(sessions int) {
	switch {
	case !l.high():
		l.commands++
		l.sessions += sessions
	case sessions*l.commands < renewGain*l.sessions:
		*l = renewalLoad{}
	}
}

// renewAtOnce returns a Renewal that is done, or nil if the lease needs another member, the disk or a wait.
// The store cannot change between the read and its note, so the expirer hears that before a LeaseClose is applied.
func (s *Service) renewAtOnce(id store.Lease) (r *Renewal) {
	n, ok := s.cfg.Node.(interface {
		TryRead(func(host.StateMachine)) bool
	})
	if !ok {
		return nil
	}
	n.TryRead(func(sm host.StateMachine) {
		m := sm.(*Machine)
		if ids, ttls, _ := leases.Divide(m.store, []store.Lease{id}); len(ids) > 0 {
			m.Hear(leases.Renewal(ids))
			r = &Renewal{ids: ids, ttls: ttls, done: s.renewals.closed, header: s.Header(m.store.Revision(), 0)}
			s.operations.countRenewed(ttls)
			s.outage.end()
		}
	})
	return r
}

// carryOut executes a renewal by a read, and passes on the leases that need a command.
func (s *Service) carryOut(r *Renewal) {
	if s.live == nil || s.State().Config.Floor < raft.LevelRoom { // until the first command has raised it
		s.carryOutInLog(r)
		return
	}
	defer close(r.done)
	paced := time.After(renewEvery)
	r.sort()
	r.inLog = map[store.Lease]*Renewal{}
	s.View(func(st *store.Store) { s.divide(r, st) })
	if s.renewals.byRead.Store(len(r.inLog) == 0); len(r.ids) > 0 {
		r.err = s.despiteOverload(func() error { return s.renewByRead(r) })
	}
	for _, command := range r.inLog { // so that the next leases share a command too
		select {
		case <-command.done:
		case <-paced:
			return
		}
	}
}

// divide passes on the leases that a read of st does not renew, and sets the times to live of the others.
func (s *Service) divide(r *Renewal, st *store.Store) {
	var rest []store.Lease
	r.ids, r.ttls, rest = leases.Divide(st, r.ids)
	s.inLog.add(rest, r.inLog)
}

// renewByRead sets the results of a renewal. Without a leader it waits as long as a write, so that its clients get the same errors.
func (s *Service) renewByRead(r *Renewal) error {
	var revision store.Revision
	began := time.Now()
	err := s.runRequest(s.cfg.Running, false, func(ctx context.Context) error {
		return s.live.ReadNoted(ctx, leases.Renewal(r.ids), func(sm host.StateMachine, _ string) {
			s.divide(r, StoreOf(sm))
			revision = StoreOf(sm).Revision()
		})
	})
	if err == nil {
		s.renewals.noteRead(began)
		r.header = s.Header(revision, 0)
		s.operations.countRenewed(r.ttls)
	}
	return err
}

// despiteOverload repeats a renewal briefly while the leader is overloaded: an error would end the streams of all
// clients that wait for it.
func (s *Service) despiteOverload(renew func() error) error {
	err := renew()
	for tries := 1; errors.Is(err, host.ErrOverloaded) && tries < renewTries; tries++ {
		sleep.For(s.cfg.Running, renewRetry)
		err = renew()
	}
	return err
}
