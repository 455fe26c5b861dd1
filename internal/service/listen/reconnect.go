package listen

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A client that is told to connect anew comes back at once, whether it knows other servers or not. But it sends nothing
// over the new connection before gRPC's greeting. While that is held back, a client with other addresses uses those,
// and one without waits. Only such reconnects are held, so that an operator is greeted at once.

// A visit is what a connection knows of the earlier ones of its client.
type visit struct {
	hold    time.Duration // the longest wait for its greeting
	greeted time.Time
	before  int32        // the latest result of Insist on the connection before, or 0
	insists atomic.Int32 // the same on this one
}

// A reconnect is a client that was sent away. Only its address and the time identify its next connection.
type reconnect struct {
	ip      netip.Addr
	since   time.Time
	last    *visit
	useless func() bool
}

// reconnects has those of the last reconnectWithin, the earliest first.
type reconnects struct {
	mu  sync.Mutex // guards: all
	all []reconnect
}

func (b *reconnects) expect(c reconnect) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forget(c.since)
	b.all = append(b.all, c)
}

// take removes the reconnect that a new connection is taken for.
func (b *reconnects) take(ip netip.Addr, began time.Time) (c reconnect, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forget(began)
	k := slices.IndexFunc(b.all, func(c reconnect) bool { return c.ip == ip && !began.Before(c.since) })
	if k >= 0 {
		c = b.all[k]
		b.all = slices.Delete(b.all, k, k+1)
	}
	return c, k >= 0
}

func (b *reconnects) forget(now time.Time) {
	for len(b.all) > 0 && now.Sub(b.all[0].since) > reconnectWithin {
		b.all[0], b.all = reconnect{}, b.all[1:]
	}
}

// nextHold returns the hold that follows another. The first ones are short, since a balancer may choose better next.
func nextHold(last time.Duration) time.Duration { return min(max(last+last/8, holdMin), holdMax) }

// SendAway is GoAway, and also holds back the greeting when the client comes back, unless useless is false by then.
func (c *Conn) SendAway(useless func() bool) {
	c.sentAway.Do(func() {
		if c.counted { // a relayed client is a proxy
			c.owner.comebacks.expect(reconnect{c.IP, time.Now(), &c.visit, useless})
		}
		c.GoAway()
	})
}

// Insist records a request that has waited for the greeting, and returns how many connections of its client in a row
// have had one. It returns 0 for a request that has come later.
func (c *Conn) Insist() int {
	if time.Since(c.visit.greeted) > reconnectWithin {
		return 0
	}
	c.visit.insists.Store(c.visit.before + 1)
	return int(c.visit.before + 1)
}

// holdGreeting returns when a new connection of gRPC is to be greeted. It reads meanwhile, since the client may leave,
// and since a proxy sends its requests without waiting.
func (m *Mux) holdGreeting(c *Conn) {
	defer func() { c.visit.greeted = time.Now() }()
	back, ok := m.comebacks.take(c.IP, c.Began)
	if !ok {
		return
	}
	hold, buf := nextHold(back.last.hold), make([]byte, openingMax)
	for end := time.Now().Add(hold); time.Now().Before(end); {
		if !back.useless() || m.isClosed() {
			return
		}
		_ = c.SetReadDeadline(time.Now().Add(min(holdCheck, time.Until(end))))
		n, err := c.Conn.Read(buf)
		if c.first = append(c.first, buf[:n]...); len(c.first) > openingMax || err != nil && !isTimeout(err) {
			return
		}
	}
	c.visit.hold, c.visit.before = hold, back.last.insists.Load()
}

func (m *Mux) isClosed() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.closed
}
