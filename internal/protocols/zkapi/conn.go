package zkapi

import (
	"context"
	"errors"
	"time"

	"veche/host"
	"veche/internal/protocols/zkauth"
	"veche/internal/protocols/zkconn"
	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A conn is a client's connection.
type conn struct {
	*Front
	socket *listen.Conn
	client zkconn.Client
	login  zkauth.Login
	visit  *service.Visit // nil before it has a session
	tally  tally
	in     input
	out    output
	stay   func() bool // undoes closeIfRefused; nil before that

	reply     []byte // is reused for the replies to reads
	unwatched bool   // the latest read has found no memory for a watch
	synced    bool   // the member has been level with the leader since the requests in hand have arrived
}

// close closes the connection from any goroutine.
func (c *conn) close() { _ = c.socket.Close() } // it may be closed

// serve serves the connection until it is closed.
func (c *conn) serve() {
	defer c.close()
	defer func() {
		if cause := recover(); cause != nil {
			c.cfg.Panics.Log("port", "zookeeper", cause)
		}
	}()
	c.in = input{socket: c.socket, memory: c.cfg.Memory, service: c.cfg.Service, limit: c.cfg.FrameMax}
	defer c.in.release()
	defer c.hub.Remove(&c.client)
	defer c.release()
	if !c.greet() {
		return
	}
	defer c.leave()
	var requests []zkwire.Request
	for ok := true; ok && c.send(); {
		requests, ok = c.in.requests(requests[:0], c.heard)
		ok = c.handle(requests) && ok
		if clear(requests); cap(requests) > 16 {
			requests = nil
		}
	}
	if c.send() {
		c.in.drain()
	}
}

// send is flush for the goroutine that handles the requests. A client that stops reading does not keep the memory of those from others.
func (c *conn) send() bool {
	c.in.follow(c.socket)
	defer c.in.rest()
	return c.flush()
}

// handle handles requests in turn, and reports whether the connection goes on.
func (c *conn) handle(requests []zkwire.Request) bool {
	arrived := time.Now()
	c.countRequests(len(requests), arrived)
	defer func() {
		if len(requests) > 0 {
			c.traffic.settled.Add(int64(len(requests)))
		}
	}()
	c.synced = false
	for together := !c.login.ReadOnly; len(requests) > 0; { // no write of a reader may pass behind a sync
		n := 1
		if together {
			n = len(requests)
		}
		var err error
		if reply, more := c.screen(&requests[0]); reply != nil { // it would treat the other writes alike
			if c.queue(reply, false); !more {
				return false
			}
			n = 1
		} else if n, err = c.write(requests[:n]); n == 0 {
			n, err = 1, c.answer(nil, &requests[0])
		}
		switch full := errors.Is(err, store.ErrNoSpace) || errors.Is(err, host.ErrLogFull) || errors.Is(err, host.ErrTooLarge); {
		case (full || errors.Is(err, host.ErrDeleted) || errors.Is(err, host.ErrTooLarge)) && n > 1: // its reads and deletes may still be taken
			together = false
			continue
		case (full || errors.Is(err, host.ErrDeleted)) && requests[0].Op != zkwire.OpClose:
			c.explain(c.socket.From.Addr, err)
			c.refuse(&requests[0], zkwire.SystemError)
			n = 1
		case err != nil:
			c.explain(c.socket.From.Addr, err)
			return false
		}
		closed := requests[0].Op == zkwire.OpClose
		c.countReplies(n, &requests[n-1], arrived)
		if requests = requests[n:]; closed || c.queued() > freeBytes/2 && !c.send() {
			return false
		}
	}
	return true
}

// timeout returns the context of a request to the cluster. It ends before the client gives the connection up.
func (c *conn) timeout(timeout zkconn.Time) (context.Context, context.CancelFunc) {
	return c.cfg.Service.Within(c.socket.Open, time.Duration(timeout/2))
}

var errClosing = errors.New("the connection is being closed")

// answer queues the reply to a request that is no write. past is the clone of its batch, or nil if it is in none.
func (c *conn) answer(past *znode.Tree, q *zkwire.Request) error {
	if q.Op == zkwire.OpSync && !c.synced {
		c.traffic.syncs.Add(1)
		defer c.traffic.syncs.Add(-1)
		ctx, cancel := c.timeout(c.out.gate.Timeout)
		defer cancel()
		if err := c.cfg.Service.Read(ctx, false, func(*store.Store) error { return nil }); err != nil {
			return err
		}
		c.synced = true
	}
	w := zkwire.Writer{Bytes: c.reply, Limit: freeBytes / 2}
	err := c.read(past, q, &w)
	for c.reply = kept(w.Bytes); err == nil && w.Excess > 0; {
		size := (len(w.Bytes) + w.Excess) / 8 * 9 // it may grow meanwhile
		charge := c.awaitRoom(size)
		if charge == nil && q.Known != nil { // clients ignore the error, and would lose their watches
			return errClosing
		} else if charge == nil {
			c.refuse(q, zkwire.SystemError)
			return nil
		}
		w = zkwire.Writer{Bytes: make([]byte, 0, size), Limit: size}
		err = c.read(past, q, &w)
		c.send()
		charge.Release()
	}
	return err
}

// read queues the reply to a read, unless that exceeds the limit of w.
func (c *conn) read(past *znode.Tree, q *zkwire.Request, w *zkwire.Writer) (err error) {
	lengthy := false
	from := func(t *znode.Tree) {
		switch {
		case c.socket.Open.Err() != nil: // a snapshot closes it first
			err = errClosing
		case past == nil && zkconn.Lengthy(t, q):
			lengthy = true
		case !c.hub.Answer(t, &c.client, q, w):
			err = errClosing
		case w.Excess == 0:
			c.queue(w.Bytes, false)
		}
	}
	if past != nil {
		from(past)
	} else {
		c.cfg.Service.View(func(s *store.Store) { from(s.Tree()) })
	}
	if lengthy {
		err = c.readClone(q, w)
	}
	if c.unwatched { // only now, since the log may block
		c.unwatched = false
		c.cfg.Memory.Refusals.Add(listen.LimitWatchers, c.socket.From.Addr)
	}
	return err
}

// readClone is read for a lengthy request. The events of commands that are applied meanwhile wait for its reply.
func (c *conn) readClone(q *zkwire.Request, w *zkwire.Writer) error {
	c.out.sending.Lock()
	defer c.out.sending.Unlock()
	var finish func()
	var place int
	c.cfg.Service.ViewTreeClone(func(clone *znode.Tree) {
		if c.socket.Open.Err() == nil {
			finish, place = c.hub.Begin(clone, &c.client, *q, w), c.queued()
		}
	})
	if finish == nil {
		return errClosing
	}
	if finish(); w.Excess == 0 {
		c.queueAt(place, w.Bytes)
	}
	return nil
}

// kept returns an empty buffer with the memory of another, unless that is large.
func kept(b []byte) []byte {
	if cap(b) > idleBytes {
		return nil
	}
	return b[:0]
}

// refuse queues a reply with an error. Its zxid tells the client nothing.
func (c *conn) refuse(q *zkwire.Request, code zkwire.Code) {
	var w zkwire.Writer
	w.Reply(q.Xid, -1, code)
	c.queue(w.Bytes, false)
}

// Detach implements zkconn.Outlet, as does the next method. A connection that closes its own session still sends the reply.
func (c *conn) Detach() {
	if !c.out.closing.Load() {
		c.socket.Interrupt()
	}
}

// Charge holds memory for watches.
func (c *conn) Charge(bytes int64) bool {
	if !c.socket.Hold(bytes) {
		c.unwatched = true
		return false
	}
	return true
}
