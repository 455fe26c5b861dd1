package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection. It implements net.Conn.
type conn struct {
	net     *Net
	owner   *Process
	at      port
	peer    *conn
	changed *sync.Cond
	sender

	in              [][]byte // what has arrived
	unread          int      // its bytes
	ended           bool     // nothing more arrives
	aborted         bool     // by Link.Resets
	readBy, writeBy time.Time
	closed          bool
}

func newConn(p *Process, at port) *conn {
	c := &conn{net: p.net, owner: p, at: at, changed: sync.NewCond(&p.net.mu)}
	p.net.conns[c] = struct{}{}
	return c
}

func (c *conn) LocalAddr() net.Addr  { return c.at.addr() }
func (c *conn) RemoteAddr() net.Addr { return c.peer.at.addr() }

func (c *conn) Read(p []byte) (n int, err error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if err := c.await(&c.readBy, func() bool { return !c.owner.paused && (c.unread > 0 || c.ended) }); err != nil {
		return 0, c.failure("read", err)
	}
	if c.unread == 0 {
		return 0, io.EOF
	}
	for len(c.in) > 0 && n < len(p) && (n == 0 || !c.at.udp) {
		k := copy(p[n:], c.in[0])
		if n, c.in[0] = n+k, c.in[0][k:]; len(c.in[0]) == 0 {
			c.in = c.in[1:]
		}
	}
	c.unread -= n
	c.openWindow()
	return n, nil
}

func (c *conn) Write(p []byte) (n int, err error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for n < len(p) {
		if err := c.await(&c.writeBy, func() bool { c.stalled = c.room() == 0; return !c.stalled || c.broken() }); err != nil {
			return n, c.failure("write", err)
		}
		if c.broken() {
			return n, c.failure("write", syscall.EPIPE)
		}
		k := min(len(p)-n, c.room())
		c.send(bytes.Clone(p[n : n+k]))
		n += k
	}
	return n, nil
}

// broken reports whether writes fail. After a reset they do so only once reads end too, as with TCP. Otherwise
// gRPC would repeat its requests without a pause until its reader wakes, and so stop virtual time.
func (c *conn) broken() bool { return c.shut || c.reset && c.ended && !c.owner.paused }

// CloseWrite lets the other side read to the end.
func (c *conn) CloseWrite() error { return c.change(c.shutDown) }

func (c *conn) Close() error { return c.change(c.close) }

func (c *conn) SetReadDeadline(t time.Time) error  { return c.change(func() { c.readBy = t }) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.change(func() { c.writeBy = t }) }
func (c *conn) SetDeadline(t time.Time) error {
	return c.change(func() { c.readBy, c.writeBy = t, t })
}

// change calls f unless the connection is closed, and has its callers look again.
func (c *conn) change(f func()) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	f()
	c.changed.Broadcast()
	return nil
}

func (c *conn) close() {
	c.closed, c.in, c.unread = true, nil, 0
	c.shutDown()
	c.transmit()
	c.openWindow()
	c.changed.Broadcast()
}

// openWindow wakes a writer at the other end.
func (c *conn) openWindow() {
	if c.peer.stalled {
		c.peer.changed.Broadcast()
	}
}

// await waits until ready, or returns why it cannot. The deadline may change meanwhile.
func (c *conn) await(deadline *time.Time, ready func() bool) error {
	for {
		switch {
		case c.closed:
			return net.ErrClosed
		case c.timedOut:
			return syscall.ETIMEDOUT
		case c.aborted && !c.owner.paused:
			return syscall.ECONNRESET
		case !deadline.IsZero() && time.Until(*deadline) <= 0:
			return os.ErrDeadlineExceeded
		case ready():
			return nil
		case deadline.IsZero():
			c.changed.Wait()
		default:
			alarm := time.AfterFunc(time.Until(*deadline), func() { _ = c.change(func() {}) }) // a close wakes it too
			c.changed.Wait()
			alarm.Stop()
		}
	}
}

func (c *conn) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: c.LocalAddr().Network(), Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
