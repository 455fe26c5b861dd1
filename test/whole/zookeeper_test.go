package whole

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
)

const (
	sawZooSet, sawZooGet, sawZooEvent = "a setData", "a getData", "a fired watch"

	zooRegister = "/register"
)

// A zooClient holds one session after the other, each with an ephemeral node. It relies on a session for two thirds
// of the timeout from when it sent a request that was answered.
type zooClient struct {
	*service
	dial    network.DialFunc
	timeout time.Duration

	hello zkwire.Hello // of its session, if it has one
	owns  bool         // the session's node exists

	sent, answered int32 // the writes of bursts to that node

	conn     *zktest.Client // nil without a connection
	at       node
	watched  int64 // the register's Mzxid when this connection last set a watch; 0 before
	watching bool  // a burst has a watch on the session's node
}

func (s *service) newZooClient() *zooClient {
	return &zooClient{service: s, timeout: ttl, dial: s.Keys.Dialer(network.DialOf(s.Context()))}
}

// step makes a request, moves to another server, or abandons the session. The history has the outcome.
func (z *zooClient) step(d *rand.Rand) {
	switch {
	case z.conn == nil:
		_ = z.connect(pick(d, z.nodes...))
	case oneIn(d, 12):
		if z.hangUp(); oneIn(d, 2) {
			z.forget()
		}
	default:
		_ = pick(d, z.setData, z.getData, z.ping, z.survey)()
	}
}

func (z *zooClient) name() string { return fmt.Sprintf("%x", z.hello.Session) }

// acl returns the ACL of the session's node.
func (z *zooClient) acl() []zkwire.ACL {
	if !z.zooLimits {
		return zktest.Open
	}
	return append([]zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "ip", ID: "2001:db8::/32"}}}, zktest.Open...)
}

func (z *zooClient) forget() { z.hello, z.owns, z.sent, z.answered = zkwire.Hello{}, false, 0, 0 }

func (z *zooClient) hangUp() {
	if z.conn != nil {
		z.conn.Close()
		z.hello, z.conn, z.watched, z.watching = z.conn.Hello, nil, 0, false
	}
}

// connect resumes the session, or opens one and creates the nodes.
func (z *zooClient) connect(n node) error {
	ctx, cancel := z.request()
	defer cancel()
	socket, err := z.dial(ctx, "tcp", n.ZooKeeperAddr())
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	z.hello.Timeout = int32(z.timeout.Milliseconds())
	if z.conn, err = zktest.Greet(socket, z.hello); errors.Is(err, zktest.ErrExpired) {
		z.sessions.ended(z.name())
		z.forget()
	}
	if err != nil {
		return err
	}
	if z.at, z.hello = n, z.conn.Hello; !z.owns {
		if _, err := z.do(
			zkwire.Request{Op: zkwire.OpCreate, Path: zooRegister, ACL: zktest.Open},
			zkwire.Request{Op: zkwire.OpCreate, Path: "/" + z.name(), ACL: z.acl(), Number: zkwire.Ephemeral},
		); err != nil {
			return err
		}
	}
	z.owns = true
	return z.ping()
}

// do makes requests in turn, and returns the last reply. It hangs up after a failure.
func (z *zooClient) do(requests ...zkwire.Request) (r zktest.Reply, err error) {
	conn, sent := z.conn, z.now()
	if conn == nil {
		return r, net.ErrClosed
	}
	defer time.AfterFunc(requestMax, func() { conn.Close() }).Stop()
	for _, q := range requests {
		if r, err = conn.Do(q); err == nil && r.Code != zkwire.OK && r.Code != zkwire.NodeExists {
			err = fmt.Errorf("%s answers with the code %v", z.at, r.Code)
		}
		if err != nil {
			z.hangUp()
			return r, err
		}
	}
	if z.owns {
		z.sessions.promise(z.name(), sent+time.Duration(z.hello.Timeout)*time.Millisecond*2/3)
	}
	return r, nil
}

func (z *zooClient) ping() error { return errorOf(z.do(zkwire.Request{Op: zkwire.OpPing})) }

func (z *zooClient) setData() error {
	return z.history.write(z.at, zooRegister, func(value []byte) error {
		_, err := z.do(zkwire.Request{Op: zkwire.OpSet, Path: zooRegister, Data: value, Number: -1})
		if err == nil {
			z.saw(sawZooSet)
		}
		return err
	})
}

// getData reads the register after a sync, and sets a watch. The watch before must have fired if, and only if, it finds a change.
func (z *zooClient) getData() error {
	return z.history.read(z.at, zooRegister, func() (int64, error) {
		r, err := z.do(zkwire.Request{Op: zkwire.OpSync, Path: "/"}, zkwire.Request{Op: zkwire.OpGet, Path: zooRegister, Watch: true})
		if err != nil {
			return 0, err
		}
		value, stat := r.Buffer(), r.Stat()
		if changed := z.watched != 0 && stat.Mzxid != z.watched; changed != (len(z.conn.Events) > 0) {
			z.violated("%s has sent the events %v between the zxids %d and %d of a watched node", z.at, z.conn.Events, z.watched, stat.Mzxid)
		} else if changed {
			z.saw(sawZooEvent)
		}
		if z.watched, z.conn.Events = stat.Mzxid, nil; stat.Version == 0 {
			return 0, nil
		}
		z.saw(sawZooGet)
		return z.history.numberOf(value), nil
	})
}

func (z *zooClient) survey() error {
	return z.sessions.survey(z.name(), func() ([]string, error) {
		r, err := z.do(zkwire.Request{Op: zkwire.OpSync, Path: "/"}, zkwire.Request{Op: zkwire.OpChildren, Path: "/"})
		return r.Texts(), err
	})
}

// awaitNoSessions waits for the end of all sessions but the one by which it looks.
func (s *service) awaitNoSessions(n node) {
	z := s.newZooClient()
	defer z.hangUp()
	s.Await(func(context.Context) error {
		if z.conn == nil {
			if err := z.connect(n); err != nil {
				return err
			}
		}
		return z.survey()
	})
}
