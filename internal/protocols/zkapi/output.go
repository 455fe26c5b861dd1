package zkapi

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/protocols/zkconn"
	"veche/internal/service/listen"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
	"veche/internal/sys/longlock"
	"veche/internal/sys/secure"
)

// output is the replies and events of a connection, and the gate through which they leave.
type output struct {
	sending longlock.Mutex // held by the goroutine that writes to the socket
	inFrame int            // what remains of the frame that it writes with TLS
	opened  chan struct{}  // receives a value when the gate may have opened, or a renewal may be due
	closing atomic.Bool    // a command that closes the session is under way, or applied

	mu      sync.Mutex // guards: all below, except the gate's Timeout
	gate    zkconn.Gate
	bytes   []byte
	spare   []byte
	sender  bool // a goroutine is about to send the bytes
	last    bool // they end with the reply to a close, after which the client trusts nothing
	waiting bool // for the gate
	timer   *time.Timer
	planned zkconn.Time // when it begins a renewal; 0 if it does not
	limit   zkconn.Time // when it closes the connection; 0 unless a renewal is under way

	events  eventMemory // of those in bytes
	backlog int64       // events.lasting, and the same for the events that are being sent
}

func (o *output) init(gate zkconn.Gate) { o.gate, o.opened = gate, make(chan struct{}, 1) }

// queue queues replies, which the caller must flush. It keeps them only if they are large.
func (c *conn) queue(replies []byte, last bool) {
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last = last; len(o.bytes) == 0 && len(replies) > freeBytes/2 {
		o.bytes = replies
	} else {
		o.bytes = append(o.bytes, replies...)
	}
	if o.gate.Answered(c.now()); last || o.waiting {
		signal(o.opened)
	}
}

// queueAt is queue for a reply that precedes what was queued after a place. The caller has held sending since then.
func (c *conn) queueAt(place int, reply []byte) {
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	if place == 0 && len(reply) > freeBytes/2 {
		o.bytes = append(reply, o.bytes...)
	} else {
		o.bytes = slices.Insert(o.bytes, place, reply...)
	}
	o.gate.Answered(c.now())
}

func (c *conn) queued() int {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	return len(c.out.bytes)
}

// Notify implements zkconn.Outlet. A client for whose events there is no memory is disconnected, and so asks later what it has missed.
func (c *conn) Notify(change *znode.Change, once bool) {
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	if c.socket.Open.Err() != nil {
		return
	}
	w := zkwire.Writer{Bytes: o.bytes}
	w.Event(change.Zxid, change.Event, change.Path)
	if !c.chargeEvent(len(w.Bytes)-len(o.bytes), once) {
		c.socket.Interrupt()
		go c.cfg.Memory.Refusals.Add(listen.LimitBacklog, c.socket.From.Addr) // the log may block
		return
	}
	c.countEvent()
	if o.bytes = w.Bytes; !o.sender {
		o.sender = true
		go c.flush()
	}
}

// awaitRoom sends what is queued, and then waits for the memory of a large reply. It returns nil if there is none.
func (c *conn) awaitRoom(size int) *listen.Charge {
	if size > zkconn.AnswerMax || int64(size) > c.cfg.Memory.Large.MajorLimit() {
		c.cfg.Memory.Refusals.Add(listen.LimitAnswerSize, c.socket.From.Addr)
		return nil
	}
	c.send()
	ctx, cancel := c.timeout(c.out.gate.Timeout)
	defer cancel()
	charge, ok := c.cfg.Memory.Large.Wait(ctx, int64(size))
	if !ok {
		c.cfg.Memory.Refusals.Add(listen.LimitAnswerMemory, c.socket.From.Addr)
		return nil
	}
	charge.Begin(int64(size), c.socket)
	return charge
}

// flush sends all that is queued, and reports whether the connection is still open.
func (c *conn) flush() bool {
	o := &c.out
	o.sending.Lock()
	defer o.sending.Unlock()
	o.mu.Lock()
	bytes, events := o.bytes, o.events
	o.bytes, o.spare, o.events, o.sender = o.spare, nil, eventMemory{}, false
	o.mu.Unlock()
	for rest := bytes; len(rest) > 0 && c.awaitGate(); {
		began := time.Now()
		n, err := c.socket.Write(c.piece(rest))
		if rest = rest[n:]; err != nil {
			c.close()
		} else if len(rest) > 0 || time.Since(began) > time.Duration(o.gate.Timeout/10) { // its pings are not read meanwhile
			c.heard()
		}
	}
	o.mu.Lock()
	o.spare, o.backlog = kept(bytes), o.backlog-events.lasting
	o.mu.Unlock()
	if events.held > 0 {
		c.socket.Hold(-events.held)
	}
	return c.socket.Open.Err() == nil
}

// piece returns the bytes of the next write. With TLS they are of one frame: kazoo reads a frame when its socket is readable, and so would
// miss a second one in the same record. The caller holds sending.
func (c *conn) piece(rest []byte) []byte {
	n := min(len(rest), listen.Piece)
	if _, secured := c.socket.Conn.(*secure.Conn); secured {
		if c.out.inFrame == 0 {
			c.out.inFrame = 4 + int(binary.BigEndian.Uint32(rest))
		}
		n = min(n, c.out.inFrame)
		c.out.inFrame -= n
	}
	return rest[:n]
}

// awaitGate returns true when bytes may leave, and false when the connection is closed.
func (c *conn) awaitGate() bool {
	for o := &c.out; c.socket.Open.Err() == nil; {
		o.mu.Lock()
		now := c.now()
		open := o.last || o.gate.Open(now)
		if o.waiting = !open; !open {
			c.plan(now)
		}
		if o.mu.Unlock(); open {
			return true
		}
		select {
		case <-o.opened:
		case <-c.socket.Open.Done():
		}
	}
	return false
}

// heard records a sign of life.
func (c *conn) heard() {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	now := c.now()
	c.out.gate.Heard(now)
	c.plan(now)
}

// plan begins a renewal, or sets the timer for the next one. The caller holds mu.
func (c *conn) plan(now zkconn.Time) {
	o := &c.out
	switch due := o.gate.Due(now, o.waiting); {
	case due <= now:
		o.planned, o.limit = 0, o.gate.Begin(now)
		c.ringIn(o.limit - now)
		c.renewer.add(c)
	case due != zkconn.Never && o.planned == 0:
		o.planned = due
		c.ringIn(due - now)
	}
}

func (c *conn) ringIn(d zkconn.Time) {
	if c.out.timer == nil {
		c.out.timer = time.AfterFunc(time.Duration(d), c.ring)
	} else {
		c.out.timer.Reset(time.Duration(d))
	}
}

// ring begins a renewal that is due, or closes the connection if one is overdue. The renewal after the last request is also made if the
// connection has closed, so that the session lasts for a whole timeout.
func (c *conn) ring() {
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	switch now := c.now(); {
	case o.limit == 0:
		o.planned = 0
		c.plan(now)
	case now < o.limit:
		c.ringIn(o.limit - now)
	case !o.closing.Load():
		c.socket.Interrupt()
	}
}

// renewed records the result of a renewal.
func (c *conn) renewed(confirmed bool) {
	if !confirmed {
		c.Detach()
		return
	}
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	o.gate.Confirm()
	o.limit = 0
	o.timer.Stop()
	c.plan(c.now())
	signal(o.opened)
}

// release closes the connection, and frees the memory of its output.
func (c *conn) release() {
	if c.stay != nil {
		c.stay()
	}
	c.close()
	c.flush()
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
