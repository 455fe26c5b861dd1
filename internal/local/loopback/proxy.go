package loopback

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Link is one direction between two servers.
type Link struct{ From, To string }

// Proxy is the network between the servers: for each server a port that
// the others dial, and behind it the server's real one. Any direction between
// two servers can be cut. A cut is what a split network does: bytes, ends of
// connections and new connections are held back, and neither side is told. On heal
// everything that was held flows on, in order; no byte is lost or changed.
type Proxy struct {
	// identify reads the first bytes of a connection and returns who dials. It
	// returns the bytes it took. Not nil.
	identify func(io.Reader) (from string, raw []byte, err error)

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu        sync.Mutex // guards: all below
	cuts      map[Link]chan struct{}
	slows     map[Link]time.Duration
	listeners []net.Listener
	conns     map[net.Conn]bool
	closed    bool
}

// NewProxy returns a proxy without servers. identify reads the first bytes of a connection, and
// returns the name of the server that dials and the bytes it has read.
func NewProxy(identify func(io.Reader) (string, []byte, error)) *Proxy {
	ctx, cancel := context.WithCancel(context.Background())
	return &Proxy{
		identify: identify,
		ctx:      ctx,
		cancel:   cancel,
		cuts:     map[Link]chan struct{}{},
		slows:    map[Link]time.Duration{},
		conns:    map[net.Conn]bool{},
	}
}

// Serve forwards what l accepts to target, which belongs to the server to. It
// returns at once.
func (p *Proxy) Serve(l net.Listener, to, target string) {
	p.mu.Lock()
	p.listeners = append(p.listeners, l)
	p.mu.Unlock()
	p.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				if errors.Is(err, net.ErrClosed) || p.ctx.Err() != nil {
					return
				}
				p.pause(proxyAcceptRetry)
				continue
			}
			if p.own(c) {
				p.wg.Go(func() { p.carry(c, to, target) })
			}
		}
	})
}

// Cut holds back everything on its way over l from now on.
func (p *Proxy) Cut(l Link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cuts[l] == nil {
		p.cuts[l] = make(chan struct{})
	}
}

// Heal lets everything on l flow again.
func (p *Proxy) Heal(l Link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.cuts[l]; c != nil {
		close(c)
		delete(p.cuts, l)
	}
}

// Slow makes bytes on l take longer from now on: whatever is read at once waits
// together, so a byte waits for by, or for twice that.
func (p *Proxy) Slow(l Link, by time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slows[l] = by
}

// slowness is by how much l is slow.
func (p *Proxy) slowness(l Link) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.slows[l]
}

// HealAll lets everything flow again, and at once.
func (p *Proxy) HealAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l, c := range p.cuts {
		close(c)
		delete(p.cuts, l)
	}
	clear(p.slows)
}

// HangUp ends all connections in good order, as some proxies do with idle ones.
func (p *Proxy) HangUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		c.Close()
	}
}

// isCut reports whether l is cut.
func (p *Proxy) isCut(l Link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cuts[l] != nil
}

// Close ends all connections and waits for its goroutines.
func (p *Proxy) Close() {
	p.cancel()
	p.mu.Lock()
	p.closed = true
	for _, l := range p.listeners {
		l.Close()
	}
	p.mu.Unlock()
	p.HangUp()
	p.wg.Wait()
}

// own records a connection, to be closed by close, or closes it now if the
// proxy has ended or is full.
func (p *Proxy) own(c net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.conns) >= maxProxyConns {
		c.Close()
		return false
	}
	p.conns[c] = true
	return true
}

func (p *Proxy) drop(c net.Conn) {
	c.Close()
	p.mu.Lock()
	delete(p.conns, c)
	p.mu.Unlock()
}

// pass waits until l is not cut. It reports false when the proxy has ended.
func (p *Proxy) pass(l Link) bool {
	for {
		p.mu.Lock()
		c := p.cuts[l]
		p.mu.Unlock()
		if c == nil {
			return p.ctx.Err() == nil
		}
		select {
		case <-c:
		case <-p.ctx.Done():
			return false
		}
	}
}

func (p *Proxy) pause(d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-p.ctx.Done():
	}
}

// carry moves the bytes of one connection until both directions have ended.
func (p *Proxy) carry(near net.Conn, to, target string) {
	defer p.drop(near)
	near.SetReadDeadline(time.Now().Add(proxyHelloMax))
	from, raw, err := p.identify(near)
	if err != nil {
		return
	}
	near.SetReadDeadline(time.Time{})

	out, back := Link{from, to}, Link{to, from}
	more, ok := p.hold(near, out, back)
	if !ok {
		return
	}
	raw = append(raw, more...)
	far, err := (&net.Dialer{Timeout: proxyDialMax}).DialContext(p.ctx, "tcp", target)
	if err != nil {
		reset(near) // what a closed port would have answered
		return
	}
	if !p.own(far) {
		return
	}
	defer p.drop(far)
	if _, err := far.Write(raw); err != nil {
		return
	}
	var both sync.WaitGroup
	both.Go(func() { p.pump(far, near, out, back) })
	both.Go(func() { p.pump(near, far, back, out) })
	both.Wait()
}

// hold keeps a new connection waiting while either direction is cut, for a
// connection begins with a packet each way. It returns what the dialer sent
// meanwhile, and false when the dialer gave up: then the other side need never
// hear of it.
func (p *Proxy) hold(near net.Conn, out, back Link) (sent []byte, ok bool) {
	if !p.isCut(out) && !p.isCut(back) {
		return nil, true
	}
	healed := make(chan bool, 1)
	p.wg.Go(func() {
		whole := p.pass(out) && p.pass(back)
		near.SetReadDeadline(time.Unix(1, 0)) // wakes the read below, before it is undone there
		healed <- whole
	})
	buf := make([]byte, proxyBuffer)
	for len(sent) < proxyBuffer { // beyond that the dialer's buffers fill up
		n, err := near.Read(buf[:proxyBuffer-len(sent)])
		sent = append(sent, buf[:n]...)
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, false
		}
		if err != nil {
			break
		}
	}
	ok = <-healed
	near.SetReadDeadline(time.Time{})
	return sent, ok
}

// pump moves bytes from src to dst over the link ahead, whose opposite is
// behind. The end of src travels to dst as any byte does; a dst that is gone
// is told to src over the link behind.
func (p *Proxy) pump(dst, src net.Conn, ahead, behind Link) {
	buf := make([]byte, proxyBuffer)
	for {
		if !p.pass(ahead) {
			return
		}
		n, err := src.Read(buf)
		if n > 0 {
			if by := p.slowness(ahead); by > 0 {
				p.pause(by)
			}
			if !p.pass(ahead) { // cut while we waited: these bytes are held
				return
			}
			if _, werr := dst.Write(buf[:n]); werr != nil {
				if p.pass(behind) {
					reset(src)
				}
				return
			}
		}
		switch {
		case err == nil:
			continue
		case !p.pass(ahead):
		case errors.Is(err, io.EOF):
			dst.(*net.TCPConn).CloseWrite()
		case errors.Is(err, syscall.ECONNRESET):
			reset(dst)
		default:
			dst.Close()
		}
		return
	}
}

// reset closes a connection so that the other end sees a reset.
func reset(c net.Conn) {
	if t, ok := c.(*net.TCPConn); ok {
		t.SetLinger(0)
	}
	c.Close()
}
