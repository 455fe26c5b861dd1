package listen

import (
	"context"
	"net"
	"net/netip"
	"testing"
)

// arrive returns a connection from 10.0.0.host, whose first bytes have come.
func arrive(s *Slots, host byte) *Conn {
	here, _ := net.Pipe()
	c := &Conn{Conn: here, owner: &Mux{slots: s}, IP: netip.AddrFrom4([4]byte{10, 0, 0, host})}
	c.Open, c.cancel = context.WithCancel(context.Background())
	displaced, _ := s.take(c)
	for _, other := range displaced {
		_ = other.Close()
	}
	s.decided(c, true, false)
	return c
}

// claimAll connects until a connection is refused.
func claimAll(s *Slots, host byte) (all []*Conn) {
	for {
		c := arrive(s, host)
		if !c.Claim() {
			_ = c.Close()
			return all
		}
		all = append(all, c)
	}
}

// Goal: an address gets all connections, gives the newest half to a second one, and does not take those back.
func TestFair_TwoAddressesEndLevel(t *testing.T) {
	for scarce, files := range map[string]int{"files": 64, "memory": 20_000} {
		s := NewSlots(files, NewMemory(100<<20))
		room := s.Stats().AdmittedMax
		first, second := claimAll(s, 1), claimAll(s, 2)
		if len(first) != room || len(second) != room/2 || len(claimAll(s, 1)) > 0 || first[0].Open.Err() != nil || first[room-1].Open.Err() == nil {
			t.Errorf("with %s for %d connections, they get %d and %d", scarce, room, len(first), len(second))
		}
		if !arrive(s, 3).Claim() || !s.admitted.Back().Value.(*Conn).Hold(1000) {
			t.Errorf("without %s, a third address gets no connection with a watch", scarce)
		}
		for s.Stats().Admitted > 0 {
			s.release(s.admitted.Front().Value.(*Conn))
		}
		if len(s.clients) > 0 || s.memory.Open.Bytes() != 0 {
			t.Errorf("%d addresses and %d bytes remain", len(s.clients), s.memory.Open.Bytes())
		}
	}
}

// Goal: a server that many addresses have filled closes no connection for a new one.
func TestFair_ModestAddressesStay(t *testing.T) {
	s := NewSlots(64, NewMemory(100<<20))
	for i := range s.admittedMax {
		arrive(s, byte(i%5))
	}
	if arrive(s, 9).Claim() {
		t.Error("an address with a fifth of the connections gives way")
	}
}

// Goal: a connection with all memory for watches gives way to a modest client, but not to one like itself.
func TestFair_WatchesOfOneConnection(t *testing.T) {
	s := NewSlots(64, NewMemory(100<<20))
	greedy, beside, other := arrive(s, 1), arrive(s, 1), arrive(s, 2)
	all := s.memory.Watchers.Limit()
	if !greedy.Hold(all) || beside.Hold(1) || other.Hold(all/2) || greedy.Open.Err() != nil {
		t.Fatal("it does not keep the memory")
	}
	if !other.Hold(1000) || greedy.Open.Err() == nil || beside.Open.Err() != nil {
		t.Fatal("it is not the one that gives way")
	}
	if greedy.Hold(-all); s.memory.Watchers.Bytes() != 1000 {
		t.Errorf("%d bytes are held", s.memory.Watchers.Bytes())
	}
}

// Goal: the further attempts of an address with all connections do not push out a client whose session is being checked.
func TestFair_AttemptsDisplaceEachOther(t *testing.T) {
	s := NewSlots(160, NewMemory(100<<20))
	claimAll(s, 1)
	waiting, attempt := arrive(s, 2), arrive(s, 1)
	for range 100 {
		arrive(s, 1)
	}
	if waiting.Open.Err() != nil || attempt.Open.Err() == nil {
		t.Error("the wrong connection has given way")
	}
}
