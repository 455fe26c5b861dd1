package listen

import (
	"container/list"
	"net/netip"
)

// One address may take all slots and all memory while no other needs them. When a ZooKeeper client finds no
// room, connections of the address that holds the most give way to it.

// A resource is something that can run out.
type resource int

const (
	ofSlots    resource = iota
	ofMemory            // Memory.Open
	ofWatchers          // Memory.Watchers
	resources
)

// A holding is an amount of each resource.
type holding [resources]int64

// A clientShare is the admitted connections of one address.
type clientShare struct {
	holding
	conns list.List // the newest at the back
}

// givesWay reports whether an address gives up a connection. The amounts are of one resource: what is in use,
// what that address holds, what the connection holds, and what the claimant's address would hold.
//
// The two addresses must not displace each other in turns. So the first remains the larger one, unless it holds
// most of the resource, and the claimant too little to give way itself.
func givesWay(all, most, conn, claimed int64) bool {
	return most > all/fairPart && (most-conn >= claimed || most > all/2 && claimed <= all/fairPart/2)
}

// Claim is Admit for a connection that may displace others.
func (c *Conn) Claim() bool {
	if c.Admit(false) {
		return true
	}
	s := c.owner.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	for c.placed && !s.admit(c) {
		scarce, need := ofMemory, int64(ConnBytes)
		if s.admitted.Len() >= s.admittedMax {
			scarce, need = ofSlots, 1
		}
		if !s.displace(c.IP, scarce, need) {
			return false
		}
	}
	return true
}

// Hold holds memory of Memory.Watchers for an admitted connection, and reports whether there is enough. It may displace
// others, but never waits. A negative size frees memory, and closing the connection frees the rest.
func (c *Conn) Hold(bytes int64) bool {
	s := c.owner.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.among == nil {
		return true // it is being closed
	}
	watchers := &s.memory.Watchers
	if bytes < 0 {
		watchers.Free(-bytes)
	}
	for bytes > 0 && !watchers.Reserve(bytes) {
		scarce := ofMemory
		if watchers.Bytes()+bytes > watchers.Limit() {
			scarce = ofWatchers
		}
		if !s.displace(c.IP, scarce, bytes) {
			return false
		}
	}
	s.count(c, holding{ofMemory: bytes, ofWatchers: bytes}, +1)
	return true
}

// The caller of the following methods holds mu.

// displace closes a connection for an address that needs more of a resource, and reports whether one has given way.
func (s *Slots) displace(claimant netip.Addr, r resource, need int64) bool {
	var most *clientShare
	for address, h := range s.clients {
		if address == claimant {
			need += h.holding[r]
		} else if most == nil || h.holding[r] > most.holding[r] {
			most = h
		}
	}
	if most == nil || most.holding[r] < need {
		return false
	}
	c, all := most.next(r), holding{int64(s.admitted.Len()), s.memory.Open.Bytes(), s.memory.Watchers.Bytes()}
	if !givesWay(all[r], most.holding[r], c.holds[r], need) {
		return false
	}
	c.Interrupt()
	s.remove(c)
	go s.memory.Refusals.Add(LimitAddressShare, c.Conn.RemoteAddr()) // the log may block
	return true
}

// next returns the newest connection that holds at least half of the average of a resource.
func (h *clientShare) next(r resource) *Conn {
	for e := h.conns.Back(); ; e = e.Prev() {
		if c := e.Value.(*Conn); 2*c.holds[r]*int64(h.conns.Len()) >= h.holding[r] {
			return c
		}
	}
}

// firstToLeave returns the connection of the reserve that gives way to a new one. That is the oldest, unless
// one soon after it is of an address with more than a fair part, whose attempts would push out all others.
func (s *Slots) firstToLeave(from *list.List) *Conn {
	for e, n := from.Front(), 0; e != nil && n < reserveLook; e, n = e.Next(), n+1 {
		c := e.Value.(*Conn)
		if h := s.clients[c.IP]; h != nil && h.conns.Len() > max(s.admitted.Len()/fairPart, fairConns) {
			return c
		}
	}
	return from.Front().Value.(*Conn)
}

// enter adds a connection that was admitted to its address.
func (s *Slots) enter(c *Conn) {
	if s.clients[c.IP] == nil {
		s.clients[c.IP] = new(clientShare)
	}
	c.among = s.clients[c.IP].conns.PushBack(c)
	s.count(c, holding{ofSlots: 1, ofMemory: c.bytes}, +1)
}

// leave undoes enter, and frees the memory of Hold.
func (s *Slots) leave(c *Conn) {
	if c.among == nil {
		return
	}
	s.memory.Watchers.Free(c.holds[ofWatchers])
	s.count(c, c.holds, -1)
	h := s.clients[c.IP]
	if h.conns.Remove(c.among); h.conns.Len() == 0 {
		delete(s.clients, c.IP)
	}
	c.among = nil
}

// count adds amounts to a connection and to its address, or subtracts them.
func (s *Slots) count(c *Conn, amounts holding, sign int64) {
	h := s.clients[c.IP]
	for r, n := range amounts {
		c.holds[r] += sign * n
		h.holding[r] += sign * n
	}
}
