package transport

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"veche/raft"
)

// accept accepts connections, and serves each in a goroutine of its own.
func (t *Transport) accept() {
	for {
		conn, err := t.cfg.Listener.Accept()
		switch {
		case err == nil:
			if k := t.track(conn); k != nil {
				t.tasks.Go(func() {
					defer t.closeAccepted(k)
					t.serve(k)
				})
			}
		case errors.Is(err, net.ErrClosed):
			return
		default:
			t.log.Error("a peer's connection could not be accepted", "err", err)
			timer := time.NewTimer(acceptPause)
			select {
			case <-timer.C:
			case <-t.ctx.Done():
				timer.Stop()
			}
		}
		if t.ctx.Err() != nil {
			return
		}
	}
}

// track adds an accepted connection. If there are too many then, it closes one that does
// not belong to a member. It returns nil if that was the new one, or if the Transport is
// closing.
func (t *Transport) track(conn net.Conn) *link {
	k := &link{conn: conn, from: sourceOf(conn.RemoteAddr()), done: make(chan struct{})}
	k.lastHeard.Store(t.now())
	surplus := t.addAccepted(k)
	if surplus == nil {
		return k
	}
	surplus.conn.Close()
	if t.ctx.Err() != nil {
		return nil
	}
	if times := t.logLimiter.due(notice{}, time.Now()); times > 0 {
		t.log.Warn("too many connections to the peer port; closed the longest silent one that does not belong to a member",
			"open", t.limits.Accepted, "from", surplus.from, "times", times)
	}
	if surplus == k {
		return nil
	}
	return k
}

// addAccepted adds an accepted connection, and returns the one to close for it, or nil if
// there is room.
func (t *Transport) addAccepted(k *link) (surplus *link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return k
	}
	t.accepted[k] = struct{}{}
	t.sources[k.from]++
	t.conns[k.conn] = struct{}{}
	if len(t.accepted) <= t.limits.Accepted {
		return nil
	}
	t.totals.crowded.Add(1)
	surplus = t.evictionCandidate(func(k *link) bool { return k.replaced || k.peer == nil || k.peer.stranger })
	t.removeAccepted(surplus)
	return surplus
}

// removeAccepted undoes addAccepted. Further calls do nothing. The caller holds mu.
func (t *Transport) removeAccepted(k *link) {
	if _, here := t.accepted[k]; !here {
		return
	}
	delete(t.accepted, k)
	delete(t.conns, k.conn)
	if t.sources[k.from]--; t.sources[k.from] == 0 {
		delete(t.sources, k.from)
	}
}

// evictionCandidate returns the accepted connection to close first among those for which
// may returns true, or nil if there is none: the one that has been silent longest, but
// before it those of a source that has more than an eighth of all places. So neither a
// flood nor patience keeps others out, and the few connections of one peer are not mistaken
// for a flood. The caller holds mu.
func (t *Transport) evictionCandidate(may func(*link) bool) (first *link) {
	most := 0
	for k := range t.accepted {
		if !may(k) {
			continue
		}
		n := max(t.sources[k.from], t.limits.Accepted/8)
		if n > most || n == most && k.lastHeard.Load() < first.lastHeard.Load() {
			first, most = k, n
		}
	}
	return first
}

// closeAccepted closes and removes an accepted connection.
func (t *Transport) closeAccepted(k *link) {
	k.conn.Close()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.removeAccepted(k)
}

// serve reads an accepted connection until it closes.
func (t *Transport) serve(k *link) {
	conn := k.conn
	conn.SetDeadline(time.Now().Add(t.limits.HandshakeTimeout)) // an error also appears in the next read
	h, head, err := PeekHello(conn)
	if errors.Is(err, ErrMagic) && t.serveClient(conn, head) {
		return
	}
	if err != nil {
		t.refuseBytes(conn, err)
		return
	}
	if h.Lane == laneRequests && t.cfg.Requests != nil {
		t.serveRequests(k, &h)
		return
	}
	if h.Lane == laneNotice && t.cfg.Notice != nil {
		sendNotice(conn, t.cfg.Keys, t.cfg.Notice)
		return
	}
	if t.cfg.Admit != nil { // first, since even a hello that is refused can stop this node
		if err := t.cfg.Admit(conn, ""); err != nil {
			t.refuse(conn, &h, RefusedCertificate, err.Error())
			return
		}
	}
	mine := t.hello(h.From, h.Lane)
	if refusal, sentence := checkHello(&mine, &h, t.peerName); refusal != 0 {
		if refusal == RefusedCluster && t.cfg.Foreign != nil {
			t.cfg.Foreign(h) // first, since refusing waits for the other side
		}
		if refusal == RefusedReceiver && t.isRecordedHere(h.To) {
			sentence = fmt.Sprintf("member %s asked for member %s, whose address member %s has now, which is expected while one replaces the other or after a move",
				t.peerName(h.From), t.peerName(h.To), t.peerName(mine.From))
		}
		t.refuse(conn, &h, refusal, sentence)
		if refusal == RefusedReceiver && h.Cluster != mine.Cluster && mine.Cluster == (raft.ClusterID{}) && t.cfg.Sought != nil {
			t.cfg.Sought(h)
		}
		return
	}
	k.hello = h
	if err := t.verify(k); err != nil {
		t.refuse(conn, &h, RefusedCertificate, err.Error())
		return
	}
	if h.Cluster != mine.Cluster && mine.Cluster == (raft.ClusterID{}) && t.cfg.Claimed != nil {
		t.cfg.Claimed(h)
	}
	if t.copyIsAlive(&h) {
		t.refuse(conn, &h, RefusedCopy, copySentence(t.peerName(h.From)))
		return
	}
	p, older := t.register(k)
	for p == nil {
		if !t.evictStranger() {
			return
		}
		p, older = t.register(k)
	}
	if _, err := conn.Write(appendHello(nil, &mine)); err != nil {
		t.unregister(k, p)
		close(k.done)
		return
	}
	conn.SetDeadline(time.Time{})
	t.greeted(k)
	t.presence.join(k)
	for _, o := range older {
		o.conn.Close()
		<-o.done // its messages must not be delivered after those of k
	}
	t.peerSeen(p, &h)
	if h.Lane.isLife() {
		err = t.readLife(k, p)
	} else {
		err = t.readFrames(k, p)
	}
	conn.Close()
	t.unregister(k, p)
	close(k.done)
	t.presence.leave(k)
	t.log.Debug("a peer's connection has closed", "peer", t.peerName(h.From), "lane", h.Lane.String(), "boot", uint64(h.Boot), "err", err)
}

// readFrames delivers the messages of a connection until it ends, and returns the error
// that ended it.
func (t *Transport) readFrames(k *link, p *peer) error {
	frames := newFrameReader(k.conn, laneFrameMax(k.hello.Lane, &t.limits))
	frames.large = &p.received.large
	for {
		payload, err := frames.next()
		if err == nil {
			err = t.verify(k)
		}
		if err == nil {
			err = t.deliver(k, p, payload)
		}
		switch {
		case err == nil:
			continue
		case errors.Is(err, ErrMalformed):
			t.totals.malformed.Add(1)
			p.received.malformed.Add(1)
			if errors.Is(err, raft.ErrNewer) && t.logLimiter.due(t.noticeOf(p.id, "", "newer"), time.Now()) > 0 {
				t.log.Warn("a peer's message was refused", "peer", t.peerName(p.id), "err", err)
			}
		case errors.Is(err, errMisaddressed):
			t.totals.misaddressed.Add(1)
			p.received.misaddressed.Add(1)
		}
		return err
	}
}

// deliver delivers the messages in the payload of a frame. An empty payload answers a
// question; see copies.go.
func (t *Transport) deliver(k *link, p *peer, payload []byte) error {
	if k.muted.Load() {
		return net.ErrClosed
	}
	k.lastHeard.Store(t.now())
	if k.late {
		k.late = false
		t.outlived(k, p)
	}
	p.received.frames.Add(1)
	p.received.bytes.Add(uint64(frameHeader + len(payload)))
	if len(payload) == 0 {
		return t.answered(k)
	}
	return decodeBatch(payload, k.hello.From, t.cfg.Self, &k.received, func(ms []raft.Message) {
		if !k.muted.Load() { // the last call may have been long
			p.received.messages.Add(uint64(len(ms)))
			t.cfg.Receive(ms)
		}
	})
}

// register adds a connection whose hello was accepted. It returns its peer, or nil if
// another stranger has to be removed first, and the connections that this one replaces:
// that of the same lane of the same process, and all of another process over the same data
// directory, which did not answer.
func (t *Transport) register(k *link) (p *peer, older []*link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := &k.hello
	p = t.peers[h.From]
	switch {
	case p == nil && t.strangers() >= t.limits.Strangers:
		return nil, nil
	case t.closed:
		return nil, nil
	case p == nil:
		p = t.addPeer(h.From)
		p.stranger = true
	}
	if h.Addr != "" {
		p.addrs.helloAddr = h.Addr
	}
	t.connect(p)
	k.peer, k.late = p, p.ended == h.Process
	for _, o := range t.heard[h.From] {
		o.replaced = o.replaced || o.hello.Lane == h.Lane
		if o.sameDirectory(h) || o.hello.Process == h.Process && o.hello.Lane == h.Lane {
			older = append(older, o)
		}
	}
	t.heard[h.From] = append(t.heard[h.From], k)
	return p, older
}

// evictStranger closes the connections of a stranger, to make room for another one. It
// returns false if there is none, or if the Transport is closing.
func (t *Transport) evictStranger() bool {
	t.mu.Lock()
	var leaving []*link
	if k := t.evictionCandidate(func(k *link) bool { return k.peer != nil && k.peer.stranger }); k != nil {
		leaving = slices.Clone(t.heard[k.hello.From])
	}
	t.mu.Unlock()
	for _, k := range leaving {
		k.conn.Close()
		<-k.done
	}
	return len(leaving) > 0 && t.ctx.Err() == nil
}

// greeted notes that k may be asked questions. Nothing answers on a life lane.
func (t *Transport) greeted(k *link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k.greeted = !k.hello.Lane.isLife()
}

// unregister undoes register.
func (t *Transport) unregister(k *link, p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k.peer = nil
	id := k.hello.From
	t.heard[id] = slices.DeleteFunc(t.heard[id], func(o *link) bool { return o == k })
	if len(t.heard[id]) == 0 {
		delete(t.heard, id)
	}
	if now := t.peers[id]; now != nil {
		t.forgetIfUnheard(now)
	}
}

// strangers returns the number of strangers. The caller holds mu.
func (t *Transport) strangers() (n int) {
	for _, p := range t.peers {
		if p.stranger {
			n++
		}
	}
	return n
}

// isRecordedHere reports whether the recorded address of a peer is this node's own.
func (t *Transport) isRecordedHere(id raft.NodeID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[id]
	return p != nil && t.cfg.Advertise != "" && slices.Contains(strings.Split(p.addrs.recorded, ","), t.cfg.Advertise)
}

// refuse refuses a hello, and sends the reason.
func (t *Transport) refuse(conn net.Conn, h *Hello, r Refusal, sentence string) {
	t.noteRefusal(conn, h.From, r, sentence)
	hangUp(conn, appendRefusal(nil, r, sentence))
}

// noteRefusal counts a refusal, and logs it unless the same one was logged recently.
func (t *Transport) noteRefusal(conn net.Conn, peer raft.NodeID, r Refusal, sentence string) {
	t.totals.refused[r].Add(1)
	if times := t.logLimiter.due(t.noticeOf(peer, "", r.String()), time.Now()); times > 0 {
		t.log.Warn("refused a connection", "peer", t.peerName(peer), "from", conn.RemoteAddr(), "reason", r.String(), "err", sentence, "times", times)
	}
}

// refuseBytes refuses a connection that did not begin with a hello of this version.
func (t *Transport) refuseBytes(conn net.Conn, err error) {
	var refusal *RefusedError
	switch {
	case errors.Is(err, ErrMagic):
		t.noteRefusal(conn, 0, RefusedMagic, err.Error())
	case errors.Is(err, ErrVersion):
		t.refuse(conn, &Hello{}, RefusedVersion, err.Error())
	case errors.Is(err, ErrMalformed), errors.As(err, &refusal):
		t.totals.malformed.Add(1)
	default:
		t.totals.unfinished.Add(1) // it was closed or timed out
	}
}

// hangUp writes a last answer and waits until the other side closes the connection. Closing
// it while received bytes are unread would reset it, and the answer could be lost. Up to
// the deadline, and up to a buffer's size, received bytes are discarded.
func hangUp(conn net.Conn, answer []byte) {
	if _, err := conn.Write(answer); err != nil {
		return // the connection is closed
	}
	io.Copy(io.Discard, io.LimitReader(conn, readBuffer)) // the caller closes in any case
}
