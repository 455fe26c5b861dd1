package listen

import (
	"net"
	"testing"
)

// Goal: a burst of connections on a small server is not cut down to the reserve, a flood of silent
// ones stays within the memory, and all of it comes back. Method: connections that have sent nothing
// yet, of which the last is then served.
func TestSlots_BurstBorrowsMemory(t *testing.T) {
	memory := NewMemory(460 << 20)
	s := NewSlots(20_000, memory)
	var all []*Conn
	connect := func(n int) {
		for range n {
			here, _ := net.Pipe()
			c := &Conn{Conn: here}
			if displaced, ok := s.take(c); !ok || len(displaced) > 0 {
				t.Fatalf("connection %d has a slot: %v, and displaces %d", len(all), ok, len(displaced))
			}
			all = append(all, c)
		}
	}
	if connect(900); s.Stats().Undecided != 900 || memory.SpareConns >= 900 {
		t.Errorf("%d are left of a burst of 900, with a reserve of %d", s.Stats().Undecided, memory.SpareConns)
	}
	connect(5000)
	if most := int(memory.Newcomers.Max/newcomerBytes) + memory.SpareConns; s.Stats().Open > most {
		t.Errorf("%d are left of a flood, and the memory is for %d", s.Stats().Open, most)
	}
	last := all[len(all)-1]
	if s.decided(last, true, false); !last.Admitted() {
		t.Error("a client is not admitted during the flood")
	}
	for _, c := range all {
		s.release(c)
	}
	if n := s.Stats(); n.Open != 0 || n.Admitted != 0 || s.borrowers != 0 || memory.Open.Bytes() != 0 {
		t.Errorf("at the end: %+v, %d borrowers, %d bytes", n, s.borrowers, memory.Open.Bytes())
	}
}
