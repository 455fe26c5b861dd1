package daemon_test

import (
	"context"
	"encoding/hex"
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
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/datadir"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
	"veche/raft"
	"veche/transport"
)

// A shared cluster has one authority for its clients and its members. The test is the user root.
type shared struct {
	*testbed.Cluster
	ca    *testpki.Authority
	hosts []string // of all machines; a certificate has them all, so that they tell no member from another
	certs map[*testbed.Member]testpki.Pair
}

// withShared runs a test with the machines n1, n2 and so on, whose certificates have some common names.
func withShared(t *testing.T, commonNames []string, test func(*shared)) {
	testbed.Options{Flags: []string{"--bcrypt-cost=4", "--listen-http="}}.Virtual(t, 0, func(c *testbed.Cluster) {
		s := &shared{Cluster: c, ca: testpki.New(c.T, testpki.Cfssl), certs: map[*testbed.Member]testpki.Pair{}}
		for k := range commonNames {
			s.hosts = append(s.hosts, c.Add(fmt.Sprint("n", k+1)).IP.String())
		}
		for k, m := range c.Members {
			s.certs[m] = s.ca.Issue(commonNames[k], testpki.Both, s.hosts...)
			m.Flags = slices.Concat(s.ca.Flags("", s.certs[m]), s.ca.Flags("peer-", s.certs[m]), []string{"--listen-client=https://" + m.ClientAddr(), "--listen-peer=" + peer(m)})
		}
		c.Keys = s.keys(s.ca.Issue("root", testpki.Client), secure.ForCommand)
		test(s)
	})
}

func peer(m *testbed.Member) string { return "https://" + m.PeerAddr() }

// limit adds users without a role, enables users, and waits until some servers know of that.
func (s *shared) limit(names []string, servers ...*testbed.Member) {
	s.Helper()
	s.serve(servers[0])
	users, must := pb.NewAuthClient(servers[0].Conn()), func(_ any, err error) { testenv.Check(s, err) }
	for _, name := range names {
		must(users.UserAdd(s.Context(), &pb.AuthUserAddRequest{Name: name, Password: "x"}))
	}
	must(users.UserAdd(s.Context(), &pb.AuthUserAddRequest{Name: "root", Options: &authpb.UserAddOptions{NoPassword: true}}))
	must(users.UserGrantRole(s.Context(), &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}))
	must(users.AuthEnable(s.Context(), &pb.AuthEnableRequest{}))
	s.serve(servers...)
}

// serve waits until each server takes a write, and so has applied all earlier ones.
func (s *shared) serve(servers ...*testbed.Member) {
	s.Helper()
	for _, m := range servers {
		m.Put(m.Name, "", 0)
	}
}

// add adds a learner as etcdctl does, and returns its id.
func (s *shared) add(at, m *testbed.Member) (id uint64) {
	s.Helper()
	s.Await(func(ctx context.Context) error {
		r, err := pb.NewClusterClient(at.Conn()).MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{peer(m)}, IsLearner: true})
		id = r.GetMember().GetID()
		return err
	})
	return id
}

// follows waits until a server has applied what another one has committed now.
func (s *shared) follows(m, other *testbed.Member) {
	s.Helper()
	commit := other.Status().Commit
	s.Await(func(context.Context) error {
		if status := m.Status(); status.Applied < commit || status.Leader.ID == 0 {
			return fmt.Errorf("%s has applied %d of %d", m, status.Applied, commit)
		}
		return nil
	})
}

func (s *shared) keys(p testpki.Pair, use secure.Use) *secure.Keys {
	keys, err := secure.OpenFiles(secure.Files{Cert: p.Cert, Key: p.Key, Authorities: s.ca.File, Use: use}, nil)
	testenv.Check(s, err)
	return keys
}

// request sends one to the peer port of a server from its own machine, and returns the status of the answer.
func (s *shared) request(p testpki.Pair, to *testbed.Member, method, path, body string) int {
	s.Helper()
	ctx := api.WithPeerDialer(network.WithDial(s.Context(), to.Sockets().Dialer(0)), func(ctx context.Context, address string) (net.Conn, error) {
		return transport.DialRequests(ctx, s.keys(p, secure.ForPeers), raft.ClusterID{}, 0, address)
	})
	r, err := api.NewRequest(ctx, method, api.AtPeerPort(peer(to)), path, strings.NewReader(body))
	testenv.Check(s, err)
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	res, err := api.MemberTransport(nil).RoundTrip(r)
	testenv.Check(s, err)
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, res.Body)
	return res.StatusCode
}

// pose runs a transport with the certificate of the user app, under the id of a member and at the address of a machine.
// Its result ends it after five more seconds, and returns what has happened between it and a server: "up", "down",
// "message", or why the server has refused it.
func (s *shared) pose(as api.ID, at, to *testbed.Member) (end func() []string) {
	events := make(chan string, 1000)
	note := func(text string) {
		select {
		case events <- text:
		default:
		}
	}
	sockets, server := at.Sockets(), to.Status()
	l, err := sockets.Listen(at.PeerAddr())
	testenv.Check(s, err)
	cluster, err := hex.DecodeString(server.Cluster)
	testenv.Check(s, err)
	tr, err := transport.New(transport.Config{
		Cluster: raft.ClusterID(cluster), Self: raft.NodeID(as), Boot: 1, Listener: network.Port{Listener: l, Network: sockets}, Advertise: peer(at),
		Keys: s.keys(s.ca.Issue("app", testpki.Both, s.hosts...), secure.ForPeers), Peers: map[raft.NodeID]string{raft.NodeID(server.ID): peer(to)},
		Receive: func([]raft.Message) { note("message") }, PeerUp: func(raft.NodeID, raft.Boot) { note("up") }, PeerDown: func(raft.NodeID, raft.Boot) { note("down") },
		Refused: func(_ raft.NodeID, _ transport.Refusal, sentence string) { note(sentence) },
	})
	testenv.Check(s, err)
	s.Cleanup(func() { tr.Close() })
	return func() (all []string) {
		defer tr.Close()
		for s.Pass(5 * time.Second); len(events) > 0; {
			all = append(all, <-events)
		}
		return all
	}
}

const notAMember = "is not that of a member"

// Goal: a user without a role cannot join, ask or change anything at the peer port, while root can,
// and so can that user once a member was added for it. Method: try each with the certificate of app.
func TestPeerPort_JoinNeedsAnAdditionOrRoot(t *testing.T) {
	withShared(t, []string{"n1", "app", "root"}, func(s *shared) {
		n1, app, byRoot := s.Members[0], s.Members[1], s.Members[2]
		s.Found(n1)
		s.limit([]string{"app"}, n1)
		if w := n1.Status().Warnings; len(w) > 0 {
			s.Errorf("the server warns: %v", w)
		}
		app.Serve("--learner", "--join="+peer(n1))
		if app.MustExit(notAMember); len(n1.Status().Members) != 1 {
			s.Fatal("the user has joined")
		}
		n1.MustLog("who=app")
		learner := `{"changes":[{"kind":"add-learner","name":"y","peer":"https://127.0.0.1:1"}],"forwarded":true}`
		refused := func(when string, more ...[3]string) {
			s.Helper()
			for _, q := range append(more, [3]string{"POST", api.ChangePath, learner}, [3]string{"POST", api.TransferPath, "{}"}, [3]string{"GET", api.LookPath}) {
				if code := s.request(s.certs[app], n1, q[0], q[1], q[2]); code != http.StatusForbidden {
					s.Errorf("%s, %v has the status %d", when, q, code)
				}
			}
		}
		refused("before the addition", [3]string{"GET", "/veche/v1/status"})
		id := s.add(n1, app)
		update := func(id uint64, more string) [3]string {
			return [3]string{"POST", api.ChangePath, fmt.Sprintf(`{"changes":[{"kind":"update","id":"%x","name":"n2"%s}]}`, id, more)}
		}
		refused("after the addition", update(uint64(n1.Status().ID), ""), update(id, `,"peer":"https://127.0.0.1:1"`))

		app.Serve("--initial-cluster=n1="+peer(n1)+",n2="+peer(app), "--initial-cluster-state=existing")
		app.MustLog("msg=serving")
		byRoot.Serve("--learner", "--join="+peer(n1))
		s.follows(app, n1)
		s.follows(byRoot, n1)
		n1.MustLog(`the user \"app\" passes for that of a member`)
		n1.Stop()
		n1.Serve()
		s.serve(n1)
		s.follows(app, n1)

		s.Await(func(ctx context.Context) error {
			_, err := pb.NewClusterClient(n1.Conn()).MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
			return err
		})
		app.MustExit("removed")
		refused("after the removal")
	})
}

// Goal: an addition lets a server join through a client address too, and without one the server is
// refused and learns the remedy. Method: join with a certificate that names no user, before and after.
func TestPeerPort_AdditionAuthorizesAJoinAtTheClientPort(t *testing.T) {
	withShared(t, []string{"n1", "n2"}, func(s *shared) {
		n1, n2 := s.Members[0], s.Members[1]
		s.Found(n1)
		s.limit(nil, n1)
		n2.Serve("--learner", "--join=https://"+n1.ClientAddr())
		if n2.MustExit("member add"); len(n1.Status().Members) != 1 {
			s.Error("it has joined without an addition")
		}
		s.add(n1, n2)
		n2.Start()
		s.follows(n2, n1)
	})
}

// Goal: a user gets no message by claiming to be a member, neither from elsewhere nor at the address
// of that member, also after a restart of the server that it asks. Method: stop a member whose
// certificate is known only by its address, and run a transport under its id.
func TestPeerPort_NoUserInAMembersPlace(t *testing.T) {
	withShared(t, []string{"one.example", "two.example", "three.example", "app"}, func(s *shared) {
		n1, n2, n3, elsewhere := s.Members[0], s.Members[1], s.Members[2], s.Members[3]
		s.Found(n1, n2, n3)
		s.limit([]string{"app", "two.example"}, n1, n2, n3)
		s.Await(func(context.Context) error {
			if b, err := os.ReadFile(filepath.Join(n1.Dir(), datadir.PeersName)); !strings.Contains(string(b), "three.example") {
				return fmt.Errorf("the record is %s: %w", b, err)
			}
			return nil
		})
		id := n3.Status().ID
		n3.Stop()
		n1.Stop()
		n1.Serve()
		s.serve(n1, n2)
		poses := []func() []string{s.pose(id, elsewhere, n1), s.pose(id, n3, n1)}
		n1.MustLog("the other side is not admitted") // it has dialed the address
		s.serve(n1, n2)
		for _, end := range poses {
			if events := end(); len(events) == 0 || slices.ContainsFunc(events, func(e string) bool { return !strings.Contains(e, notAMember) }) {
				s.Fatalf("the user has got as far as: %q", events)
			}
		}
	})
}

// Goal: a user does not get the seat of a member that is absent since a restore, and that member still does. Method:
// restore three members, start two, and run a transport with the user's certificate in the place of the third.
func TestPeerPort_NoUserInARestoredSeat(t *testing.T) {
	withShared(t, []string{"one.example", "two.example", "three.example"}, func(s *shared) {
		n1, n2, n3 := s.Members[0], s.Members[1], s.Members[2]
		s.Found(n1, n2, n3)
		s.limit([]string{"app"}, n1, n2, n3)
		backup := n1.Backup()
		for _, m := range s.Members {
			m.Kill()
			m.Wipe()
			m.Restore(backup)
		}
		n1.Serve()
		n2.Serve()
		s.serve(n1, n2)
		members := n1.Status().Members
		end := s.pose(members[slices.IndexFunc(members, func(m api.MemberReport) bool { return m.Name == "n3" })].ID, n3, n1)
		n1.MustLog("the other side is not admitted") // it has dialed the address
		if events := end(); slices.Contains(events, "up") || slices.Contains(events, "message") {
			s.Fatalf("the user has got as far as: %q", events)
		}
		n3.Serve()
		s.serve(n3)
	})
}

// Goal: enabling users ends the connections of clients at the peer port. Method: connect before.
func TestPeerPort_EnablingUsersEndsConnections(t *testing.T) {
	withShared(t, []string{"n1", "app"}, func(s *shared) {
		n1 := s.Members[0]
		s.Found(n1)
		end := s.pose(77, s.Members[1], n1)
		s.Pass(time.Second)
		s.limit(nil, n1)
		if events := end(); !slices.Contains(events, "down") || events[0] != "up" {
			s.Fatalf("the client has seen %q", events)
		}
	})
}

// Goal: a member that was away follows a leader that was added meanwhile, whose certificate it
// cannot know. Method: stop a learner, add a voter, hand leadership to it, and start the learner.
func TestPeerPort_LaggingMemberFindsANewLeader(t *testing.T) {
	withShared(t, []string{"one.example", "", "three.example"}, func(s *shared) {
		n1, away, n3 := s.Members[0], s.Members[1], s.Members[2]
		s.Found(n1)
		s.limit(nil, n1)
		s.add(n1, away)
		away.Serve("--learner", "--join="+peer(n1))
		s.follows(away, n1)
		away.Stop()
		id := s.add(n1, n3)
		n3.Serve("--join=" + peer(n1))
		s.Await(func(ctx context.Context) error {
			_, promoted := pb.NewClusterClient(n1.Conn()).MemberPromote(ctx, &pb.MemberPromoteRequest{ID: id})
			_, moved := pb.NewMaintenanceClient(n1.Conn()).MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: id})
			if s.Leader() != n3 {
				return errors.Join(errors.New("n3 does not lead"), promoted, moved)
			}
			return nil
		})
		s.serve(n3)
		away.Start()
		s.follows(away, n3)
	})
}

// Goal: a certificate that only the client port revokes gains nothing at the peer port, even without
// users. Method: ask with it, and with another one.
func TestPeerPort_RevokedForClients(t *testing.T) {
	withShared(t, []string{"n1"}, func(s *shared) {
		n1, revoked, list := s.Members[0], s.ca.Issue("app", testpki.Client), filepath.Join(s.TempDir(), "crl")
		testenv.Check(s, os.WriteFile(list, s.ca.Revoke(revoked), 0o600))
		n1.Found("--client-crl-file=" + list)
		s.Settle(n1)
		for want, p := range map[int]testpki.Pair{http.StatusForbidden: revoked, http.StatusOK: s.ca.Issue("app", testpki.Client)} {
			if code := s.request(p, n1, "GET", api.LookPath, ""); code != want {
				s.Errorf("the status is %d, want %d", code, want)
			}
		}
	})
}

// Goal: a server with users warns at its start exactly if its settings leave the peer port open.
// Method: enable users, and restart the server with each kind of settings.
func TestPeerPort_WarnsOfOpenSettings(t *testing.T) {
	withShared(t, []string{"n1"}, func(s *shared) {
		n1, dialing := s.Members[0], s.ca.Issue("dialing", testpki.Client)
		other, own, root := testpki.New(s.T, testpki.Cfssl), securetest.New(s), s.Keys
		operator, err := secure.Open(own.Dir(secure.Operator, "root"), nil)
		testenv.Check(s, err)
		s.Found(n1)
		s.limit([]string{"app"}, n1)
		twoNames := []string{"--peer-client-cert-file=" + dialing.Cert, "--peer-client-key-file=" + dialing.Key}
		unverified := []string{"--peer-trusted-ca-file=", "--peer-client-cert-auth=false"}
		for _, x := range []struct {
			flags []string
			asker *secure.Keys
			want  string
		}{
			{nil, root, ""},
			{other.Flags("peer-", other.Issue("app", testpki.Both, s.hosts...)), root, ""},
			{append([]string{"--peer-cert-allowed-cn=n1,dialing"}, twoNames...), root, ""},
			{slices.Concat(unverified, strings.Fields("--cert-file= --key-file= --trusted-ca-file= --client-cert-auth=false --peer-cert-file= --peer-key-file="),
				[]string{"--tls=" + own.Dir(secure.Member, "n1")}), operator, ""},
			{twoNames, root, "members cannot be told from clients"},
			{[]string{"--peer-cert-allowed-cn=n1,app"}, root, "passes for that of a member"},
			{unverified, root, "asks for no certificate"},
			{[]string{fmt.Sprintf("--listen-peer=%s,http://%s:1", peer(n1), n1.IP), "--advertise-peer=" + peer(n1)}, root, "an address without TLS"},
		} {
			n1.Stop()
			n1.Serve(x.flags...)
			s.Keys = x.asker
			if got := strings.Join(n1.Status().Warnings, "\n"); (got == "") != (x.want == "") || !strings.Contains(got, x.want) {
				s.Errorf("with %v it warns %q, want %q", x.flags, got, x.want)
			}
			n1.MustLog(x.want)
		}
	})
}
