package zktest

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"veche/internal/state/zkwire"
	"veche/internal/sys/longlock"
)

// Hang is how long a client waits for something that must happen.
const Hang = time.Minute

// recordMax is Veche's limit for a reply. The first bytes of HTTP and TLS claim more.
const recordMax = 256 << 20

// ErrExpired means that the server says that the session is gone.
var ErrExpired = errors.New("the session has expired")

// Open allows everything to everybody.
var Open = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "world", ID: "anyone"}}}

// A Client is a connection with a session. One goroutine may send while another receives.
type Client struct {
	net.Conn
	// Hello is the server's answer, with the last zxid that was received. Connect resumes the session with it.
	Hello zkwire.Hello
	// Events are those that Do has passed over.
	Events []Event

	in      *bufio.Reader
	sending longlock.Mutex // guards: xid
	xid     int32
}

// A Reply is a reply or an event.
type Reply struct {
	Xid  int32
	Zxid int64
	Code zkwire.Code
	zkwire.Reader
}

// An Event is what a watch has reported.
type Event struct {
	Kind zkwire.Event
	Path string
}

// Connect opens a session if hello has none, and otherwise resumes it.
func Connect(address string, hello zkwire.Hello) (*Client, error) {
	conn, err := net.DialTimeout("tcp", address, Hang)
	if err != nil {
		return nil, err
	}
	return Greet(conn, hello)
}

// Greet is Connect for a connection that is open. It closes that after an error.
func Greet(conn net.Conn, hello zkwire.Hello) (c *Client, err error) {
	c = &Client{Conn: conn, in: bufio.NewReader(conn)}
	if hello.Password == nil {
		hello.Password = make([]byte, zkwire.PasswordBytes)
	}
	var w zkwire.Writer
	w.Hello(hello, true)
	var r zkwire.Reader
	if _, err = conn.Write(w.Bytes); err == nil {
		r.Rest, err = c.record()
	}
	r.Int()
	c.Hello = zkwire.Hello{Zxid: hello.Zxid, Timeout: r.Int(), Session: r.Long(), Password: r.Buffer(), HasReadOnly: len(r.Rest) > 0}
	if err == nil && c.Hello.Timeout <= 0 {
		err = ErrExpired
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return c, nil
}

func (c *Client) record() ([]byte, error) {
	var length [4]byte
	_ = c.SetReadDeadline(time.Now().Add(Hang)) // if this fails, so does the read
	if _, err := io.ReadFull(c.in, length[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(length[:])
	if size > recordMax {
		return nil, fmt.Errorf("the answer begins with %q, which is not ZooKeeper's protocol", length)
	}
	record := make([]byte, size)
	_, err := io.ReadFull(c.in, record)
	return record, err
}

// The xids that the protocol prescribes.
var fixedXids = map[zkwire.Op]int32{zkwire.OpPing: -2, zkwire.OpAuth: zkwire.AuthXid, zkwire.OpSetWatches: -8, zkwire.OpSetWatches2: -8}

// Send sends requests by one write, and returns the xid of the last.
func (c *Client) Send(requests ...zkwire.Request) (xid int32, err error) {
	c.sending.Lock()
	defer c.sending.Unlock()
	var w zkwire.Writer
	for _, q := range requests {
		if xid = fixedXids[q.Op]; xid == 0 {
			c.xid++
			xid = c.xid
		}
		q.Xid = xid
		w.Request(&q)
	}
	_, err = c.Write(w.Bytes)
	return xid, err
}

// Receive returns the next reply or event.
func (c *Client) Receive() (r Reply, err error) {
	r.Rest, err = c.record()
	if r.Xid, r.Zxid, r.Code = r.Int(), r.Long(), zkwire.Code(r.Int()); r.Xid > 0 {
		c.Hello.Zxid = max(c.Hello.Zxid, r.Zxid)
	}
	return r, err
}

// Event decodes the body of an event.
func (r *Reply) Event() Event {
	kind, _, path := zkwire.Event(r.Int()), r.Int(), r.Text()
	return Event{kind, path}
}

// Await returns the next reply, which must have an xid. It passes over events, and over the replies to KeepAlive.
func (c *Client) Await(xid int32) (Reply, error) {
	for {
		switch r, err := c.Receive(); {
		case err != nil, r.Xid == xid:
			return r, err
		case r.Xid == zkwire.EventXid:
			c.Events = append(c.Events, r.Event())
		case r.Xid != fixedXids[zkwire.OpPing]:
			return r, fmt.Errorf("the reply %d has come instead of %d", r.Xid, xid)
		}
	}
}

// Do sends a request, and returns its reply.
func (c *Client) Do(q zkwire.Request) (Reply, error) {
	xid, err := c.Send(q)
	if err != nil {
		return Reply{}, err
	}
	return c.Await(xid)
}

// KeepAlive pings at an interval until the connection is closed.
func (c *Client) KeepAlive(every time.Duration) {
	go func() {
		for range time.Tick(every) {
			if _, err := c.Send(zkwire.Request{Op: zkwire.OpPing}); err != nil {
				return
			}
		}
	}()
}
