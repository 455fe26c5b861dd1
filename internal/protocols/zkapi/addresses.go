package zkapi

import (
	"context"
	"net/netip"
	"sync"

	"veche/internal/service/listen"
)

// addresses counts the connections that have sent a hello, by address and session.
type addresses struct {
	mu  sync.Mutex // guards: all
	all map[netip.Addr]map[int64]int
}

// add counts a connection, unless that gives its address more sessions than a limit. So a client can replace
// a connection whose loss the server has not noticed.
func (a *addresses) add(from netip.Addr, session int64, limit int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.all[from]) >= limit && a.all[from][session] == 0 {
		return false
	}
	if a.all == nil {
		a.all = map[netip.Addr]map[int64]int{}
	}
	if a.all[from] == nil {
		a.all[from] = map[int64]int{}
	}
	a.all[from][session]++
	return true
}

func (a *addresses) remove(from netip.Addr, session int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all[from][session]--; a.all[from][session] == 0 {
		delete(a.all[from], session)
	}
	if len(a.all[from]) == 0 {
		delete(a.all, from)
	}
}

// countAddress counts the connection until it is closed, and reports whether its address may have it.
func (c *conn) countAddress(session int64) bool {
	from := c.socket.IP
	if c.cfg.ClientConnsMax == 0 || !from.IsValid() {
		return true
	}
	if !c.addresses.add(from, session, c.cfg.ClientConnsMax) {
		c.cfg.Memory.Refusals.Add(listen.LimitClientConns, c.socket.From.Addr, "max", c.cfg.ClientConnsMax)
		return false
	}
	context.AfterFunc(c.socket.Open, func() { c.addresses.remove(from, session) })
	return true
}
