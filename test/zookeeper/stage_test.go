package zookeeper

import (
	"flag"
	"slices"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/dev/zktest"
	"veche/internal/state/zkwire"
)

const (
	hang = zktest.Hang
	// patient is a session timeout that a busy machine does not reach.
	patient = 40 * time.Second
)

// TestMain runs more tests at once than there are cores, since they mostly wait.
func TestMain(m *testing.M) {
	testenv.Isolate()
	testenv.Must(flag.Set("test.parallel", "8"))
	m.Run()
}

func must[T any](v T, err error) T { testenv.Must(err); return v }

// stage is a cluster whose members have the port.
type stage struct {
	*testing.T
	*cluster.Cluster
	ports []string // for ZooKeeper's clients, by member
}

// freeAddresses returns addresses that no other test takes.
func freeAddresses(t testing.TB, n int) (addresses []string) {
	held, claims, err := cluster.HoldPorts(n)
	testenv.Check(t, err)
	for i, l := range held {
		addresses = append(addresses, l.Addr().String())
		_ = l.Close()
		t.Cleanup(func() { _ = claims[i].Close() })
	}
	return addresses
}

// planStage returns a cluster that does not run yet.
func planStage(t *testing.T, opts cluster.Options) *stage {
	t.Helper()
	if opts.Nodes = max(opts.Nodes, 1); opts.Program == "" {
		opts.Program = testenv.Veche(t)
	}
	c, err := cluster.New(opts)
	testenv.Check(t, err)
	t.Cleanup(c.Close)
	s := &stage{T: t, Cluster: c, ports: freeAddresses(t, opts.Nodes)}
	for i, n := range c.Nodes {
		n.Args = append(n.Args, "--listen-zookeeper", s.ports[i])
	}
	return s
}

func newStage(t *testing.T, opts cluster.Options) *stage {
	t.Helper()
	s := planStage(t, opts)
	s.startAll()
	return s
}

// startAll starts the members that do not run, and returns the leader.
func (s *stage) startAll() int {
	s.Helper()
	testenv.Check(s.T, s.StartAll())
	_, leader, err := s.AwaitAll(s.Context(s.T.Context()), "the start")
	testenv.Check(s.T, err)
	return leader
}

// client is a connection whose errors fail the test.
type client struct {
	*zktest.Client
	t testing.TB
}

// connect opens or resumes a session. Like a real client, it tries again while the member cannot serve.
func connect(t testing.TB, address string, hello zkwire.Hello) (c client, err error) {
	t.Helper()
	c.t = t
	if !testenv.Await(hang, 50*time.Millisecond, func() bool {
		c.Client, err = zktest.Connect(address, hello)
		return err == nil || err == zktest.ErrExpired
	}) {
		t.Fatalf("%s takes no session: %v", address, err)
	}
	if err == nil {
		t.Cleanup(func() { _ = c.Close() })
	}
	return c, err
}

// open opens a session at a member.
func (s *stage) open(member int, timeout time.Duration) client {
	s.Helper()
	c, err := connect(s.T, s.ports[member], zkwire.Hello{Timeout: int32(timeout.Milliseconds())})
	testenv.Check(s.T, err)
	return c
}

// expect sends a request, and returns its reply, which must have a code.
func (c client) expect(code zkwire.Code, q zkwire.Request) *zktest.Reply {
	c.t.Helper()
	r, err := c.Do(q)
	if err != nil || r.Code != code {
		c.t.Fatalf("operation %d on %.100q: got the code %d, want %d: %v", q.Op, q.Path, r.Code, code, err)
	}
	return &r
}

func create(path, data string, flags int32) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpCreate, Path: path, Data: []byte(data), ACL: zktest.Open, Number: flags}
}

func set(path, data string) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpSet, Path: path, Data: []byte(data), Number: zkwire.AnyVersion}
}

func remove(path string) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpDelete, Path: path, Number: zkwire.AnyVersion}
}

func get(path string) zkwire.Request { return zkwire.Request{Op: zkwire.OpGet, Path: path} }
func watch(path string) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpExists, Path: path, Watch: true}
}

// children returns the sorted names below a path, as the whole cluster has them.
func (c client) children(path string) []string {
	c.t.Helper()
	c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpSync, Path: "/"})
	return slices.Sorted(slices.Values(c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpChildren, Path: path}).Texts()))
}

// event returns the next event.
func (c client) event() zktest.Event {
	c.t.Helper()
	if len(c.Events) > 0 {
		defer func() { c.Events = c.Events[1:] }()
		return c.Events[0]
	}
	r, err := c.Await(zkwire.EventXid)
	testenv.Check(c.t, err)
	return r.Event()
}
