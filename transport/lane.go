package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// lane is the sending half of a lane to a peer: a queue, and the goroutine that keeps a
// connection and writes the queue to it.
type lane struct {
	t          *Transport
	peer       *peer
	id         Lane
	queue      *queue
	dialSignal chan struct{} // has room for one; ends a pause between dials
	lastAddr   string        // the address that was connected last; used by loop only
	shortLinks int           // successive connections that did not last; used by loop only
	silent     bool          // the peer's only address has just not answered in time; used by loop only
	sent       sent

	idleMu sync.Mutex // guards: idle; held while send writes to it
	idle   *link      // the connection, while writeQueue sleeps

	cancelDial context.CancelFunc // guarded by Transport.mu; cancels the current dial
	link       *link              // guarded by Transport.mu; the current connection, or the last one
}

// sent are the counters of a lane, for Stats.
type sent struct {
	connected               atomic.Bool
	dials, connects         atomic.Uint64
	refused                 atomic.Uint64
	frames, messages, bytes atomic.Uint64
	handshake               atomic.Int64 // ns
}

var errDialCanceled = errors.New("the dial was canceled")

func newLane(t *Transport, p *peer, id Lane) *lane {
	return &lane{t: t, peer: p, id: id, queue: newQueue(id, &t.limits), dialSignal: make(chan struct{}, 1), cancelDial: func() {}}
}

// loop connects and reconnects until the peer is removed.
func (l *lane) loop() {
	for attempt := 0; l.peer.ctx.Err() == nil; attempt++ {
		began := time.Now()
		lasted, refused := l.connectOnce()
		if lasted {
			attempt = 0
		}
		l.pause(began, attempt, refused)
	}
	l.queue.clear()
}

// connectOnce dials the peer's addresses in turn until one answers, and uses that
// connection until it closes. If several in a row did not last, it continues with the next
// address. It reports whether a connection lasted, and whether an address refused this node
// for a reason that only an operator can resolve.
func (l *lane) connectOnce() (lasted, refused bool) {
	var tried []string
	began, limit := time.Now(), l.t.limits.HandshakeTimeout
	if l.silent { // it may only be far away
		l.silent, limit = false, silentFactor*limit
	}
	for l.peer.ctx.Err() == nil {
		l.t.mu.Lock()
		addr := l.peer.addrs.next(l.lastAddr, tried)
		l.t.mu.Unlock()
		if addr == "" {
			break
		}
		tried = append(tried, addr)
		k, err := l.dial(l.peer.ctx, addr, limit)
		if err != nil {
			l.queue.clear()
			refused = l.dialFailed(addr, err) || refused
			continue
		}
		start := time.Now()
		l.useLinks(k)
		if time.Since(start) > backoffMax {
			l.shortLinks = 0
			return true, false
		}
		if l.shortLinks < shortMax {
			l.shortLinks++
			return false, false
		}
	}
	// With several addresses, a long wait for one would delay the others.
	l.silent = len(tried) == 1 && time.Since(began) >= l.t.limits.HandshakeTimeout
	return false, refused
}

// useLinks writes the queue to k until it closes, and then to the connections that replace
// it.
func (l *lane) useLinks(k *link) {
	for k != nil {
		l.lastAddr = k.addr
		l.t.mu.Lock()
		l.link = k
		l.t.mu.Unlock()
		done := make(chan *link)
		l.t.tasks.Go(func() { done <- l.writeQueue(k) })
		next := l.preferRecorded(k)
		k.conn.Close()
		if second := <-done; next == nil {
			next = second
		} else if second != nil {
			l.t.closeConn(second.conn)
			l.t.presence.leave(second)
		}
		k = next
	}
}

// preferRecorded returns nil when k has closed. If k never led to the recorded address, it
// dials that one from time to time, and returns the new connection when the peer answers
// there. Until then k remains in use.
func (l *lane) preferRecorded(k *link) *link {
	tick := time.NewTicker(homeEvery)
	defer tick.Stop()
	there := false
	for first := true; ; first = false {
		l.t.mu.Lock()
		addr := l.peer.addrs.recorded
		l.t.mu.Unlock()
		there = there || addr == k.addr
		if !there && !first && addr != "" {
			ctx, cancel := context.WithCancel(l.peer.ctx)
			stop := context.AfterFunc(k.open, func() { time.AfterFunc(handOver, cancel) })
			next, err := l.dial(ctx, addr, l.t.limits.HandshakeTimeout)
			stop()
			cancel()
			if err == nil {
				return next
			}
			l.dialFailed(addr, err)
		}
		select {
		case <-k.open.Done():
			return nil
		case <-l.dialSignal:
		case <-tick.C:
		}
	}
}

// dialFailed counts and logs a failed dial. It reports whether this node was refused for a
// reason that only an operator can resolve.
func (l *lane) dialFailed(addr string, err error) (refused bool) {
	if errors.Is(err, errDialCanceled) {
		return false
	}
	if errors.Is(err, errNotTCP) {
		return true
	}
	l.t.mu.Lock()
	given := l.peer.addrs.configured(addr)
	l.t.mu.Unlock()
	where := "" // hellos can name any number of other addresses
	if given {
		where = addr
	}
	times := l.t.logLimiter.due(l.t.noticeOf(l.peer.id, where, reasonOf(err)), time.Now())
	var r *RefusedError
	if !errors.As(err, &r) {
		level := slog.LevelInfo
		if refused = errors.Is(err, ErrMagic) || errors.Is(err, ErrVersion) || errors.Is(err, errCopy) || errors.Is(err, errNotAdmitted) || secure.IsRefusal(err); refused {
			level = slog.LevelWarn
		}
		if times > 0 {
			l.t.log.Log(context.Background(), level, "peer not reached", "peer", l.t.peerName(l.peer.id), "addr", addr, "err", err, "times", times)
		}
		return refused
	}
	l.sent.refused.Add(1)
	if times > 0 {
		l.t.log.Warn("refused by a peer", "peer", l.t.peerName(l.peer.id), "addr", addr, "reason", r.Refusal.String(), "err", err, "times", times)
	}
	if given && l.t.cfg.Refused != nil {
		l.t.cfg.Refused(l.peer.id, r.Refusal, r.Sentence)
	}
	return true
}

// pause waits for the next attempt: 5 ms from the beginning of the last one, doubled with
// every attempt up to 500 ms, or 2 s after a refusal. Up to half of that is omitted at
// random, so that peers do not dial each other at the same moment. After a death it lasts at
// least deathRest. dialNow ends the pause.
func (l *lane) pause(began time.Time, attempt int, refused bool) {
	d := min(backoffMin<<min(attempt, 10), backoffMax)
	if refused {
		d = refusedPause
	}
	left := d/2 + rand.N(d/2) - time.Since(began)
	if l.peerDied() {
		left = max(left, deathRest)
	}
	if left <= 0 {
		return
	}
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-l.dialSignal:
	case <-l.peer.ctx.Done():
	}
}

// peerDied reports whether the process of the last connection has certainly ended.
func (l *lane) peerDied() bool {
	l.t.mu.Lock()
	defer l.t.mu.Unlock()
	return l.peer.died && l.link != nil && l.link.hello.Process == l.peer.ended
}

// dialNow ends the current pause, or else the next one.
func (l *lane) dialNow() {
	select {
	case l.dialSignal <- struct{}{}:
	default: // a signal is pending
	}
}

// dial connects to an address and exchanges hellos, within a limit.
func (l *lane) dial(ctx context.Context, addr string, limit time.Duration) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	l.t.mu.Lock()
	l.cancelDial = cancel
	l.t.mu.Unlock()
	dial, segment := l.t.cfg.Dial, uint16(0)
	if l.id.isLife() {
		segment = network.DrawSegment()
		dial = overTLS(l.t.cfg.Keys, onlyTCP(network.NewDialer(l.t.limits.HandshakeTimeout, segment)))
	}
	began := time.Now()
	conn, err := l.connect(ctx, addr, dial, limit/2)
	switch {
	case err != nil && ctx.Err() == context.Canceled:
		return nil, errDialCanceled
	case err != nil && ctx.Err() != nil:
		return nil, fmt.Errorf("no answer within %v", limit)
	case err != nil:
		return nil, err
	case !l.t.addConn(conn):
		conn.Close()
		return nil, errDialCanceled
	}
	var signs network.Signs
	if l.id.isLife() {
		tcp := below(conn).(*net.TCPConn)
		if tcp.SetLinger(0) == nil { // only the holder may end it in good order
			signs = network.SignsOf(tcp, segment, time.Since(began))
		}
	}
	// The hellos get more time only if the connection has shown that the peer is far away.
	// With TLS, they take two round trips.
	ctx, stop := context.WithTimeout(ctx, max(l.t.limits.HandshakeTimeout, 3*time.Since(began)))
	defer stop()
	return l.greet(ctx, conn, addr, signs)
}

// greet exchanges hellos on a connection that addConn has added, and closes it if that fails. signs are for a life lane.
func (l *lane) greet(ctx context.Context, conn net.Conn, addr string, signs network.Signs) (*link, error) {
	start := time.Now()
	greeted := context.AfterFunc(ctx, func() { conn.Close() })
	hello, err := l.exchangeHellos(conn, addr)
	if !greeted() {
		err = errDialCanceled
		if ctx.Err() == context.DeadlineExceeded {
			err = fmt.Errorf("the hello was not answered within %v", l.t.limits.HandshakeTimeout)
		}
	}
	if err != nil {
		l.t.closeConn(conn)
		return nil, err
	}
	l.sent.handshake.Store(int64(time.Since(start)))
	k := &link{conn: conn, hello: hello, addr: addr, prompt: network.PromptOf(conn)}
	if err := l.t.verify(k); err != nil {
		l.t.closeConn(conn)
		return nil, err
	}
	if l.t.copyIsAlive(&hello) {
		l.t.closeConn(conn)
		return nil, errCopy
	}
	if l.id.isLife() {
		if err := l.t.holdLife(l.id, k, signs); err != nil {
			return nil, err
		}
	}
	l.sent.connects.Add(1)
	k.open, k.close = context.WithCancel(context.Background())
	l.t.presence.join(k)
	return k, nil
}

// connect returns the first connection, or the first error, of several dials of an address.
// It starts another dial after a while, and when the peer shows that it is there: the
// packet that opens a connection may be lost, and the kernel repeats it only after 1, 3 and
// 7 s. Each dial may take up to limit.
func (l *lane) connect(ctx context.Context, addr string, dial dialFunc, limit time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	first := make(chan result)
	var latest time.Time
	next := time.NewTimer(dialAgain)
	defer next.Stop()
	start := func() {
		latest = time.Now()
		next.Reset(dialAgain)
		l.sent.dials.Add(1)
		l.t.tasks.Go(func() {
			brief, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			conn, err := dial(brief, addr)
			end, _ := brief.Deadline() // a socket may report it before the context does
			if err != nil && (brief.Err() != nil || !time.Now().Before(end)) {
				return // other dials are in progress, or ctx has ended
			}
			select {
			case first <- result{conn, err}:
			case <-ctx.Done():
				if err == nil {
					conn.Close()
				}
			}
		})
	}
	start()
	for {
		select {
		case <-next.C:
			start()
		case <-l.dialSignal:
			if left := dialSoon - time.Since(latest); left > 0 {
				next.Reset(left)
			} else {
				start()
			}
		case r := <-first:
			return r.conn, r.err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// exchangeHellos sends this node's hello and reads the peer's.
func (l *lane) exchangeHellos(conn net.Conn, addr string) (Hello, error) {
	if err := l.t.admitDialed(conn, addr); err != nil {
		return Hello{}, err
	}
	mine := l.t.hello(l.peer.id, l.id)
	var h Hello
	_, err := conn.Write(appendHello(nil, &mine))
	if err == nil {
		h, _, err = PeekHello(conn)
	}
	var refused *RefusedError
	switch {
	case errors.As(err, &refused):
		return h, err
	case errors.Is(err, ErrMagic), errors.Is(err, ErrVersion), errors.Is(err, ErrMalformed):
		l.t.totals.malformed.Add(1)
		return h, fmt.Errorf("read the peer's hello: %w", err)
	case err == io.EOF:
		return h, errors.New("the peer has closed the connection without an answer; its log may say why")
	case err != nil:
		return h, fmt.Errorf("exchange hellos: %w", err)
	}
	if refusal, _ := checkHello(&mine, &h, l.t.peerName); refusal != 0 || h.From != l.peer.id || h.Lane != l.id {
		l.t.totals.malformed.Add(1)
		return h, fmt.Errorf("%w: the peer's hello does not match this node's", ErrMalformed)
	}
	return h, nil
}

// writeQueue writes the queue to k until it closes. Another goroutine reads from k, and so
// notices at once when the other side closes it. It returns the connection that has replaced a
// stalled k, or nil.
func (l *lane) writeQueue(k *link) (second *link) {
	l.sent.connected.Store(true)
	l.noteConnection(k, 1, "peer connected", nil)
	defer l.t.closeConn(k.conn)
	defer context.AfterFunc(l.peer.ctx, func() { k.conn.Close() })()
	l.t.tasks.Go(func() { l.readQuestions(k) })
	for k.open.Err() == nil {
		if l.stalled(k) {
			second = l.dialSecond(k)
		}
		if second != nil || l.flush(k) != nil {
			k.conn.Close() // readQuestions notices it
			<-k.open.Done()
			break
		}
		l.setIdle(k)
		select {
		case <-l.queue.wake:
		case <-k.open.Done():
		}
		l.setIdle(nil)
	}
	return second
}

// flush answers the questions on k, and writes what is queued.
func (l *lane) flush(k *link) error {
	if err := l.writeKept(k); err != nil {
		return err
	}
	for range k.questions.Swap(0) {
		if err := l.write(k.conn, make([]byte, frameHeader)); err != nil {
			return err
		}
	}
	frames, messages := l.queue.take()
	if messages == 0 {
		return nil
	}
	if err := l.t.verify(k); err != nil {
		l.queue.lost(messages)
		return err
	}
	if err := l.write(k.conn, frames); err != nil {
		l.queue.lost(messages)
		return err
	}
	l.sent.messages.Add(uint64(messages))
	l.queue.give(frames)
	return nil
}

// readQuestions returns when the connection is closed, by either side. After its hello the
// other side may only send questions.
func (l *lane) readQuestions(k *link) {
	defer k.close()
	var err error
	for err == nil {
		var b [1]byte
		_, err = io.ReadFull(k.conn, b[:])
		switch {
		case err != nil:
		case b[0] == question:
			k.questions.Add(1)
			l.queue.signal()
		default:
			l.t.totals.malformed.Add(1)
			err = fmt.Errorf("%w: bytes after the peer's hello", ErrMalformed)
		}
	}
	k.conn.Close()
	l.sent.connected.Store(false)
	l.t.presence.leave(k)
	l.noteConnection(k, -1, "peer disconnected", err)
}

// noteConnection counts a lane's connection to the peer if by is 1, and its end if by is
// -1. It logs the first one and the last end; but if only a hello named the address, which
// may be a stranger's, only once in a while.
func (l *lane) noteConnection(k *link, by int, what string, err error) {
	l.t.mu.Lock()
	first := l.peer.reached == 0
	l.peer.reached += by
	edge := first || l.peer.reached == 0
	given := l.peer.addrs.configured(k.addr)
	closing := l.t.closed
	l.t.mu.Unlock()
	if closing {
		return
	}
	attrs := []any{"peer", l.t.peerName(l.peer.id), "boot", uint64(k.hello.Boot), "addr", k.addr}
	if err != nil {
		attrs = append(attrs, "err", err)
	}
	if n := l.t.noticeOf(l.peer.id, "", what); edge && (given || n != notice{} && l.t.logLimiter.due(n, time.Now()) > 0) {
		l.t.log.Info(what, attrs...)
		return
	}
	l.t.log.Debug(what, append(attrs, "lane", l.id.String())...)
}

// write fills in the headers of frames and writes them, in chunks, each with its own
// deadline.
func (l *lane) write(conn net.Conn, frames []byte) error {
	for len(frames) > 0 {
		frame := frames[:frameHeader+binary.LittleEndian.Uint32(frames)]
		frames = frames[len(frame):]
		sealFrame(frame)
		for rest := frame; len(rest) > 0; {
			if err := conn.SetWriteDeadline(time.Now().Add(l.t.limits.WriteTimeout)); err != nil {
				return err
			}
			n, err := conn.Write(rest[:min(len(rest), writeChunk)])
			if err != nil {
				return err
			}
			rest = rest[n:]
		}
		l.sent.frames.Add(1)
		l.sent.bytes.Add(uint64(len(frame)))
	}
	return nil
}
