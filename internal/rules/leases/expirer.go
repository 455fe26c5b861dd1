package leases

import (
	"container/heap"
	"slices"

	"veche/internal/state/store"
	"veche/raft"
)

// An Expirer decides which commands end the leases of a store while its member leads. Its zero value
// is ready. All times are milliseconds above 0 on one clock that never runs too fast.
type Expirer struct {
	// StalledLeadership is how long the previous leader has led if work waits at it now, and otherwise 0.
	// It may be any longer time if that leader has spared no lease. Set it before Next.
	StalledLeadership store.Time

	term   raft.Term  // that this member leads, or 0
	since  store.Time // when it began to lead
	ticker store.Ticker
	watch  stopwatch

	records   map[store.Lease]*record
	looks     looks         // the same records
	inherited []store.Lease // kept in earlier terms, and not closed yet

	closing []store.Lease // of the LeaseClose that is under way, or that awaits its LeaseLapse
	closed  int64         // the number of that LeaseClose once it is applied in this term
	tick    *store.Tick   // under way, alone or in a LeaseLapse
}

// Next returns a command, whose result Done must get before the next call. Without a command it
// returns after how long to call it again. It must also be called when Applied asks for it, and when
// leads has changed. That is the Raft term that this member leads, or 0. s must not change during the call,
// and may be nil if leads is 0.
func (w *Expirer) Next(s *store.Store, leads raft.Term, now store.Time) (command []byte, wait store.Time) {
	if leads != w.term {
		if *w = (Expirer{StalledLeadership: w.StalledLeadership, term: leads, since: now}); leads != 0 {
			w.records, w.inherited = map[store.Lease]*record{}, s.KeptLeases()
		}
	}
	if leads == 0 {
		return nil, Forever
	}
	at := w.watch.read(now)
	if w.watch.due = now; !w.awaitsLapse(s) {
		w.closed = 0
		if w.closing = w.silent(s, at); len(w.closing) > 0 {
			return store.EncodeLeaseClose(nil, &store.LeaseClose{IDs: w.closing}), 0
		}
	}
	// The time after a leader's last Tick is lost, so that is at most half of its term.
	if w.tick = w.ticker.NextWithin(s, now, max(firstTick, (now-w.since)/2)); w.tick != nil && w.closed != 0 {
		return store.EncodeLeaseLapse(nil, w.lapse(at)), 0
	} else if w.tick != nil {
		return store.EncodeTick(nil, w.tick), 0
	}
	if wait = Forever; s.NeedsTicks() {
		wait = w.ticker.Wait()
	}
	if len(w.looks) > 0 && w.closed == 0 {
		wait = min(wait, max(0, w.looks[0].look-at), restMax)
	}
	if len(w.inherited) > 0 && w.closed == 0 {
		wait = 0
	}
	w.watch.due = now + wait
	return nil, wait
}

// awaitsLapse reports whether a lease that this leader has closed may still get its deadline from a LeaseLapse.
func (w *Expirer) awaitsLapse(s *store.Store) bool {
	return w.closed != 0 && slices.ContainsFunc(w.closing, func(id store.Lease) bool {
		status, _ := s.LeaseStatus(id)
		return status.Unset && !status.Kept
	})
}

// silent returns the next leases to close, in increasing order. They are looked at again later,
// in case the command fails.
func (w *Expirer) silent(s *store.Store, at store.Time) (ids []store.Lease) {
	if ids = w.inheritance(s, at); len(ids) > 0 {
		return ids
	}
	for n := 0; n < looksMax && len(w.looks) > 0 && w.looks[0].look <= at; n++ {
		r := w.looks[0]
		status, _ := s.LeaseStatus(r.id)
		if !status.Kept {
			w.forget(r.id)
			continue
		}
		if r.look = silentAt(r.heard, status.Left); r.look <= at {
			ids, r.look = append(ids, r.id), at+store.TickerStep
		}
		heap.Fix(&w.looks, 0)
	}
	slices.Sort(ids)
	return ids
}

func (w *Expirer) forget(id store.Lease) {
	if r := w.records[id]; r != nil {
		heap.Remove(&w.looks, r.place)
		delete(w.records, id)
	}
}

// lapse returns the LeaseLapse for the leases that were closed.
func (w *Expirer) lapse(at store.Time) *store.LeaseLapse {
	l := &store.LeaseLapse{Tick: *w.tick, Closed: w.closed, IDs: w.closing}
	for _, id := range l.IDs {
		l.Ages = append(l.Ages, w.age(id, at))
	}
	return l
}

// age returns the least time for which a lease has been silent. A reading stands for a whole millisecond.
func (w *Expirer) age(id store.Lease, at store.Time) store.Time {
	if r := w.records[id]; r != nil {
		return max(0, at-r.heard-1)
	}
	return 0
}

// Done records the result of the command from Next, and the Raft term of its entry. res is nil if the
// command has failed, or if its outcome is unknown.
func (w *Expirer) Done(res *store.Result, term raft.Term) {
	switch {
	case res == nil:
	case res.Kind != store.KindLeaseClose:
		w.ticker.Applied(w.tick)
		w.closed = 0
	case term == w.term:
		w.closed = res.Lease.Closed
		w.ticker.Hurry()
	}
}

// Applied records a command of a Raft term that s has just applied without an error. It reports whether to call Next now.
func (w *Expirer) Applied(s *store.Store, command []byte, term raft.Term, now store.Time) (wake bool) {
	if w.term == 0 {
		return false
	}
	switch c, _ := store.Decode(command); { // s has decoded it
	case c.LeaseRevoke != nil:
		w.forget(c.LeaseRevoke.ID)
		return false
	case c.LeaseKeep != nil:
		at := w.watch.read(now)
		for _, id := range c.LeaseKeep.IDs {
			if status, _ := s.LeaseStatus(id); !status.Session {
				w.keep(s, id, term, at)
			}
		}
	case c.Tree != nil:
		at := w.watch.read(now)
		for _, id := range c.Tree.Renewed() {
			w.keep(s, store.Lease(id), term, at)
		}
	}
	return w.watch.due > now+store.TickerStep
}

// Restored records that s has replaced the store. That is rare on a leader, and the snapshot is of earlier terms then.
// Next must be called afterwards.
func (w *Expirer) Restored(s *store.Store) {
	if w.term != 0 {
		w.inherited = s.KeptLeases()
	}
}

// keep records a renewal through the log.
func (w *Expirer) keep(s *store.Store, id store.Lease, term raft.Term, at store.Time) {
	switch status, found := s.LeaseStatus(id); {
	case !found:
	case term < w.term: // this leader has applied it late
		w.inherited = append(w.inherited, id)
	default:
		w.forget(id)
		w.records[id] = &record{id: id, heard: at, look: silentAt(at, status.Left), verb: renews}
		if status.Session {
			w.records[id].verb = renewsSession
		}
		heap.Push(&w.looks, w.records[id])
	}
}

// Concerns reports whether Applied must get the commands of a kind.
func Concerns(k store.Kind) bool {
	switch k {
	case store.KindLeaseGrant, store.KindLeaseGrantMillis, store.KindLeaseRenew, store.KindLeaseKeep, store.KindLeaseClose, store.KindLeaseRevoke,
		store.KindTreeSession:
		return true
	}
	return false
}
