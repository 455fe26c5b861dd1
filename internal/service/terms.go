package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"veche/host"
	"veche/internal/rules/election"
	"veche/internal/rules/termhistory"
	"veche/internal/state/store"
	"veche/raft"
)

const (
	// termsDelay keeps the writing of a term out of its hand-over.
	termsDelay = 250 * time.Millisecond
	// termsPause follows each write.
	termsPause = 750 * time.Millisecond
	// briefPause is for how long each brief term that is written delays the next ones. So however many locks there
	// are, they add only a few records a second.
	briefPause = 500 * time.Millisecond
	// termsRetry is the pause after a write has failed, as it does in a full store.
	termsRetry = 30 * time.Second
	// After a revocation has failed, a member looks for the end of its lease every lateReasonEvery, for lateReasonMax.
	// The reason must follow that end within termsDelay.
	lateReasonEvery, lateReasonMax = termsDelay / 10, time.Minute
)

// noteTerms passes a command that the store has applied to the ledger.
func (m *Machine) noteTerms(e host.Entry, res *store.Result, before store.Revision) {
	date := unixMillis
	if !e.Asked && e.Index <= m.uncounted {
		date = func() int64 { return 0 }
	}
	event := termhistory.Event{Command: e.Data, Kind: res.Kind, Before: before, Date: date}
	if res.Err == nil && m.ledger.Applied(m.store, event) {
		notify(m.termsDue)
	}
}

func unixMillis() int64 { return time.Now().UnixMilli() }

// Terms returns the history of those elections whose queues the caller may read. local is as for Read.
func (s *Service) Terms(ctx context.Context, q termhistory.Query, local bool) (terms []termhistory.Term, err error) {
	var clone *store.Store // the elections may be many
	var rights store.Rights
	permit := func(name string) error {
		start, end := election.Range(name)
		return rights.Read([]byte(start), []byte(end))
	}
	err = s.readMachine(ctx, local, func(m *Machine) error {
		if rights, terms = rightsIn(ctx, m.store), m.ledger.Unwritten(q); q.Election == "" {
			clone = m.clone()
			return rights.Identified()
		}
		terms = termhistory.Read(m.store, terms, q)
		return permit(q.Election)
	})
	if err != nil {
		return nil, err
	}
	if clone != nil {
		hidden := func(t termhistory.Term) bool { return permit(t.Election) != nil }
		terms = slices.DeleteFunc(termhistory.Read(clone, terms, q), hidden)
	}
	return terms, nil
}

// RevokeFor is Revoke with a reason for the terms that it ends. A revocation whose request has failed may still be
// committed, and then gets that reason too. If the lease has expired, its terms get only the date.
func (s *Service) RevokeFor(ctx context.Context, id store.Lease, why termhistory.Note) (Header, error) {
	h, err := s.Revoke(ctx, id)
	refusals := []error{store.ErrPermissionDenied, store.ErrUserEmpty, store.ErrInvalidToken}
	if err == nil || errors.Is(err, store.ErrLeaseNotFound) {
		s.explain(ctx, id, why, err == nil)
	} else if !slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) }) {
		s.reasons.Store(id, &why)
		go s.explainLate(context.WithoutCancel(ctx), id, &why)
	}
	return h, err
}

// explainLate waits for the end of a lease. The next failed attempt to revoke it takes over.
func (s *Service) explainLate(ctx context.Context, id store.Lease, why *termhistory.Note) {
	defer s.reasons.CompareAndDelete(id, why)
	for until := time.Now().Add(lateReasonMax); time.Now().Before(until); {
		if latest, _ := s.reasons.Load(id); latest != why {
			return
		}
		exists := false
		s.View(func(st *store.Store) { _, exists = st.LeaseStatus(id) })
		if !exists {
			s.explain(ctx, id, *why, true)
			return
		}
		if !s.sleep(lateReasonEvery) {
			return
		}
	}
}

// explain passes a note to all members, if it concerns a term whose key the caller may write. revoked means that the
// caller may have ended the lease.
func (s *Service) explain(ctx context.Context, id store.Lease, why termhistory.Note, revoked bool) {
	ended := false
	s.cfg.Node.View(func(sm host.StateMachine) {
		m := sm.(*Machine)
		terms := m.ledger.Unexplained(id)
		if !revoked || len(terms) == 0 {
			terms = m.ledger.Undated(m.store, id, why)
		}
		ended = slices.ContainsFunc(terms, func(t termhistory.Term) bool {
			start, end := election.KeysOf(t.Election, t.Lease)
			return rightsIn(ctx, m.store).Write([]byte(start), []byte(end)) == nil
		})
	})
	if why.Date = unixMillis(); ended {
		_, _, _ = s.proposeOwn(store.EncodeTxn(nil, why.OfLease(id))) // a failure costs only the reason
	}
}

// sleep reports false if Config.Running ends within a time.
func (s *Service) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-s.cfg.Running.Done():
		return false
	}
}

// runTerms writes the history while this member leads, until Config.Running ends.
func (s *Service) runTerms() {
	var briefAt time.Time
	for {
		changed, due := s.Changed(), s.termsDue
		if s.cfg.Node.Brief().Leader != s.cfg.Self {
			due = nil // the signal stays for the time at which this member leads
		}
		select {
		case <-due:
			if !s.sleep(termsDelay) || !s.sleep(s.writeTerms(&briefAt)) {
				return
			}
		case <-changed:
		case <-s.cfg.Running.Done():
			return
		}
	}
}

// writeTerms writes what is due, and returns how long to pause. Brief terms are due from briefAt, which it moves.
func (s *Service) writeTerms(briefAt *time.Time) time.Duration {
	var clone *store.Store
	var unwritten []termhistory.Term
	err := s.readMachine(s.cfg.Running, true, func(m *Machine) error {
		clone, unwritten = m.clone(), m.ledger.Unwritten(termhistory.Query{})
		return nil
	})
	if err != nil || s.State().Role != raft.Leader {
		notify(s.termsDue)
		return termsPause
	}
	due := termhistory.Due(clone, unwritten, unixMillis(), time.Now().After(*briefAt))
	if due.Brief > 0 {
		*briefAt = time.Now().Add(time.Duration(due.Brief) * briefPause)
	}
	if due.Later {
		notify(s.termsDue)
	}
	for ops := range slices.Chunk(due.Ops, store.TxnOpsMax/2) {
		t := &store.Txn{Then: ops}
		_, _, err := s.replicateAs(s.cfg.Running, store.EncodeTxn(nil, t), s.growthOf(store.Command{Txn: t}))
		if err != nil {
			s.cfg.Log.Debug("the history of terms stays in memory for now", "err", err)
			notify(s.termsDue)
			return termsRetry
		}
	}
	return termsPause
}
