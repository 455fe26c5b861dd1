//go:build matrix && linux

package matrix

import (
	"fmt"
	"net"
	"sync"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// inFlightMax is above the callers of any session.
const inFlightMax = 1024

// A session is a client of ZooKeeper's protocol that goroutines can share, as threads share Java's.
type session struct {
	*zktest.Client
	sending sync.Mutex             // guards: the order of waiting
	waiting chan chan zktest.Reply // in the order of the requests
	events  chan bool              // closed when the connection has ended
	ended   chan struct{}
}

func openSession(m *testbed.Member) (*session, error) {
	c, err := zktest.Connect(m.ZooKeeperAddr(), zkwire.Hello{Timeout: 40_000})
	if err != nil {
		return nil, err
	}
	s := &session{Client: c, waiting: make(chan chan zktest.Reply, inFlightMax), events: make(chan bool, 1), ended: make(chan struct{})}
	c.KeepAlive(time.Second)
	go func() {
		defer close(s.ended)
		defer close(s.events)
		for r, err := c.Receive(); err == nil; r, err = c.Receive() {
			if r.Xid == zkwire.EventXid {
				s.events <- true
			} else if r.Xid > 0 {
				<-s.waiting <- r
			}
		}
	}()
	return s, nil
}

// do returns a reply, and also an error unless its code is OK.
func (s *session) do(q zkwire.Request) (r zktest.Reply, err error) {
	reply := make(chan zktest.Reply, 1)
	s.sending.Lock()
	s.waiting <- reply
	_, err = s.Send(q)
	s.sending.Unlock()
	if err != nil {
		return r, err
	}
	select {
	case r = <-reply:
	case <-s.ended:
		if len(reply) == 0 {
			return r, net.ErrClosed
		}
		r = <-reply
	}
	if r.Code != zkwire.OK {
		err = fmt.Errorf("the request %d for %q has the code %d", q.Op, q.Path, r.Code)
	}
	return r, err
}
