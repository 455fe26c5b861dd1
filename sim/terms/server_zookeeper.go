package terms

import (
	"slices"

	"veche/internal/consensus/replica"
	"veche/internal/protocols/zkconn"
	"veche/internal/rules/leases"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
	"veche/store"
)

// The port of a server for ZooKeeper's clients, as in package zkapi.

// unlocked is the lock of a hub that has one goroutine.
type unlocked struct{}

func (unlocked) Lock()   {}
func (unlocked) Unlock() {}

// socket is a server's end of a connection.
type socket struct {
	zkconn.Client
	s      *server
	peer   *line
	gate   zkconn.Gate
	closed bool
	alarm  Time

	requests []zkwire.Request
	busy     bool // a command is under way
	out      zkwire.Writer
}

func (k *socket) now() zkconn.Time { return zkconn.Time(k.s.now()) }

// change submits a command for the tree. It closes the connection unless that succeeds.
func (k *socket) change(c *znode.Command, done func(*znode.Outcome)) {
	s, ended := k.s, false
	k.busy = true
	s.after(max(0, s.slowUntil-s.w.now), func() {
		s.write(store.EncodeTree(nil, c), func(res *store.Result) {
			s.after(s.w.upTo(1)/10, func() { // further commands may be applied meanwhile
				switch k.busy, ended = false, true; {
				case res != nil && res.Err == nil:
					done(res.Tree)
				case res != nil && c.Verb == znode.Attach:
					k.peer.deliver(nil, true)
					k.Detach()
				default:
					if res != nil {
						s.w.result["late write refused"]++
					}
					k.Detach()
				}
			})
		})
	})
	s.after(s.w.cfg.TTL/2, func() {
		if !ended {
			k.Detach()
		}
	})
}

// greet opens or resumes a session.
func (k *socket) greet(c *znode.Command) {
	k.gate = zkconn.NewGate(zkconn.Time(k.s.w.cfg.TTL), k.now())
	k.change(c, func(o *znode.Outcome) {
		k.Holder, k.Outlet = znode.Holder{Session: c.Session, Attachment: o.Session.Attachment}, k
		if k.closed || !k.s.hub.Add(k.s.store.Tree(), &k.Client) {
			k.Detach()
			return
		}
		k.s.sockets = append(slices.DeleteFunc(k.s.sockets, func(other *socket) bool { return other.closed }), k)
		k.out.Reply(helloXid, 0, zkwire.OK)
		k.pump()
	})
}

// receive takes frames from the client.
func (k *socket) receive(frames []byte) {
	for n := 0; len(frames) > 0; frames = frames[n:] {
		n = zkwire.FrameLength(frames)
		q, _ := zkwire.Parse(frames[4:n]) // the simulator has written it
		k.requests = append(k.requests, q)
	}
	if !k.busy && !k.closed {
		k.handle()
	}
}

// handle handles the requests that have arrived, until it has to wait for a command.
func (k *socket) handle() {
	if len(k.requests) > 0 {
		k.gate.Heard(k.now())
	}
	for len(k.requests) > 0 && !k.busy && !k.closed {
		n, _ := zkconn.Together(k.requests)
		batch := k.requests[:max(n, 1)]
		if k.requests = k.requests[len(batch):]; n == 0 {
			k.s.hub.Answer(k.s.store.Tree(), &k.Client, &batch[0], &k.out)
			continue
		}
		command := &znode.Command{Verb: znode.Write, Holder: k.Holder}
		b := k.s.hub.Expect(&k.Client, command, batch)
		k.change(command, func(*znode.Outcome) {
			if !b.Answer(func(reply []byte) { k.out.Raw(string(reply)) }, k.readBetween) {
				k.Detach()
			}
			b.End()
			k.gate.Answered(k.now())
			k.handle()
		})
	}
	k.pump()
}

func (k *socket) readBetween(t *znode.Tree, q *zkwire.Request) bool {
	k.s.w.result["read between writes"]++
	return k.s.hub.Answer(t, &k.Client, q, &k.out)
}

// pump sends what the gate allows, and begins a renewal that is due.
func (k *socket) pump() {
	now := k.now()
	if len(k.out.Bytes) > 0 && !k.closed && k.gate.Open(now) {
		k.peer.deliver(k.out.Bytes, false)
		k.out.Bytes = nil
	}
	switch due := k.gate.Due(now, len(k.out.Bytes) > 0 && !k.closed); {
	case due <= now:
		k.renew(k.gate.Begin(now))
	case due != zkconn.Never:
		k.s.wakeBy(&k.alarm, Time(due), func() { k.s.after(0, k.pump) })
	}
}

func (k *socket) renew(limit zkconn.Time) {
	s, ended := k.s, false
	confirm := func(how string) {
		s.w.result[how]++
		ended = true
		k.gate.Confirm()
		s.after(0, k.pump)
	}
	s.loop.Read(group, &replica.Request{Note: leases.SessionRenewal([]store.Lease{store.Lease(k.Session)}), Waiter: waiter(func(r replica.Result) {
		switch standing := zkconn.StandingOf(s.store, k.Holder); {
		case r.Err != nil:
		case standing == zkconn.Kept:
			confirm("session renewed by a read")
		case standing == zkconn.Lapsing:
			s.write(store.EncodeTree(nil, &znode.Command{Verb: znode.Keep, Sessions: []int64{k.Session}}), func(res *store.Result) {
				if res != nil && zkconn.StandingOf(s.store, k.Holder) != zkconn.Gone {
					confirm("session renewed in the log")
				}
			})
		}
	})})
	s.turn()
	s.after(s.clock.when(Time(limit))-s.w.now, func() {
		if !ended {
			s.w.result["renewal overdue"]++
			k.Detach()
		}
	})
}

// Notify implements zkconn.Outlet, as do the next methods.
func (k *socket) Notify(c *znode.Change, _ bool) { k.out.Event(c.Zxid, c.Event, c.Path) }

func (k *socket) Charge(int64) bool { return true }

func (k *socket) Detach() {
	if !k.closed {
		k.closed = true
		k.peer.hangUp()
	}
}

// passOn gives the hub what a command has done to the tree.
func (s *server) passOn(o *znode.Outcome) {
	if o == nil {
		return
	}
	s.hub.Applied(o)
	s.c.noteSessions(s, o)
	for _, k := range s.sockets {
		s.after(0, k.pump)
	}
}
