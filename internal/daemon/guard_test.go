package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/repair"
	"veche/internal/dev/testpki"
	"veche/internal/service/api"
	"veche/raft"
	"veche/secure"
	"veche/secure/securetest"
	"veche/transport"
)

// A shared cluster has one authority for its clients and its members, all on loopback.
type shared struct {
	t  *testing.T
	ca *testpki.Authority
}

// A seat is what one server of it keeps across restarts.
type seat struct {
	name, client, peer, dir string
	cert                    testpki.Pair
	*running
}

func newShared(t *testing.T) *shared { return &shared{t, testpki.New(t, testpki.Cfssl)} }

// seat returns a place for a server whose certificate has a common name.
func (s *shared) seat(name, commonName string) *seat {
	a := freeAddresses(s.t, 2)
	return &seat{name: name, client: "https://" + a[0], peer: "https://" + a[1], dir: s.t.TempDir(), cert: s.ca.Issue(commonName, testpki.Both, "127.0.0.1")}
}

// try starts a server, which leaves with the test.
func (s *shared) try(x *seat, more ...string) error {
	cfg, err := readSetup(&config.Config{}, slices.Concat(s.ca.Flags("", x.cert), s.ca.Flags("peer-", x.cert),
		[]string{"--name=" + x.name, "--data-dir=" + x.dir, "--bcrypt-cost=4", "--listen-http=", "--listen-client=" + x.client, "--listen-peer=" + x.peer}, more), nil)
	if err != nil {
		return err
	}
	cfg.Found = len(cfg.Peers) == 1 && !datadir.Exists(x.dir, "identity")
	x.running = &running{}
	if x.member, err = startMember(s.t.Context(), cfg, x.log.Logger()); err == nil {
		s.t.Cleanup(x.stop)
	}
	return err
}

func (s *shared) start(x *seat, more ...string) {
	s.t.Helper()
	if err := s.try(x, more...); err != nil {
		s.t.Fatal(err)
	}
}

func (x *seat) stop() {
	if x.member != nil {
		_ = x.host.Stop(context.Background()) // without waiting for another member to take over
		_ = x.leave()
		x.member = nil
	}
}

// found starts servers as one cluster.
func (s *shared) found(seats ...*seat) {
	for _, x := range seats {
		s.start(x, listOf(seats...))
	}
	put(s.t, s.root(seats[0]), "secret")
}

func listOf(seats ...*seat) string {
	var list []string
	for _, x := range seats {
		list = append(list, x.name+"="+x.peer)
	}
	return "--initial-cluster=" + strings.Join(list, ",")
}

// root connects to a server as that user.
func (s *shared) root(x *seat) *grpc.ClientConn {
	return grpcClient(s.t, x.client, s.ca.Config(s.ca.Issue("root", testpki.Client)), "h2")
}

// limit adds users without a role, enables users, and waits until some servers know of that.
func (s *shared) limit(names []string, seats ...*seat) {
	s.t.Helper()
	conn := s.root(seats[0])
	for _, name := range names {
		eventually(s.t, func(ctx context.Context) error {
			_, added := pb.NewAuthClient(conn).UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: "x"})
			if _, err := pb.NewAuthClient(conn).UserGet(ctx, &pb.AuthUserGetRequest{Name: name}); err != nil {
				return errors.Join(added, err)
			}
			return nil
		})
	}
	enableUsers(s.t, conn)
	s.serve(seats...)
}

// serve waits until each server takes a write, and so has applied all earlier ones.
func (s *shared) serve(seats ...*seat) {
	s.t.Helper()
	for _, x := range seats {
		put(s.t, s.root(x), x.name)
	}
}

// add adds a learner as etcdctl does, and returns its id.
func (s *shared) add(at, x *seat) (id uint64) {
	s.t.Helper()
	members := pb.NewClusterClient(s.root(at))
	eventually(s.t, func(ctx context.Context) error {
		_, added := members.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{x.peer}, IsLearner: true})
		for _, m := range at.host.Status().Config.Members {
			if id = uint64(m.ID); m.PeerAddr == x.peer {
				return nil
			}
		}
		return fmt.Errorf("%s is not added: %w", x.name, added)
	})
	return id
}

// follows waits until a server has applied what another one has committed now.
func (s *shared) follows(x, other *seat) {
	s.t.Helper()
	commit := other.host.Status().Commit
	eventually(s.t, func(context.Context) error {
		if status := x.host.Status(); status.Applied < commit || status.Leader == 0 {
			return fmt.Errorf("%s has applied %d of %d:\n%s", x.name, status.Applied, commit, x.log.String())
		}
		return nil
	})
}

func (s *shared) keys(p testpki.Pair) *secure.Keys {
	keys, err := secure.OpenFiles(secure.Files{Cert: p.Cert, Key: p.Key, Authorities: s.ca.File, Use: secure.ForPeers}, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return keys
}

// request sends one to the peer port of a server, and returns the status of the answer.
func (s *shared) request(p testpki.Pair, to *seat, method, path, body string) int {
	s.t.Helper()
	ctx := api.WithPeerDialer(s.t.Context(), func(ctx context.Context, address string) (net.Conn, error) {
		return transport.DialRequests(ctx, s.keys(p), raft.ClusterID{}, 0, address)
	})
	r, err := api.NewRequest(ctx, method, api.AtPeerPort(to.peer), path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	res, err := api.MemberTransport(nil).RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, res.Body)
	return res.StatusCode
}

// pose runs a transport with a certificate, under the id of a member and at an address. It returns
// what happens between it and a server: "up", "down", "message", or why the server refuses it.
func (s *shared) pose(p testpki.Pair, as raft.NodeID, at string, to *seat) <-chan string {
	events := make(chan string, 1000)
	note := func(text string) {
		select {
		case events <- text:
		default:
		}
	}
	l, err := net.Listen("tcp", strings.TrimPrefix(at, "https://"))
	if err != nil {
		s.t.Fatal(err)
	}
	tr, err := transport.New(transport.Config{
		Cluster: to.host.Status().Cluster, Self: as, Boot: 1, Listener: l, Advertise: at, Keys: s.keys(p), Peers: map[raft.NodeID]string{to.self: to.peer},
		Receive: func([]raft.Message) { note("message") }, PeerUp: func(raft.NodeID, raft.Boot) { note("up") }, PeerDown: func(raft.NodeID, raft.Boot) { note("down") },
		Refused: func(_ raft.NodeID, _ transport.Refusal, sentence string) { note(sentence) },
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { tr.Close() })
	return events
}

const notAMember = "is not that of a member"

// Goal: a user without a role cannot join, ask or change anything at the peer port, while root can,
// and so can that user once a member was added for it. Method: try each with the certificate of app.
func TestPeerPort_JoinNeedsAnAdditionOrRoot(t *testing.T) {
	t.Parallel()
	s := newShared(t)
	n1, app, byRoot := s.seat("n1", "n1"), s.seat("x", "app"), s.seat("n3", "root")
	s.found(n1)
	s.limit([]string{"app"}, n1)
	if w := n1.guard.Warnings(); len(w) > 0 {
		t.Errorf("the server warns: %v", w)
	}
	if err := s.try(app, "--learner", "--join="+n1.peer); !strings.Contains(fmt.Sprint(err), notAMember) || len(n1.host.Status().Config.Members) != 1 {
		t.Fatalf("the user joins: %v", err)
	}
	n1.says(t, 0, "who=app")
	learner := `{"changes":[{"kind":"add-learner","name":"y","peer":"https://127.0.0.1:1"}],"forwarded":true}`
	refused := func(when string, more ...[3]string) {
		t.Helper()
		for _, q := range append(more, [3]string{"POST", api.ChangePath, learner}, [3]string{"POST", api.TransferPath, "{}"}, [3]string{"GET", api.LookPath}) {
			if code := s.request(app.cert, n1, q[0], q[1], q[2]); code != http.StatusForbidden {
				t.Errorf("%s, %v has the status %d", when, q, code)
			}
		}
	}
	refused("before the addition", [3]string{"GET", "/veche/v1/status"})
	id := s.add(n1, app)
	update := func(id uint64, more string) [3]string {
		return [3]string{"POST", api.ChangePath, fmt.Sprintf(`{"changes":[{"kind":"update","id":"%x","name":"x"%s}]}`, id, more)}
	}
	refused("after the addition", update(uint64(n1.self), ""), update(id, `,"peer":"https://127.0.0.1:1"`))

	s.start(app, listOf(n1, app), "--initial-cluster-state=existing")
	s.start(byRoot, "--learner", "--join="+n1.peer)
	s.follows(app, n1)
	s.follows(byRoot, n1)
	n1.says(t, 0, `the user \"app\" passes for that of a member`)
	n1.stop()
	s.start(n1)
	s.serve(n1)
	s.follows(app, n1)

	eventually(t, func(ctx context.Context) error {
		_, err := pb.NewClusterClient(s.root(n1)).MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
		if slices.ContainsFunc(n1.host.Status().Config.Members, func(m raft.Member) bool { return uint64(m.ID) == id }) {
			return fmt.Errorf("it is not removed: %w", err)
		}
		return nil
	})
	<-app.host.Done() // it learns of that
	refused("after the removal")
}

// Goal: an addition lets a server join through a client address too, and without one the server is
// refused and learns the remedy. Method: join with a certificate that names no user, before and after.
func TestPeerPort_AdditionAuthorizesAJoinAtTheClientPort(t *testing.T) {
	t.Parallel()
	s := newShared(t)
	n1, n2 := s.seat("n1", "n1"), s.seat("n2", "n2")
	s.found(n1)
	s.limit(nil, n1)
	if err := s.try(n2, "--learner", "--join="+n1.client); !strings.Contains(fmt.Sprint(err), "member add") || len(n1.host.Status().Config.Members) != 1 {
		t.Errorf("without an addition: %v", err)
	}
	s.add(n1, n2)
	s.start(n2, "--learner", "--join="+n1.client)
	s.follows(n2, n1)
}

// Goal: a user gets no message by claiming to be a member, neither from elsewhere nor at the address
// of that member, also after a restart of the server that it asks. Method: stop a member whose
// certificate is known only by its address, and run a transport under its id.
func TestPeerPort_NoUserInAMembersPlace(t *testing.T) {
	t.Parallel()
	s := newShared(t)
	n1, n2, n3 := s.seat("n1", "one.example"), s.seat("n2", "two.example"), s.seat("n3", "three.example")
	s.found(n1, n2, n3)
	s.limit([]string{"app", "two.example"}, n1, n2, n3)
	eventually(t, func(context.Context) error {
		if b, err := os.ReadFile(filepath.Join(n1.dir, datadir.PeersName)); !strings.Contains(string(b), "three.example") {
			return fmt.Errorf("the record is %s: %w", b, err)
		}
		return nil
	})
	id := n3.self
	n3.stop()
	n1.stop()
	s.start(n1)
	s.serve(n1, n2)
	app := s.ca.Issue("app", testpki.Both, "127.0.0.1")
	elsewhere, inPlace := s.pose(app, id, "https://"+freeAddresses(t, 1)[0], n1), s.pose(app, id, n3.peer, n1)
	var events []string
	eventually(t, func(context.Context) error {
		for len(inPlace) > 0 {
			events = append(events, <-inPlace)
		}
		if !slices.Contains(events, "up") && !strings.Contains(n1.log.String(), "the other side is not admitted") {
			return errors.New("the server has not dialed the address")
		}
		return nil
	})
	for _, event := range append(events, <-elsewhere, <-inPlace) {
		if !strings.Contains(event, notAMember) {
			t.Fatalf("the user has got as far as: %s", event)
		}
	}
	s.serve(n1, n2)
}

// Goal: a user does not get the seat of a member that is absent since a restore, and that member still does. Method:
// restore three members, start two, and run a transport with the user's certificate in the place of the third.
func TestPeerPort_NoUserInARestoredSeat(t *testing.T) {
	t.Parallel()
	s := newShared(t)
	n1, n2, n3 := s.seat("n1", "one.example"), s.seat("n2", "two.example"), s.seat("n3", "three.example")
	s.found(n1, n2, n3)
	s.limit([]string{"app"}, n1, n2, n3)
	s.restore(n1, n2, n3)
	started := make(chan error)
	go func() { started <- s.try(n1) }() // which waits for a majority
	if err := errors.Join(s.try(n2), <-started); err != nil {
		t.Fatal(err)
	}
	s.serve(n1, n2)
	members := n1.host.Status().Config.Members
	id := members[slices.IndexFunc(members, func(m raft.Member) bool { return m.Name == "n3" })].ID
	t.Run("the user", func(t *testing.T) { // its transport ends with this
		user := &shared{t, s.ca}
		events := user.pose(s.ca.Issue("app", testpki.Both, "127.0.0.1"), id, n3.peer, n1)
		eventually(t, func(context.Context) error {
			for len(events) > 0 {
				if event := <-events; event == "up" || event == "message" {
					t.Fatalf("the user has got as far as: %s", event)
				}
			}
			if !strings.Contains(n1.log.String(), "the other side is not admitted") {
				return errors.New("the server has not dialed the address")
			}
			return nil
		})
	})
	s.start(n3)
	s.serve(n3)
}

// restore makes a backup, stops the servers, and restores it for each into a new directory.
func (s *shared) restore(seats ...*seat) {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "backup")
	eventually(s.t, func(ctx context.Context) error {
		var backup []byte
		stream, err := pb.NewMaintenanceClient(s.root(seats[0])).Snapshot(ctx, &pb.SnapshotRequest{})
		for piece := new(pb.SnapshotResponse); err == nil; piece, err = stream.Recv() {
			backup = append(backup, piece.Blob...)
		}
		if err != io.EOF {
			return err
		}
		return os.WriteFile(file, backup, 0o600)
	})
	for _, x := range seats {
		x.stop()
		x.dir = s.t.TempDir()
		if err := (&repair.Restoration{File: file, Dir: x.dir, Name: x.name, KeepMembers: true, Out: io.Discard}).Run(s.t.Context()); err != nil {
			s.t.Fatal(err)
		}
	}
}

// Goal: enabling users ends the connections of clients at the peer port. Method: connect before.
func TestPeerPort_EnablingUsersEndsConnections(t *testing.T) {
	t.Parallel()
	s := newShared(t)
	n1 := s.seat("n1", "n1")
	s.found(n1)
	events := s.pose(s.ca.Issue("app", testpki.Both, "127.0.0.1"), 77, "https://"+freeAddresses(t, 1)[0], n1)
	if first := <-events; first != "up" {
		t.Fatalf("without users: %s", first)
	}
	s.limit(nil, n1)
	for <-events != "down" {
	}
}

// Goal: a member that was away follows a leader that was added meanwhile, whose certificate it
// cannot know. Method: stop a learner, add a voter, hand leadership to it, and start the learner.
func TestPeerPort_LaggingMemberFindsANewLeader(t *testing.T) {
	t.Parallel()
	s := newShared(t)
	n1, away, n3 := s.seat("n1", "one.example"), s.seat("n2", ""), s.seat("n3", "three.example")
	s.found(n1)
	s.limit(nil, n1)
	s.add(n1, away)
	s.start(away, "--learner", "--join="+n1.peer)
	s.follows(away, n1)
	away.stop()
	id := s.add(n1, n3)
	s.start(n3, "--join="+n1.peer)
	eventually(t, func(ctx context.Context) error {
		_, promoted := pb.NewClusterClient(s.root(n1)).MemberPromote(ctx, &pb.MemberPromoteRequest{ID: id})
		if n3.host.Status().Role != raft.Leader {
			return errors.Join(errors.New("n3 does not lead"), promoted, n1.host.Transfer(ctx, n3.self))
		}
		return nil
	})
	s.serve(n3)
	s.start(away, "--learner", "--join="+n1.peer)
	s.follows(away, n3)
}

// Goal: a certificate that only the client port revokes gains nothing at the peer port, even without
// users. Method: ask with it, and with another one.
func TestPeerPort_RevokedForClients(t *testing.T) {
	t.Parallel()
	s := newShared(t)
	n1, revoked, list := s.seat("n1", "n1"), s.ca.Issue("app", testpki.Client), filepath.Join(t.TempDir(), "crl")
	if err := os.WriteFile(list, s.ca.Revoke(revoked), 0o600); err != nil {
		t.Fatal(err)
	}
	s.start(n1, "--client-crl-file="+list)
	for want, p := range map[int]testpki.Pair{http.StatusForbidden: revoked, http.StatusOK: s.ca.Issue("app", testpki.Client)} {
		if code := s.request(p, n1, "GET", api.LookPath, ""); code != want {
			t.Errorf("the status is %d, want %d", code, want)
		}
	}
}

// Goal: a server with users warns at its start exactly if its settings leave the peer port open.
// Method: enable users, and restart the server with each kind of settings.
func TestPeerPort_WarnsOfOpenSettings(t *testing.T) {
	t.Parallel()
	s, other := newShared(t), testpki.New(t, testpki.Cfssl)
	n1, dialing := s.seat("n1", "n1"), s.ca.Issue("dialing", testpki.Client)
	s.found(n1)
	s.limit([]string{"app"}, n1)
	twoNames := []string{"--peer-client-cert-file=" + dialing.Cert, "--peer-client-key-file=" + dialing.Key}
	unverified := flags("--peer-trusted-ca-file= --peer-client-cert-auth=false")
	for _, x := range []struct {
		flags []string
		want  string
	}{
		{nil, ""},
		{other.Flags("peer-", other.Issue("app", testpki.Both, "127.0.0.1")), ""},
		{append(flags("--peer-cert-allowed-cn=n1,dialing"), twoNames...), ""},
		{slices.Concat(unverified, flags("--cert-file= --key-file= --trusted-ca-file= --client-cert-auth=false --peer-cert-file= --peer-key-file="),
			[]string{"--tls=" + securetest.New(t).Dir(secure.Member, "n1")}), ""},
		{twoNames, "members cannot be told from clients"},
		{flags("--peer-cert-allowed-cn=n1,app"), "passes for that of a member"},
		{unverified, "asks for no certificate"},
		{flags("--listen-peer=%s,http://%s --advertise-peer=%[1]s", n1.peer, freeAddresses(t, 1)[0]), "an address without TLS"},
	} {
		n1.stop()
		s.start(n1, x.flags...)
		if got := strings.Join(n1.newNode().Warnings(), "\n"); (got == "") != (x.want == "") || !strings.Contains(got, x.want) {
			t.Errorf("with %v it warns %q, want %q", x.flags, got, x.want)
		}
		n1.says(t, 0, x.want)
	}
}
