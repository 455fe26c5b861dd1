package service

import (
	"sync/atomic"

	"veche/internal/state/store"
)

// Stats are the numbers of a Service.
type Stats struct {
	Pending                      int64 // writes of this member's clients that are not committed yet
	ProposalsFailed, ReadsFailed uint64

	Watchers, SlowWatchers int // the slow ones read from the store
	WatchStreams           int64
	Events                 uint64 // sent to clients
	EventBytes             int64  // in the queues of all streams

	// What the state machine has executed; see operations.
	Puts, Deletes, Ranges, Txns        uint64
	Granted, Revoked, Renewed, Expired uint64
}

// Stats returns the present numbers.
func (s *Service) Stats() Stats {
	w, o := s.watches.Stats(), s.operations
	return Stats{
		Pending: s.pending.Load(), ProposalsFailed: s.proposalsFailed.Load(), ReadsFailed: s.readsFailed.Load(),
		Watchers: w.Watchers, SlowWatchers: w.Slow, WatchStreams: w.Streams, Events: w.Events, EventBytes: w.EventBytes,
		Puts: o.puts.Load(), Deletes: o.deletes.Load(), Ranges: o.ranges.Load(), Txns: o.txns.Load(),
		Granted: o.granted.Load(), Revoked: o.revoked.Load(), Renewed: o.renewed.Load(), Expired: o.expired.Load(),
	}
}

// StoreFigures are the numbers of a store.
type StoreFigures struct {
	Size, LargeSize, HistorySize int64
	Revision, CompactRevision    store.Revision
	Keys, Leases                 int
}

func figuresOf(st *store.Store) StoreFigures {
	return StoreFigures{Size: st.Size(), LargeSize: st.LargeSize(), HistorySize: st.HistorySize(),
		Revision: st.Revision(), CompactRevision: st.CompactRevision(), Keys: st.Keys(), Leases: st.LeaseCount()}
}

// StoreFigures returns those of this member's store. It does not wait for the state machine.
func (s *Service) StoreFigures() StoreFigures {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	return s.room.figures
}

// operations counts what the state machine has executed, with the meaning of etcd's
// counters: each member counts the writes of all clients, and the reads of its own.
type operations struct {
	puts, deletes, ranges, txns atomic.Uint64
	granted, revoked, renewed   atomic.Uint64
	expired                     atomic.Uint64 // leases; revoked counts them too
}

// count counts a command, which has ended some leases, or a transaction that only reads.
func (o *operations) count(r *store.Result, ended int) {
	if r.Err == nil && o.add(r) > 1 {
		o.txns.Add(1)
	}
	if isTick(r.Kind) {
		o.expired.Add(uint64(ended))
		o.revoked.Add(uint64(ended))
	}
}

// add counts a command, and returns the number of its operations on keys.
func (o *operations) add(r *store.Result) (n int) {
	switch r.Kind {
	case store.KindPut:
		o.puts.Add(1)
	case store.KindDeleteRange:
		o.deletes.Add(1)
	case store.KindRange:
		o.ranges.Add(1)
	case store.KindTxn:
		for i := range r.Txn.Responses {
			n += o.add(&r.Txn.Responses[i])
		}
		return n
	case store.KindLeaseGrant, store.KindLeaseGrantMillis:
		o.granted.Add(1)
	case store.KindLeaseRevoke:
		o.revoked.Add(1)
	case store.KindLeaseRenew, store.KindLeaseKeep:
		o.countRenewed(r.Lease.TTLs)
	}
	return 1
}

func (o *operations) countRenewed(ttls []int64) {
	for _, ttl := range ttls {
		if ttl > 0 {
			o.renewed.Add(1)
		}
	}
}

// isTick reports whether a command of a kind advances the clock of the store.
func isTick(k store.Kind) bool { return k == store.KindTick || k == store.KindLeaseLapse }
