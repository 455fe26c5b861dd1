package listen

import (
	"context"
	"net/netip"
	"sync"
	"time"
)

// silentCounts counts the connections that are late with their first message, by address.
type silentCounts struct {
	mu  sync.Mutex // guards: all
	all map[netip.Addr]int
}

// add counts a connection and returns true, unless its address is at a limit.
func (s *silentCounts) add(from netip.Addr, limit int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all[from] >= limit {
		return false
	}
	if s.all == nil {
		s.all = map[netip.Addr]int{}
	}
	s.all[from]++
	return true
}

func (s *silentCounts) remove(from netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all[from]--; s.all[from] == 0 {
		delete(s.all, from)
	}
}

// watchSilence applies SilentMax to a new connection.
func (m *Mux) watchSilence(c *Conn) {
	if m.SilentMax == 0 || !c.IP.IsValid() {
		return
	}
	silence, end := context.WithCancel(c.Open)
	c.spoke = end
	late := time.AfterFunc(silentAfter, func() {
		switch {
		case silence.Err() != nil:
		case m.silent.add(c.IP, m.SilentMax):
			context.AfterFunc(silence, func() { m.silent.remove(c.IP) })
		default:
			m.slots.memory.Refusals.Add(LimitClientConns, c.Conn.RemoteAddr(), "max", m.SilentMax, "silent", true)
			_ = c.Close() // it may be closed
		}
	})
	context.AfterFunc(silence, func() { late.Stop() })
}

// Spoke notes that the wait for the first message is over, so that Mux.SilentMax no longer applies.
func (c *Conn) Spoke() {
	if c.spoke != nil {
		c.spoke()
	}
}
