package service

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"time"

	"veche/host"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/raft"
)

// A Grant is a new lease.
type Grant struct {
	Header Header
	ID     store.Lease
	TTL    int64 // in seconds, rounded up
	Exact  bool  // it has the milliseconds that were asked for

	Successor bool          // the cluster was restored or recovered
	Age       time.Duration // for how long it has served since, at least
}

// Grant creates a lease, and draws its id if that is 0. It lasts millis unless that is 0 or
// a member is too old for it, and otherwise seconds.
func (s *Service) Grant(ctx context.Context, id store.Lease, seconds int64, millis store.Time) (Grant, error) {
	if n, limits := s.cfg.Node.(interface{ LeaseMax() time.Duration }); limits && n.LeaseMax() != 0 &&
		(seconds > int64(n.LeaseMax().Seconds()) || int64(millis) > n.LeaseMax().Milliseconds()) {
		return Grant{}, store.ErrLeaseTTL
	}
	if err := s.coverLease(ctx, max(time.Duration(max(seconds, 0))*time.Second, time.Duration(millis)*time.Millisecond)); err != nil {
		return Grant{}, err
	}
	if id == 0 {
		id = store.Lease(1 + rand.Int64N(math.MaxInt64))
	}
	growth := s.growthOf(store.Command{LeaseGrant: &store.LeaseGrant{}})
	command := store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: id, TTL: seconds})
	first := command
	switch whole := int64(millis / 1000); {
	case millis%1000 == 0 && whole >= store.LeaseTTLMin: // no reason to raise the cluster's floor
		first = store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: id, TTL: whole})
	case millis != 0:
		first = store.EncodeLeaseGrantMillis(nil, &store.LeaseGrantMillis{ID: id, TTL: millis})
	}
	res, term, err := s.write(ctx, first, growth)
	exact := millis != 0
	if errors.Is(err, host.ErrLevel) {
		res, term, err = s.write(ctx, command, growth)
		exact = false
	}
	if err != nil {
		return Grant{}, err
	}
	g := Grant{Header: s.Header(res.Lease.Revision, term), ID: id, TTL: res.Lease.TTL, Exact: exact}
	if n, knows := s.cfg.Node.(interface {
		AgeIn(raft.Term) (time.Duration, bool)
	}); knows {
		g.Age, g.Successor = n.AgeIn(term)
	}
	return g, nil
}

// coverLease waits until the founder of a later cluster would know of a TTL, if the node has to record that.
func (s *Service) coverLease(ctx context.Context, ttl time.Duration) error {
	n, ok := s.cfg.Node.(interface {
		RecordTTL() func(context.Context, time.Duration) error
	})
	if !ok || n.RecordTTL() == nil {
		return nil
	}
	return s.runRequest(ctx, false, func(ctx context.Context) error { return n.RecordTTL()(ctx, ttl) })
}

// Revoke ends a lease and deletes its keys.
func (s *Service) Revoke(ctx context.Context, id store.Lease) (Header, error) {
	res, term, err := s.propose(ctx, store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: id}))
	if err != nil {
		return Header{}, err
	}
	return s.Header(res.Lease.Revision, term), nil
}

// Renew begins to renew a lease. It waits only while too many others are about to be renewed.
func (s *Service) Renew(ctx context.Context, id store.Lease) (*Renewal, error) {
	if err := s.permitRenewal(ctx, id); err != nil {
		return nil, err
	}
	if n, ok := s.cfg.Node.(interface{ Outdated(store.Lease) bool }); ok && n.Outdated(id) {
		// The client takes the lease for gone, but its keys stay until it is revoked or expires.
		r := &Renewal{ids: []store.Lease{id}, ttls: []int64{0}, done: s.renewals.closed}
		s.View(func(st *store.Store) { r.header = s.Header(st.Revision(), 0) })
		return r, nil
	}
	if r := s.renewAtOnce(id); r != nil {
		return r, nil
	}
	return s.renewals.add(ctx, id)
}

// Keep begins the first renewal of a new lease, so that those of its client need no disk. It does not wait.
func (s *Service) Keep(id store.Lease) {
	if s.mayKeep() {
		s.inLog.add([]store.Lease{id}, map[store.Lease]*Renewal{})
	}
}

// HurryRenewals makes the next Renewal wait for no further leases.
func (s *Service) HurryRenewals() { notify(s.renewals.ready) }

// A LeaseReport is the result of Lease.
type LeaseReport struct {
	store.LeaseStatus          // with Left counted from now; zero if the lease does not exist
	Keys              [][]byte // share memory with the store
	Revision          store.Revision
}

// Lease returns how long a lease lasts unless it is renewed, and its keys if they are wanted.
func (s *Service) Lease(ctx context.Context, id store.Lease, keys bool) (r LeaseReport, err error) {
	var clone *store.Store // the keys may be many
	err = s.readMachine(ctx, false, func(m *Machine) error {
		rights := rightsIn(ctx, m.store)
		err := rights.Identified()
		if keys {
			err = m.store.PermitLease(rights, store.AccessRead, id)
		}
		if err != nil {
			return err
		}
		var found bool
		r.Revision = m.store.Revision()
		if r.LeaseStatus, found = m.store.LeaseStatus(id); r.Session {
			r.LeaseStatus = store.LeaseStatus{}
		} else if found && !r.Unset {
			r.Left -= m.sinceTick()
		}
		if keys {
			clone = m.clone()
		}
		return nil
	})
	if err == nil && keys {
		_, r.Keys, _ = clone.Lease(id)
	}
	if err == nil && r.Kept && s.live != nil { // only the leader knows when it was renewed
		err = s.runRequest(ctx, true, func(ctx context.Context) error {
			return s.live.ReadNoted(ctx, leases.Question(id), func(_ host.StateMachine, answer string) { r.Left -= leases.Age(answer, id) })
		})
	}
	return r, err
}

// Leases returns all leases, and the revision of the store.
func (s *Service) Leases(ctx context.Context) (all []store.LeaseStatus, rev store.Revision, err error) {
	err = s.Read(ctx, false, func(st *store.Store) error {
		if err := st.PermitLeases(rightsIn(ctx, st)); err != nil {
			return err
		}
		all, rev = st.Leases(), st.Revision()
		return nil
	})
	return all, rev, err
}
