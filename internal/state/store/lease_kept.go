package store

import "math"

// A kept lease has no deadline, so renewing it needs no command: whoever proposes the Ticks notes its
// renewals in memory. Three commands of feature level 5 move a lease into that state and out of it:
//
//	LeaseKeep   renews a lease, and keeps it
//	LeaseClose  counts as a renewal of a kept lease, which is then no longer kept
//	LeaseLapse  takes from that renewal the time for which the lease had been silent
//
// Only LeaseLapse can shorten a lease, and only one that was not renewed after the LeaseClose that it names.

// kept is the renewal of a kept session. It is above the number of every renewal.
const kept = math.MaxInt64

// A LeaseKeep is a LeaseRenew that also keeps the leases.
type LeaseKeep struct {
	IDs []Lease
}

// A LeaseClose renews those of its leases that are kept, and ends that state. The ids are in
// increasing order, at most LeaseCloseMax.
type LeaseClose struct {
	IDs []Lease
}

// A LeaseLapse is a Tick that gives some closed leases less than their whole time to live.
type LeaseLapse struct {
	Tick
	Closed int64   // LeaseResult.Closed of the LeaseClose
	IDs    []Lease // in increasing order, at most LeaseCloseMax
	Ages   []Time  // for each id, the least time that has passed since its last renewal, as of Tick.At
}

// applyClose gives the kept leases a new number of renewal, which no other lease has.
func (s *Store) applyClose(c *LeaseClose) LeaseResult {
	s.sessions.renewals++
	for _, id := range c.IDs {
		if e, found := s.sessions.byID.Get(session{id: id}); found && e.renewal == kept {
			e.renewal = s.sessions.renewals
			s.setSession(e)
		}
	}
	return LeaseResult{Revision: s.revision, Closed: s.sessions.renewals}
}

// applyLapse sets the deadlines of closed leases, under the conditions on which a Tick sets any.
func (s *Store) applyLapse(l *LeaseLapse) (LeaseResult, error) {
	if !s.sessions.accepts(&l.Tick) || len(l.Ages) != len(l.IDs) || l.Closed < 1 || l.Closed > s.sessions.renewals {
		return LeaseResult{}, ErrTick
	}
	for i, id := range l.IDs {
		if e, found := s.sessions.byID.Get(session{id: id}); found && e.renewal == l.Closed && l.At > l.From {
			e.renewal, e.deadline = 0, l.At+e.ttl-min(max(l.Ages[i], 0), e.ttl)
			s.setSession(e)
		}
	}
	return s.applyTick(&l.Tick)
}

// KeptLeases returns the ids of all kept leases, in increasing order.
func (s *Store) KeptLeases() (ids []Lease) {
	s.sessions.byEnd.Ascend(ending{never, kept, math.MinInt64}, func(e ending) bool {
		ids = append(ids, e.id)
		return true
	})
	return ids
}

// NeedsTicks reports whether there is a lease that is not kept.
func (s *Store) NeedsTicks() bool {
	first, found := s.sessions.byEnd.Min()
	return found && first.renewal != kept
}

// EncodeLeaseKeep appends the command of a LeaseKeep to dst.
func EncodeLeaseKeep(dst []byte, k *LeaseKeep) []byte {
	return appendLeases(append(dst, commandVersion, byte(KindLeaseKeep)), k.IDs)
}

// EncodeLeaseClose appends the command of a LeaseClose to dst.
func EncodeLeaseClose(dst []byte, c *LeaseClose) []byte {
	return appendLeases(append(dst, commandVersion, byte(KindLeaseClose)), c.IDs)
}

// EncodeLeaseLapse appends the command of a LeaseLapse to dst.
func EncodeLeaseLapse(dst []byte, l *LeaseLapse) []byte {
	dst = appendTick(append(dst, commandVersion, byte(KindLeaseLapse)), &l.Tick)
	dst = appendLeases(appendInt(dst, l.Closed), l.IDs)
	for _, age := range l.Ages {
		dst = appendInt(dst, age)
	}
	return dst
}

func (d *decoder) leaseLapse() *LeaseLapse {
	l := &LeaseLapse{Tick: d.tick(), Closed: d.int(), IDs: d.leases(LeaseCloseMax)}
	for range l.IDs {
		l.Ages = append(l.Ages, Time(d.int()))
	}
	return l
}
