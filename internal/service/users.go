package service

import (
	"context"
	"errors"
	"sync/atomic"

	"veche/host"
	"veche/internal/state/store"
	"veche/raft"
)

// ActorKey is the key of the *store.Actor in the context of a request. A request without one is of
// this server itself.
type ActorKey struct{}

// WithActor returns a context for the requests of an actor.
func WithActor(ctx context.Context, who store.Actor) context.Context {
	return context.WithValue(ctx, ActorKey{}, &who)
}

func actorOf(ctx context.Context) store.Actor {
	if who, ok := ctx.Value(ActorKey{}).(*store.Actor); ok {
		return *who
	}
	return store.Actor{Trusted: true}
}

// rightsIn returns the rights that the actor of ctx has in a store. A read checks them while it
// has the store, so that it sees no state in which they were revoked.
func rightsIn(ctx context.Context, st *store.Store) store.Rights {
	return st.Auth().Rights(actorOf(ctx))
}

// An authFeed has the users and roles of the store, for requests that do not wait for the state
// machine.
type authFeed struct{ atomic.Pointer[authEpoch] }

// An authEpoch is the time in which one Auth is in force on this member.
type authEpoch struct {
	auth  *store.Auth
	lasts context.Context
	end   context.CancelFunc
}

// note is called after each change of the store, before the next one.
func (f *authFeed) note(st *store.Store) {
	old := f.Load()
	if old != nil && old.auth == st.Auth() {
		return
	}
	next := &authEpoch{auth: st.Auth()}
	next.lasts, next.end = context.WithCancel(context.Background())
	if f.Store(next); old != nil {
		old.end()
	}
}

// Auth returns the users and roles as they are on this member.
func (s *Service) Auth() *store.Auth { return s.auth.Load().auth }

// FollowAuth is Auth, and also returns a context that ends when they change.
func (s *Service) FollowAuth() (*store.Auth, context.Context) {
	e := s.auth.Load()
	return e.auth, e.lasts
}

// FollowAuthOf is FollowAuth for a machine that has no Service yet.
func FollowAuthOf(m *Machine) (*store.Auth, context.Context) {
	e := m.auth.Load()
	return e.auth, e.lasts
}

type ownUsersKey struct{}

// WithOwnUsers returns a context in which a login needs no other member, as if there were no leader.
func WithOwnUsers(ctx context.Context) context.Context {
	return context.WithValue(ctx, ownUsersKey{}, true)
}

func hasOwnUsers(ctx context.Context) bool { return ctx.Value(ownUsersKey{}) != nil }

// CurrentAuth returns the users and roles with all changes that were acknowledged before the call.
// While authentication is enabled and there is no leader, it returns those of this member, so that
// an operator can still log in and see what is wrong.
func (s *Service) CurrentAuth(ctx context.Context) (a *store.Auth, err error) {
	if a = s.Auth(); a.Enabled && (s.leaderless() || hasOwnUsers(ctx)) {
		return a, nil
	}
	err = s.unlessRefused(ctx, func(ctx context.Context) error {
		return s.Read(ctx, false, func(st *store.Store) error {
			a = st.Auth()
			return nil
		})
	})
	return a, err
}

// permit checks the rights of an actor as they are on this member. It checks again before it
// refuses, since this member may not have applied a grant yet.
func (s *Service) permit(ctx context.Context, who store.Actor, check func(store.Rights) error) error {
	if check(s.Auth().Rights(who)) == nil {
		return nil
	}
	a, err := s.CurrentAuth(ctx)
	if err != nil {
		return err
	}
	return check(a.Rights(who))
}

// ReadAuth returns the users and roles, linearizably, if the actor of ctx passes a check.
func (s *Service) ReadAuth(ctx context.Context, check func(store.Rights) error) (*store.Auth, Header, error) {
	var a *store.Auth
	var rev store.Revision
	err := s.Read(ctx, false, func(st *store.Store) error {
		a, rev = st.Auth(), st.Revision()
		return check(rightsIn(ctx, st))
	})
	if err != nil {
		return nil, Header{}, err
	}
	return a, s.Header(rev, 0), nil
}

// ChangeAuth changes users and roles.
func (s *Service) ChangeAuth(ctx context.Context, c *store.AuthChange) (Header, error) {
	res, term, err := s.propose(ctx, store.EncodeAuthChange(nil, c))
	if err != nil {
		return Header{}, err
	}
	return s.Header(res.Compact.Revision, term), nil
}

// AddSigner publishes a key with which this member signs tokens, regardless of the actor of ctx.
// It does nothing while writes are blocked or the leader is lost, since an operator must be able to log in
// for a backup.
func (s *Service) AddSigner(ctx context.Context, key []byte) error {
	if s.State().Verdict.Blocked || hasOwnUsers(ctx) {
		return nil
	}
	return s.unlessRefused(ctx, func(ctx context.Context) error {
		alone, err := s.tryWithLeader(WithActor(ctx, store.Actor{Trusted: true}), func(ctx context.Context) error {
			_, err := s.ChangeAuth(ctx, &store.AuthChange{Verb: store.AuthAddSigner, Signer: key})
			return err
		})
		if alone {
			return nil
		}
		return err
	})
}

// IsMember reports whether the configuration has a member.
func (s *Service) IsMember(id uint64) bool {
	st := s.State()
	_, found := st.Config.Member(raft.NodeID(id))
	return found
}

// permitRenewal checks the right to write all keys of a lease. Renewals of many actors share one
// command, so this member checks them, as permit does.
func (s *Service) permitRenewal(ctx context.Context, id store.Lease) error {
	if s.Auth().Rights(actorOf(ctx)).Administer() == nil {
		return nil
	}
	check := func(st *store.Store) error { return st.PermitLease(rightsIn(ctx, st), store.AccessWrite, id) }
	if s.Read(ctx, true, check) == nil {
		return nil
	}
	return s.Read(ctx, false, check)
}

// permitOperation checks the right to change members or the leader, which the store does not see.
// It waits for the current rights, since a member that is behind may not know that authentication is
// enabled, unless the state machine waits for an operator to skip an entry.
func (s *Service) permitOperation(ctx context.Context) error {
	who := actorOf(ctx)
	if who.Trusted {
		return nil
	}
	catchUp := func(ctx context.Context) error { return s.cfg.Node.Read(ctx, func(host.StateMachine) {}) }
	var err error
	if s.cfg.Node.Brief().Leader == s.cfg.Self { // no other member could do it
		err = catchUp(ctx)
	} else {
		err = s.unlessRefused(ctx, catchUp)
	}
	if _, held := errors.AsType[*host.HeldError](err); err != nil && !held && !errors.Is(err, host.ErrNoRoom) {
		return err
	}
	return s.Auth().Rights(who).Administer()
}
