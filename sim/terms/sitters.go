package terms

import (
	"slices"
	"strconv"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// Sitters are clients of ZooKeeper's protocol. They keep time as Java's does: they ping after a third of the
// timeout, and give a connection up after two thirds without a byte. Each competes for the node /master, sends
// numbered writes with many in flight, and watches a node that all write.

const (
	sittersAtOnce = 4
	helloXid      = -100
	masterPath    = "/master"
	sharedPath    = "/shared"
)

// sitter is a client with one session. Its times are on the world's clock.
type sitter struct {
	c       *cluster
	session int64
	opened  bool // it was told that its session exists
	ended   Time // when a server first applied the end of the session, or 0
	gone    bool // it has died, or was told that
	stuck   Time // until when it reaches no other server
	line    *line

	zxid    int64
	holds   bool  // its node /master was seen on this connection
	written int32 // the number of its latest write; -1 until it has read that on this connection
	watched int32 // the version of sharedPath that it watches, or -1
}

// line is a client's end of a connection.
type line struct {
	*sitter
	socket      *socket
	heard, said Time
	greeted     bool
	mute        bool // nothing reaches the server any more
	up          pipe
	down        Time // when the latest bytes arrive at the client
	pending     []func(zkwire.Code, *zkwire.Reader)
	xid         int32
}

func (c *cluster) newSitter() {
	t := &sitter{c: c, watched: -1}
	c.sitters = append(c.sitters, t)
	t.connect()
	t.tick()
}

func (t *sitter) ownPath() string { return "/own" + strconv.FormatInt(t.session, 10) }

// trusts reports whether the client takes its session for alive.
func (t *sitter) trusts() bool {
	return !t.gone && t.line != nil && t.line.greeted && t.c.w.now < t.line.heard+t.c.w.cfg.TTL*2/3
}

// connect gives the connection up, and tries any server.
func (t *sitter) connect() {
	w, s := t.c.w, t.c.members()[t.c.w.rand.IntN(machines)].server
	if t.line, t.holds, t.written = nil, false, -1; s == nil || w.now < t.stuck {
		return
	}
	l := &line{sitter: t, heard: w.now - w.cfg.TTL/3, up: pipe{to: s.process}}
	l.socket, t.line = &socket{s: s, peer: l}, l
	hello := &znode.Command{Verb: znode.Attach, Holder: znode.Holder{Session: t.session}, Timeout: int64(w.cfg.TTL / millisecond), Zxid: t.zxid}
	if !t.opened { // an earlier attempt may have opened a session of which it will never learn
		t.c.lastLease++
		t.session, t.ended = int64(t.c.lastLease), 0
		hello.Verb, hello.Session = znode.Open, t.session
	}
	l.toServer(func() { l.socket.greet(hello) })
}

// tick does what is due, again and again.
func (t *sitter) tick() {
	w := t.c.w
	switch l := t.line; {
	case t.gone:
		return
	case l == nil || w.now >= l.heard+w.cfg.TTL*2/3:
		t.connect()
	case l.greeted && !w.over && t.written >= 0 && w.rand.IntN(25) == 0:
		l.work()
	case l.greeted && w.now >= l.said+w.cfg.TTL/3-w.cfg.TTL/50:
		l.ask(zkwire.Request{Op: zkwire.OpPing}, nil)
	}
	w.at(w.now+w.cfg.TTL/50, t.tick)
}

// toServer delivers to the server in order, at times very late.
func (l *line) toServer(do func()) {
	if s := l.socket.s; !l.mute {
		l.up.send(s.w.delay(), func() {
			if !s.stopped {
				do()
			}
		})
	}
}

// toClient delivers to the client in order, within the twelfth of the timeout that the rules leave for that.
func (l *line) toClient(do func()) {
	w := l.c.w
	l.down = max(l.down, w.now+min(w.delay(), w.cfg.TTL/25))
	w.at(l.down, func() {
		if !l.gone && l.line == l && w.now < l.heard+w.cfg.TTL*2/3 {
			do()
		}
	})
}

func (l *line) hangUp() { l.toClient(func() { l.line = nil }) }

// ask sends a request, whose reply goes to a function unless that is nil.
func (l *line) ask(q zkwire.Request, replied func(zkwire.Code, *zkwire.Reader)) {
	var w zkwire.Writer
	l.xid++
	q.Xid, l.said, l.pending = l.xid, l.c.w.now, append(l.pending, replied)
	w.Request(&q)
	l.toServer(func() { l.socket.receive(w.Bytes) })
}

// deliver sends the client frames, or tells it that its session has expired.
func (l *line) deliver(frames []byte, expired bool) {
	l.toClient(func() {
		if expired {
			l.expire()
			return
		}
		l.heard = l.c.w.now
		for n := 0; len(frames) > 0; frames = frames[n:] {
			n = zkwire.FrameLength(frames)
			l.read(&zkwire.Reader{Rest: frames[4:n]})
		}
		l.c.checkSitters()
	})
}

func (l *line) expire() {
	w := l.c.w
	if l.gone = true; l.ended == 0 {
		w.failf("session %d is told that it has expired, and has not", l.session)
	}
	w.result["told"]++
	l.c.newSitter()
}

func (l *line) read(r *zkwire.Reader) {
	switch xid, zxid, code := r.Int(), r.Long(), zkwire.Code(r.Int()); {
	case xid == helloXid:
		l.begin()
	case xid == zkwire.EventXid:
		l.c.w.result["event"]++
		if _, _, path := r.Int(), r.Int(), r.Text(); path == sharedPath {
			l.watched = -1
		} else {
			l.compete()
		}
	case xid != l.xid-int32(len(l.pending))+1 || zxid < l.zxid:
		l.c.w.failf("session %d gets the reply %d with zxid %d out of order", l.session, xid, zxid)
	default:
		replied := l.pending[0]
		if l.zxid, l.pending = zxid, l.pending[1:]; replied != nil {
			replied(code, r)
		}
	}
}

func create(path string, flags int32) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpCreate, Path: path, Number: flags, ACL: znode.ACL("").List()}
}

// begin sends what a client sends on a new connection.
func (l *line) begin() {
	if l.opened {
		l.c.w.result["resumed"]++
	}
	if l.greeted, l.opened, l.said = true, true, l.c.w.now; l.watched >= 0 {
		l.ask(zkwire.Request{Op: zkwire.OpSetWatches, Known: &zkwire.KnownWatches{Zxid: l.zxid, Data: []string{sharedPath}}}, nil)
	}
	l.ask(create(sharedPath, 0), nil)
	l.ask(create(l.ownPath(), zkwire.Ephemeral), nil)
	l.ask(zkwire.Request{Op: zkwire.OpExists, Path: l.ownPath()}, func(_ zkwire.Code, r *zkwire.Reader) { l.written = r.Stat().Version })
	l.compete()
}

func (l *line) compete() {
	l.ask(create(masterPath, zkwire.Ephemeral), nil)
	l.ask(zkwire.Request{Op: zkwire.OpExists, Path: masterPath, Watch: true}, func(code zkwire.Code, r *zkwire.Reader) {
		if l.holds = r.Stat().Owner == l.session; l.holds {
			l.c.w.result["master"]++
		} else if code == zkwire.NoNode {
			l.compete()
		}
	})
}

// work sends some requests without waiting. The version of its own node counts its writes, so a hole or a late write shows there.
func (l *line) work() {
	w := l.c.w
	for range 1 + w.rand.IntN(8) {
		switch q := (zkwire.Request{Op: zkwire.OpSet, Path: sharedPath, Number: zkwire.AnyVersion}); w.rand.IntN(5) {
		case 0:
			l.ask(q, nil)
		case 1:
			l.ask(zkwire.Request{Op: zkwire.OpExists, Path: sharedPath, Watch: true}, func(_ zkwire.Code, r *zkwire.Reader) { l.sawShared(r.Stat().Version) })
		default:
			if q.Path = l.ownPath(); w.rand.IntN(3) == 0 {
				q.Op = zkwire.OpExists
			} else {
				l.written++
			}
			want := l.written
			l.ask(q, func(code zkwire.Code, r *zkwire.Reader) {
				if got := r.Stat().Version; code != zkwire.OK || got != want {
					w.failf("session %d sees its write %d instead of %d, with the code %d", l.session, got, want, code)
				}
				w.result["request"]++
			})
		}
	}
}

func (l *line) sawShared(version int32) {
	if l.watched >= 0 && version != l.watched {
		l.c.w.failf("session %d sees version %d before the event that ends version %d", l.session, version, l.watched)
	}
	l.watched = version
}

// noteSessions records the sessions that a server has ended, and checks that ephemeral nodes last exactly as long.
func (c *cluster) noteSessions(s *server, o *znode.Outcome) {
	tree := s.store.Tree()
	for _, t := range c.sitters {
		_, exists := tree.Session(t.session)
		deleted := slices.ContainsFunc(o.Changes, func(change znode.Change) bool { return change.Event == zkwire.Deleted && change.Path == t.ownPath() })
		if exists && deleted || !exists && tree.Get(t.ownPath()) != nil {
			c.w.failf("session %d and its ephemeral node do not end together", t.session)
		}
		if !exists && t.ended == 0 && slices.Contains(o.Detached, t.session) {
			t.ended = c.w.now
			c.w.result["session"]++
		}
	}
	c.checkSitters()
}

// checkSitters checks that nobody trusts a session that has ended, and that there is at most one master.
func (c *cluster) checkSitters() {
	masters := 0
	for _, t := range c.sitters {
		if t.trusts() && t.ended != 0 {
			c.w.failf("session %d has ended %d µs ago, and its client trusts it", t.session, (c.w.now-t.ended)/1000)
		}
		if t.trusts() && t.holds {
			masters++
		}
	}
	if masters > 1 {
		c.w.failf("there are %d masters", masters)
	}
}
