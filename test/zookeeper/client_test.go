package zookeeper

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path"
	"slices"
	"strconv"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
)

const (
	hang = zktest.Hang
	// patient is a session timeout that a busy machine does not reach.
	patient = 40 * time.Second
)

// client is a connection whose errors fail the test.
type client struct {
	*zktest.Client
	t testing.TB
}

// connect opens or resumes a session. Like a real client, it tries again while the member cannot serve.
// In virtual time, t must be the cluster, whose context has the network.
func connect(t testing.TB, address string, hello zkwire.Hello) (c client, err error) {
	t.Helper()
	c.t = t
	if !testenv.Await(hang, 50*time.Millisecond, func() bool {
		var conn net.Conn
		if conn, err = network.Dial(t.Context(), "tcp", address); err == nil {
			c.Client, err = zktest.Greet(conn, hello)
		}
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
func open(bed *testbed.Cluster, m *testbed.Member, timeout time.Duration) client {
	bed.Helper()
	c, err := connect(bed, m.ZooKeeperAddr(), zkwire.Hello{Timeout: int32(timeout.Milliseconds())})
	testenv.Check(bed, err)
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

var pingRequest = zkwire.Request{Op: zkwire.OpPing}

// resumeAt resumes a client's session at a member.
func resumeAt(bed *testbed.Cluster, m *testbed.Member, c client) client {
	bed.Helper()
	resumed, err := connect(bed, m.ZooKeeperAddr(), c.Hello)
	testenv.Check(bed, err)
	return resumed
}

// livelyAt opens a session that pings.
func livelyAt(bed *testbed.Cluster, m *testbed.Member) client {
	bed.Helper()
	c := open(bed, m, patient)
	c.KeepAlive(patient / 20)
	return c
}

func mustBeExpired(bed *testbed.Cluster, m *testbed.Member, what string, hello zkwire.Hello) {
	bed.Helper()
	if _, err := connect(bed, m.ZooKeeperAddr(), hello); err != zktest.ErrExpired {
		bed.Fatalf("%s is not told that its session has expired: %v", what, err)
	}
}

// awaitHangUp reads until the server closes the connection, and returns the codes of the replies, but for those to pings.
func (c client) awaitHangUp() (codes []zkwire.Code) {
	c.t.Helper()
	for {
		switch r, err := c.Receive(); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			c.t.Fatal("the connection stays open")
		case err != nil:
			return codes
		case r.Xid > 0:
			codes = append(codes, r.Code)
		}
	}
}

// codesOf sends requests at once, and returns the codes of their replies.
func (c client) codesOf(requests ...zkwire.Request) (codes []zkwire.Code, err error) {
	go func() { _, _ = c.Send(requests...) }() // if this fails, so does Receive
	for len(codes) < len(requests) {
		switch r, err := c.Receive(); {
		case err != nil:
			return codes, err
		case r.Xid == zkwire.EventXid:
			c.Events = append(c.Events, r.Event())
		case r.Xid > 0:
			codes = append(codes, r.Code)
		}
	}
	return codes, nil
}

// expectAll sends requests at once, all of which must succeed.
func (c client) expectAll(requests ...zkwire.Request) {
	c.t.Helper()
	codes, err := c.codesOf(requests...)
	testenv.Check(c.t, err)
	for i, code := range codes {
		if code != zkwire.OK {
			c.t.Fatalf("operation %d on %.100q: got the code %d", requests[i].Op, requests[i].Path, code)
		}
	}
}

// numbered returns a request for each number below n.
func numbered(n int, request func(name string) zkwire.Request) (all []zkwire.Request) {
	for i := range n {
		all = append(all, request(strconv.Itoa(i)))
	}
	return all
}

// subtreeText returns the data, Stats and ACLs of a node and all below it.
func (c client) subtreeText(at string) string {
	c.t.Helper()
	names := c.children(at)
	r := c.expect(zkwire.OK, get(at))
	text := fmt.Sprintf("%s %q %+v %v\n", at, r.Buffer(), r.Stat(), c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpGetACL, Path: at}).ACLs())
	for _, name := range names {
		text += c.subtreeText(path.Join(at, name))
	}
	return text
}
