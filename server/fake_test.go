package server

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"veche/host"
	"veche/internal/service/api"
	"veche/raft"
	"veche/secure"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeNode is a member that commits by itself. It has a real state machine, and the
// status and errors that a test sets.
type fakeNode struct {
	mu      sync.Mutex // guards all below
	machine *Machine
	stuck   sync.Mutex // held while the machine is busy; locked before mu
	index   raft.Index
	last    []byte // command that was applied
	status  Status
	fail    error             // returned by Propose and Read
	held    chan struct{}     // if not nil, Propose and Read wait for it, or for ctx
	asked   chan struct{}     // if not nil, receives a value for every Propose and Read
	panics  bool              // View panics
	seen    []context.Context // of Propose and Read
	refuse  []error           // errors of the next calls of Change
	changed [][]raft.Change
	level   raft.Level    // of the oldest member; 0 if all are new
	frozen  bool          // Change leaves the status as it is and halts the member
	moved   []raft.NodeID // the targets of Transfer
}

var testCluster = raft.ClusterID{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}

const testMember = raft.NodeID(0xa1)

func newFakeNode() *fakeNode {
	n := &fakeNode{machine: NewMachine()}
	n.status.Status = host.Status{Status: raft.Status{
		Group: 1, Self: testMember, Role: raft.Leader, Standing: raft.Admitted, Cluster: testCluster, Term: 7,
		Leader: testMember, Confirmed: true, Commit: 11, LastIndex: 12, Persisted: 12,
		Config: raft.Configuration{
			Members: []raft.Member{
				{ID: testMember, Name: "n1", PeerAddr: "127.0.0.1:7001", ClientAddr: "127.0.0.1:2379"},
				{ID: 0xa2, Name: "n2", PeerAddr: "127.0.0.1:7002", ClientAddr: "127.0.0.1:2479"},
				{ID: 0xa3, Name: "n3", PeerAddr: "127.0.0.1:7003"},
			},
			Voters: []raft.NodeID{testMember, 0xa2}, Learners: []raft.NodeID{0xa3},
		},
		Peers: []raft.PeerStatus{
			{ID: 0xa2, Match: 10, Next: 13, LastContact: 40 * raft.Time(raft.Millisecond)},
			{ID: 0xa3, Next: 1, Probing: true},
		},
	}, At: 50 * raft.Time(raft.Millisecond), Applied: 10}
	n.status.Now = 55 * raft.Time(raft.Millisecond)
	return n
}

func (n *fakeNode) wait(ctx context.Context) error {
	n.mu.Lock()
	held, asked, fail := n.held, n.asked, n.fail
	n.seen = append(n.seen, ctx)
	n.mu.Unlock()
	if asked != nil {
		asked <- struct{}{}
	}
	if held == nil {
		return fail
	}
	select {
	case <-held:
		return fail
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (n *fakeNode) Propose(ctx context.Context, command []byte) (host.Result, error) {
	if err := n.wait(ctx); err != nil {
		return host.Result{}, err
	}
	n.stuck.Lock()
	defer n.stuck.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.level != 0 && n.machine.CommandLevel(command) > n.level {
		return host.Result{}, host.ErrLevel
	}
	n.index++
	n.last = command
	return host.Result{Value: n.machine.Apply(host.Entry{Index: n.index, Term: n.status.Term, Data: command, Asked: true}), Index: n.index, Term: n.status.Term}, nil
}

func (n *fakeNode) Read(ctx context.Context, f func(host.StateMachine)) error {
	if err := n.wait(ctx); err != nil {
		return err
	}
	n.View(f)
	return nil
}

func (n *fakeNode) View(f func(host.StateMachine)) {
	n.stuck.Lock()
	defer n.stuck.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.panics {
		panic("planted")
	}
	f(n.machine)
}

func (n *fakeNode) Backup(ctx context.Context) (*host.Capture, error) {
	if err := n.wait(ctx); err != nil {
		return nil, err
	}
	return &host.Capture{Base: raft.Base{Index: 1, Term: 1}, Write: func(io.Writer) error { return nil }}, nil
}

// Change makes changes at once, like the leader of a cluster of one.
func (n *fakeNode) Change(_ context.Context, changes []raft.Change) (raft.Index, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changed = append(n.changed, changes)
	if len(n.refuse) > 0 {
		err := n.refuse[0]
		n.refuse = n.refuse[1:]
		if err != nil {
			return 0, err
		}
	}
	c := n.status.Config.Clone()
	without := func(ids []raft.NodeID, id raft.NodeID) []raft.NodeID {
		return slices.DeleteFunc(ids, func(v raft.NodeID) bool { return v == id })
	}
	for _, ch := range changes {
		id := ch.Member.ID
		at := slices.IndexFunc(c.Members, func(m raft.Member) bool { return m.ID == id })
		switch ch.Kind {
		case raft.ChangeAddLearner:
			c.Members, c.Learners = append(c.Members, ch.Member), append(c.Learners, id)
		case raft.ChangeAddVoter:
			c.Members, c.Voters = append(c.Members, ch.Member), append(c.Voters, id)
		case raft.ChangePromote:
			c.Learners, c.Voters = without(c.Learners, id), append(c.Voters, id)
		case raft.ChangeRemove:
			c.Members = slices.Delete(c.Members, at, at+1)
			c.Learners, c.Voters, c.Removed = without(c.Learners, id), without(c.Voters, id), append(c.Removed, id)
		case raft.ChangeUpdate:
			if ch.Member.PeerAddr != "" {
				c.Members[at].PeerAddr = ch.Member.PeerAddr
			}
			c.Members[at].Priority = ch.Member.Priority
		}
	}
	slices.SortFunc(c.Members, func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	n.status.LastIndex++
	if n.frozen {
		n.status.Err = host.ErrRemoved
		return n.status.LastIndex, nil
	}
	n.status.Config, n.status.ConfigIndex, n.status.Commit = c, n.status.LastIndex, n.status.LastIndex
	return n.status.LastIndex, nil
}

// Transfer transfers leadership at once.
func (n *fakeNode) Transfer(ctx context.Context, to raft.NodeID) error {
	if err := n.wait(ctx); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.moved = append(n.moved, to)
	if to == 0 {
		to = 0xa2
	}
	n.status.Role, n.status.Leader, n.status.Term = raft.Follower, to, n.status.Term+1
	return nil
}

func (n *fakeNode) Status() Status {
	n.mu.Lock()
	defer n.mu.Unlock()
	st := n.status // a host never changes a status that it has returned
	st.Config, st.Peers = st.Config.Clone(), slices.Clone(st.Peers)
	return st
}

func (n *fakeNode) Brief() host.Brief {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.status.Brief()
}

func (n *fakeNode) change(f func(*fakeNode)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n)
}

// leaderless is a change after which there is no leader.
func leaderless(n *fakeNode) {
	n.status.Leader, n.status.Role, n.status.Confirmed = 0, raft.Follower, false
}

// rig is a server on loopback, with a client of each kind.
type rig struct {
	t    testing.TB
	s    *Server
	node *fakeNode
	conn *grpc.ClientConn
	kv   pb.KVClient
	http *http.Client
	log  *syncBuffer
}

// syncBuffer is a buffer that is safe for concurrent use.
type syncBuffer struct {
	mu sync.Mutex // guards: b
	b  bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func listenLocal(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// newRig starts a server, with a configuration that adjust may change.
func newRig(t testing.TB, adjust func(*Config)) *rig {
	t.Helper()
	r := &rig{t: t, node: newFakeNode(), log: &syncBuffer{}}
	cfg := Config{
		Node: r.node, Self: testMember, Name: "n1",
		Client: listenLocal(t), HTTP: listenLocal(t), Version: "0.1.0-test",
		ElectionMin: raft.DefaultElectionMin, ElectionMax: raft.DefaultElectionMax, Heartbeat: raft.DefaultHeartbeat,
		Log: slog.New(slog.NewTextHandler(r.log, nil)),
	}
	if adjust != nil {
		adjust(&cfg)
	}
	var err error
	if r.s, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- r.s.Serve() }()
	r.conn, r.http = r.clients(cfg.Keys)
	r.kv = pb.NewKVClient(r.conn)
	t.Cleanup(func() {
		r.http.CloseIdleConnections()
		_ = r.conn.Close()
		r.s.Stop(context.Background())
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return r
}

// clients returns clients with some keys, or without TLS if they are nil.
func (r *rig) clients(keys *secure.Keys) (*grpc.ClientConn, *http.Client) {
	r.t.Helper()
	dial := keys.Dialer((&net.Dialer{}).DialContext, "h2")
	conn, err := grpc.NewClient("passthrough:///"+r.s.cfg.Client.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) }))
	if err != nil {
		r.t.Fatal(err)
	}
	return conn, &http.Client{Transport: api.MemberTransport(keys)}
}

// context returns a context with a deadline that is long enough for a busy machine.
// Tests of a timeout set their own.
func (r *rig) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	r.t.Cleanup(cancel)
	return ctx
}

func (r *rig) clientURL(path string) string  { return "http://" + r.s.cfg.Client.Addr().String() + path }
func (r *rig) monitorURL(path string) string { return "http://" + r.s.cfg.HTTP.Addr().String() + path }

// ask sends an HTTP request and returns the answer and its body.
func (r *rig) ask(method, url, body string, headers ...string) (*http.Response, string) {
	r.t.Helper()
	req, err := http.NewRequestWithContext(r.context(), method, url, strings.NewReader(body))
	if err != nil {
		r.t.Fatal(err)
	}
	for i := 0; i+1 < len(headers); i += 2 {
		if headers[i] == "Host" {
			req.Host = headers[i+1]
		} else {
			req.Header.Set(headers[i], headers[i+1])
		}
	}
	res, err := r.http.Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return res, string(b)
}

func (r *rig) put(key, value string) int64 {
	r.t.Helper()
	res, err := r.kv.Put(r.context(), &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	if err != nil {
		r.t.Fatal(err)
	}
	return res.Header.Revision
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v in %q", err, text)
	}
	return v
}

func mustJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
