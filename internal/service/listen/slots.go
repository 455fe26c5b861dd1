package listen

import (
	"container/list"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Slots limit the open connections of one or more listeners.
//
// A connection is admitted while descriptors and memory allow, and is then closed for another one
// only as fair.go says. The others share a reserve: they serve only renewals, probes and operators, are
// admitted as soon as there is room, and give way to new connections. So a new connection always
// gets an answer, if only the name of the limit.
type Slots struct {
	memory       *Memory
	max          int // of open connections
	admittedMax  int
	undecidedMax int

	mu        sync.Mutex // guards: all below, and the slot of each connection
	open      int
	admitted  list.List // the newest at the back
	price     int64     // of the latest connection that asked for admission, with its renewals
	borrowers int       // not admitted, but with memory of Memory.Newcomers
	clients   map[netip.Addr]*clientShare
	// The connections that are not admitted, the first to be closed in front.
	undecided list.List // whose first bytes have not arrived
	strangers list.List // that have shown no certificate or token, if there are keys
	unused    list.List // that have not used the reserve
	used      list.List // the others
}

// A slot is the state of a connection in Slots.
type slot struct {
	placed   bool       // counted in Slots.open; not after it has given way
	borrows  bool       // counted in Slots.borrowers
	list     *list.List // nil if it is in none
	element  *list.Element
	admitted atomic.Bool
	stranger atomic.Bool
	bytes    int64         // of Memory.Conns, once it is admitted
	among    *list.Element // in its holder; nil unless it is admitted and placed
	holds    holding
	// Renewing is set while the stream that bytes include is in use, and always if they include none.
	Renewing atomic.Bool
}

// NewSlots returns slots for at most conns connections, or as many as memory allows.
func NewSlots(conns int, memory *Memory) *Slots {
	return &Slots{
		memory: memory, max: conns, admittedMax: conns - conns/ReservePart,
		undecidedMax: (conns + 1) / 2, price: ConnBytes, clients: map[netip.Addr]*clientShare{},
	}
}

// SlotStats are the numbers of Slots.
type SlotStats struct {
	// The connections that are open, and those of them that are admitted; whose protocol is not
	// known yet; and that have shown no certificate or token, if there are keys.
	Open, Admitted, Undecided, Strangers int
	// The limits of Open, Admitted and Undecided. Memory may admit fewer.
	Max, AdmittedMax, UndecidedMax int
}

// Stats returns the present numbers.
func (s *Slots) Stats() SlotStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	more := int(max(s.memory.Conns.Limit()-s.memory.Conns.Bytes(), 0) / s.price)
	return SlotStats{
		Open: s.open, Admitted: s.admitted.Len(), Undecided: s.undecided.Len(), Strangers: s.strangers.Len(),
		Max: s.max, AdmittedMax: min(s.admittedMax, s.admitted.Len()+more), UndecidedMax: s.undecidedMax,
	}
}

// take gives a new connection a slot. The caller closes the connections that were displaced, which
// include c if there is no slot.
func (s *Slots) take(c *Conn) (displaced []*Conn, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.undecided.Len() >= s.undecidedMax || s.open >= s.max || !s.hasMemory(c) {
		from := &s.undecided
		if from.Len() < s.undecidedMax {
			from = longest(&s.strangers, &s.unused, &s.used, &s.undecided) // so that no kind displaces all others
		}
		if from.Len() == 0 {
			s.repay(c)
			return append(displaced, c), false
		}
		oldest := s.firstToLeave(from)
		s.remove(oldest)
		if from == &s.undecided {
			_ = oldest.SetReadDeadline(time.Unix(1, 0)) // wakes its route, which closes it
		} else {
			displaced = append(displaced, oldest)
		}
	}
	s.open++
	c.placed = true
	c.moveTo(&s.undecided)
	return displaced, true
}

// hasMemory reports whether there is memory for a new connection. It borrows from what admitted ones
// do not use, so that the reserve is no limit for a burst. The caller holds mu.
func (s *Slots) hasMemory(c *Conn) bool {
	if !c.borrows && s.memory.Newcomers.Reserve(newcomerBytes) {
		c.borrows = true
		s.borrowers++
	}
	return c.borrows || s.open-s.admitted.Len()-s.borrowers < s.memory.SpareConns
}

// repay releases what a connection has borrowed. The caller holds mu.
func (s *Slots) repay(c *Conn) {
	if c.borrows {
		c.borrows = false
		s.borrowers--
		s.memory.Newcomers.Free(newcomerBytes)
	}
}

// longest returns the first of the longest lists.
func longest(first *list.List, others ...*list.List) *list.List {
	for _, l := range others {
		if l.Len() > first.Len() {
			first = l
		}
	}
	return first
}

// decided is called when the first bytes of a connection were read, or will not arrive.
func (s *Slots) decided(c *Conn, served, stranger bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.moveTo(nil)
	if !served {
		return
	}
	if !c.placed { // its bytes have arrived while it gave way
		c.placed = true
		s.open++
	}
	if stranger {
		c.stranger.Store(true)
		c.moveTo(&s.strangers)
	} else if !s.admit(c) {
		c.moveTo(&s.unused)
	}
}

// release frees the slot of a closed connection.
func (s *Slots) release(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(c)
}

// wake ends the wait for the first bytes of all connections of m.
func (s *Slots) wake(m *Mux) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for e := s.undecided.Front(); e != nil; e = e.Next() {
		if c := e.Value.(*Conn); c.owner == m {
			_ = c.SetReadDeadline(time.Unix(1, 0))
		}
	}
}

// admit admits a connection if there is room. The caller holds mu.
func (s *Slots) admit(c *Conn) bool {
	m := s.memory
	if s.price = ConnBytes; c.plain {
		s.price = PlainBytes + StreamBytes
	}
	// Renewals would double the price of a plain connection. So in a crowd they are paid when they
	// begin, as long as the store has more to lend.
	bytes := s.price
	later := c.plain && m.Open.Crowded() && m.Loan.Lent() < m.Loan.Limit() && c.Renewing.CompareAndSwap(false, true)
	if later {
		bytes = PlainBytes
	}
	if s.admitted.Len() >= s.admittedMax || !m.Conns.Reserve(bytes) {
		if later {
			c.Renewing.Store(false)
		}
		return false
	}
	s.repay(c)
	c.bytes = bytes
	c.admitted.Store(true)
	c.moveTo(&s.admitted)
	s.enter(c)
	return true
}

// remove frees the slot of a connection, if it has one. The caller holds mu.
func (s *Slots) remove(c *Conn) {
	if !c.placed {
		return
	}
	c.placed = false
	s.repay(c)
	c.moveTo(nil)
	s.leave(c)
	s.open--
	s.memory.Conns.Free(c.bytes)
}

// moveTo moves the connection to the end of a list, or to none. The caller holds the mu of Slots.
func (c *Conn) moveTo(l *list.List) {
	if c.list != nil {
		c.list.Remove(c.element)
	}
	if c.list, c.element = l, nil; l != nil {
		c.element = l.PushBack(c)
	}
}

// Admit reports whether the connection may serve a request. reserved is set if the request may use
// the reserve; any other must be one to which the client has the right.
func (c *Conn) Admit(reserved bool) bool {
	if c.admitted.Load() || reserved && c.stranger.Load() {
		return true
	}
	s := c.owner.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	c.stranger.Store(false)
	switch {
	case c.admitted.Load() || !c.placed || s.admit(c): // without a slot it is being closed
		return true
	case reserved:
		c.moveTo(&s.used)
	case c.list == &s.strangers:
		c.moveTo(&s.unused)
	}
	return reserved
}

// Known is called when the client has shown a token, so that it is no stranger.
func (c *Conn) Known() {
	if c.stranger.Load() {
		c.Admit(false)
	}
}

// Admitted reports whether the connection may serve all requests.
func (c *Conn) Admitted() bool { return c.admitted.Load() }
