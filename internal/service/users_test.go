package service

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"

	"veche/host"
	"veche/internal/service/api"
	"veche/internal/service/watch"
	"veche/internal/state/store"
)

var (
	enableAuth  = store.AuthChange{Verb: store.AuthEnable}
	grantAnn    = store.AuthChange{Verb: store.AuthGrantRole, User: "ann", Role: "app"}
	revokeAnn   = store.AuthChange{Verb: store.AuthRevokeRole, User: "ann", Role: "app"}
	renewAnn    = store.AuthChange{Verb: store.AuthChangePassword, User: "ann"}
	annsRange   = store.Range{Key: []byte("a/"), End: []byte("a0")}
	asTheServer = store.Actor{Trusted: true}
)

func (n *fakeNode) changeAuth(t *testing.T, changes ...store.AuthChange) {
	t.Helper()
	for _, c := range changes {
		if err := n.apply(store.EncodeAs(asTheServer, store.EncodeAuthChange(nil, &c))).(*store.Result).Err; err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
	}
}

func (n *fakeNode) putTrusted(key string, lease store.Lease) {
	n.apply(store.EncodeAs(asTheServer, store.EncodePut(nil, &store.Put{Key: []byte(key), Lease: lease})))
}

// newServiceWithAnn returns a service whose user ann may read and write a/ once authentication is
// enabled, and a context of hers. The lease 1 has a key of that range.
func newServiceWithAnn(t *testing.T) (*Service, *fakeNode, context.Context) {
	s, n := newService(t)
	return s, n, n.addAnn(t, s)
}

func (n *fakeNode) addAnn(t *testing.T, s *Service) context.Context {
	n.apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: 1, TTL: 100}))
	n.putTrusted("a/1", 1)
	n.changeAuth(t,
		store.AuthChange{Verb: store.AuthAddUser, User: store.Root}, store.AuthChange{Verb: store.AuthGrantRole, User: store.Root, Role: store.Root},
		store.AuthChange{Verb: store.AuthAddRole, Role: "app"}, store.AuthChange{Verb: store.AuthAddUser, User: "ann"}, grantAnn,
		store.AuthChange{Verb: store.AuthGrantPermission, Role: "app", Permission: store.Permission{Access: store.AccessReadWrite, Key: annsRange.Key, End: annsRange.End}})
	return WithActor(t.Context(), store.Actor{User: "ann", Issued: s.Auth().Revision})
}

// once returns a wait of a fakeNode that makes changes the first time, as if this member had been behind.
func (n *fakeNode) once(t *testing.T, changes ...store.AuthChange) func() {
	return func() {
		n.changeAuth(t, changes...)
		changes = nil
	}
}

func second[T any](_ T, err error) error                     { return err }
func third[T, U any](_ T, _ U, err error) error              { return err }
func noWaiting(context.Context, func(error)) (func(), error) { return func() {}, nil }

// Goal: every request for keys is judged by the rights at its place in the order of commands. Method:
// grant or revoke a role while the request waits for its commit or for its read.
func TestRequests_HaveTheRightsOfTheirMoment(t *testing.T) {
	put := &store.Put{Key: []byte("a/2")}
	for name, request := range map[string]func(context.Context, *Service) error{
		"put":    func(ctx context.Context, s *Service) error { return third(s.Put(ctx, put)) },
		"revoke": func(ctx context.Context, s *Service) error { return second(s.Revoke(ctx, 1)) },
		"range":  func(ctx context.Context, s *Service) error { return second(s.Range(ctx, &annsRange, false)) },
		"transaction that reads": func(ctx context.Context, s *Service) error {
			return second(s.ReadTxn(ctx, &store.Txn{Else: []store.Op{{Range: &annsRange}}}, false))
		},
		"keys of a lease": func(ctx context.Context, s *Service) error { return second(s.Lease(ctx, 1, true)) },
		"list of leases":  func(ctx context.Context, s *Service) error { return third(s.Leases(ctx)) },
		"leader":          func(ctx context.Context, s *Service) error { return second(s.Leader(ctx, []byte("a"))) },
		"lock": func(ctx context.Context, s *Service) error {
			return second(s.Acquire(ctx, []byte("a"), nil, 1, noWaiting))
		},
		"role": func(ctx context.Context, s *Service) error {
			return third(s.ReadAuth(ctx, func(r store.Rights) error { return r.SeeRole("app") }))
		},
	} {
		s, n, ann := newServiceWithAnn(t)
		n.changeAuth(t, enableAuth)
		n.wait = n.once(t, revokeAnn)
		if err := request(ann, s); err != store.ErrPermissionDenied {
			t.Errorf("%s while the role is revoked: %v", name, err)
		}
		n.wait = n.once(t, grantAnn)
		if err := request(ann, s); err != nil {
			t.Errorf("%s while the role is granted: %v", name, err)
		}
	}
}

// Goal: the requests that need no other member check rights too, and a lease hides its keys.
func TestRequests_OnThisMemberNeedRights(t *testing.T) {
	s, n, ann := newServiceWithAnn(t)
	n.changeAuth(t, enableAuth, revokeAnn)
	for name, err := range map[string]error{
		"serializable range": second(s.Range(ann, &annsRange, true)),
		"part of a stream":   s.Scan(ann, &store.Range{Key: annsRange.Key, End: annsRange.End, Revision: 2}, func(*store.KeyValue) bool { return true }),
		"renewal":            second(s.Renew(ann, 1)),
	} {
		if err != store.ErrPermissionDenied {
			t.Errorf("%s: %v", name, err)
		}
	}
	if r, err := s.Lease(ann, 1, false); err != nil || r.TTL != 100 || r.Keys != nil {
		t.Errorf("a lease without its keys: %+v, %v", r, err)
	}
	if _, err := s.Lease(WithActor(ann, store.Actor{}), 1, false); err != store.ErrUserEmpty {
		t.Errorf("a lease for a stranger: %v", err)
	}
	n.wait = n.once(t, grantAnn)
	if _, err := s.Renew(ann, 1); err != nil {
		t.Errorf("a renewal on a member that is behind: %v", err)
	}
}

// A soleNode is the only voter, which reads without a wait.
type soleNode struct{ *fakeNode }

func (n soleNode) TryRead(f func(host.StateMachine)) bool {
	n.View(f)
	return true
}

// Goal: the only voter checks the rights for a renewal that it could answer at once.
func TestRenew_AtOnceNeedsRights(t *testing.T) {
	s, n, ann := newServiceWithAnn(t)
	s.cfg.Node = soleNode{n}
	n.apply(store.EncodeLeaseKeep(nil, &store.LeaseKeep{IDs: []store.Lease{1}}))
	n.changeAuth(t, enableAuth)
	if r, err := s.Renew(ann, 1); err != nil || r.Done() != s.renewals.closed {
		t.Fatalf("with the right, the lease is not renewed at once: %v", err)
	}
	n.changeAuth(t, revokeAnn)
	if _, err := s.Renew(ann, 1); err != store.ErrPermissionDenied {
		t.Errorf("without the right: %v", err)
	}
	if _, err := s.Renew(WithActor(ann, store.Actor{}), 1); err != store.ErrUserEmpty {
		t.Errorf("for a stranger: %v", err)
	}
}

// Goal: a write names no actor while authentication is disabled, so that older members apply it, and
// is judged all the same if that is enabled before its commit. Strangers then reach no log.
func TestPropose_WhileAuthenticationIsEnabled(t *testing.T) {
	for key, want := range map[string]error{"a/2": nil, "b": store.ErrPermissionDenied} {
		s, n, ann := newServiceWithAnn(t)
		log := &loggingNode{fakeNode: n}
		s.cfg.Node, n.wait = log, n.once(t, enableAuth)
		put := &store.Put{Key: []byte(key)}
		if err := third(s.Put(ann, put)); err != want || !slices.Equal(log.levels, []uint8{1, 4}) {
			t.Errorf("put %s: %v, with commands of the levels %v", key, err, log.levels)
		}
		if err := third(s.Put(WithActor(ann, store.Actor{}), put)); err != store.ErrUserEmpty || len(log.levels) != 2 {
			t.Errorf("put of a stranger: %v, with commands of the levels %v", err, log.levels)
		}
	}
	s, _, ann := newServiceWithAnn(t)
	if err := third(s.Put(WithActor(ann, store.Actor{User: "ann", Guest: true}), &store.Put{Key: []byte("b")})); err != store.ErrInvalidToken {
		t.Errorf("put of a guest without authentication: %v", err)
	}
}

// A loggingNode notes the levels of commands, and has an empty backup.
type loggingNode struct {
	*fakeNode
	levels []uint8
}

func (n *loggingNode) Propose(ctx context.Context, command []byte) (host.Result, error) {
	level, _ := store.Level(command)
	n.levels = append(n.levels, level)
	return n.fakeNode.Propose(ctx, command)
}

func (n *loggingNode) Backup(context.Context) (*host.Capture, error) {
	n.wait()
	return &host.Capture{Write: func(io.Writer) error { return nil }}, nil
}

// Goal: a member that does not know yet that authentication is enabled lets no user operate the cluster.
func TestOperations_WaitForTheCurrentRights(t *testing.T) {
	for name, request := range map[string]func(context.Context, *Service) error{
		"change": func(ctx context.Context, s *Service) error {
			return second(s.Change(ctx, &api.ChangeRequest{Forwarded: true}))
		},
		"export": func(ctx context.Context, s *Service) error {
			write := func(*store.Store, bool, io.Writer) error { return nil }
			return s.Export(ctx, write, true, func([]byte) error { return nil })
		},
		"transfer": func(ctx context.Context, s *Service) error {
			return second(s.Transfer(ctx, &api.TransferRequest{Forwarded: true}))
		},
		"backup": func(ctx context.Context, s *Service) error {
			return s.Backup(ctx, "", "", true, func([]byte) error { return nil })
		},
	} {
		s, n, ann := newServiceWithAnn(t)
		s.cfg.Node, n.wait = &loggingNode{fakeNode: n}, n.once(t, enableAuth)
		if err := request(ann, s); err != store.ErrPermissionDenied {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A scriptedClient sends some requests for watches, and notes what it gets.
type scriptedClient struct {
	events   []string
	requests []watch.Request
	created  int
	refusals []error
	sending  func() // is called before events are sent
}

func (c *scriptedClient) Receive() (r watch.Request, err error) {
	if len(c.requests) == 0 {
		return r, io.EOF
	}
	r, c.requests = c.requests[0], c.requests[1:]
	return r, nil
}

func (c *scriptedClient) SendNotice(n *watch.Notice) error {
	if n.Created && !n.Canceled {
		c.created++
	}
	if n.Canceled {
		c.refusals = append(c.refusals, n.Refusal)
	}
	return nil
}

func (c *scriptedClient) SendEvents(e watch.Events) error {
	c.sending()
	for _, event := range e.Parts {
		c.events = append(c.events, string(event))
	}
	return nil
}

func (*scriptedClient) Limits() watch.Limits                 { return watch.Limits{} }
func (*scriptedClient) Reserve(context.Context, int64) error { return nil }
func (*scriptedClient) Release()                             {}

// Goal: a watch needs its right when it begins and for each event, and ends without one even if no key
// changes. Method: ann watches her keys and those of others, and then loses her role or her token.
func TestWatch_EndsWithItsRight(t *testing.T) {
	denied := store.ErrPermissionDenied
	for name, c := range map[string]struct {
		change   store.AuthChange
		busy     bool // the change comes while the first event is being sent, and another event follows
		refusals []error
		end      error
	}{
		"revoked while idle":     {revokeAnn, false, []error{denied, denied}, context.Canceled},
		"revoked between events": {revokeAnn, true, []error{denied, denied}, context.Canceled},
		"another password":       {renewAnn, false, []error{denied}, watch.ErrLoginEnded},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, n, ann := newServiceWithAnn(t)
			n.changeAuth(t, enableAuth)
			client := &scriptedClient{sending: func() {}, requests: []watch.Request{
				{Verb: watch.Create, Key: annsRange.Key, End: []byte{0}}, {Verb: watch.Create, Key: annsRange.Key, End: annsRange.End},
			}}
			ctx, cancel := context.WithCancel(ann)
			end := make(chan error)
			go func() { end <- s.Watch(ctx, client) }()
			synctest.Wait()
			if n.putTrusted("a/2", 0); c.busy {
				client.sending = n.once(t, c.change)
				n.putTrusted("a/3", 0)
			}
			go s.watches.Run()
			if synctest.Wait(); !c.busy {
				n.changeAuth(t, c.change)
			}
			synctest.Wait()
			cancel()
			if err := <-end; !errors.Is(err, c.end) || client.created != 1 || !slices.Equal(client.events, []string{"a/2@3"}) || !slices.Equal(client.refusals, c.refusals) {
				t.Errorf("%s: %d created, events %q, refusals %v, end %v", name, client.created, client.events, client.refusals, err)
			}
		})
	}
}

// Goal: a client that observes an election or waits for a lock gets nothing after it has lost its right.
func TestClaims_EndWithTheirRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n, ann := newServiceWithAnn(t)
		go s.watches.Run()
		n.apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: 2, TTL: 100}))
		n.changeAuth(t, enableAuth)
		seen, observed, locked := 0, make(chan error, 1), make(chan error, 1)
		go func() { observed <- s.Observe(ann, []byte("a"), func(Leader) error { seen++; return nil }) }()
		go func() { locked <- second(s.Acquire(ann, []byte("a"), nil, 2, noWaiting)) }()
		synctest.Wait()
		n.changeAuth(t, revokeAnn)
		n.putTrusted("a/1", 1)
		n.apply(store.EncodeAs(asTheServer, store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: 1})))
		if err := <-observed; err != store.ErrPermissionDenied || seen != 1 {
			t.Errorf("the observer has seen %d values: %v", seen, err)
		}
		if err := <-locked; err != store.ErrPermissionDenied {
			t.Errorf("the lock: %v", err)
		}
		if res, err := s.Range(t.Context(), &annsRange, false); err != nil || res.Count != 0 {
			t.Errorf("%d keys stay in the queue: %v", res.Count, err)
		}
	})
}
