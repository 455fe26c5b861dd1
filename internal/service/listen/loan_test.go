package listen

import (
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/service/memory"
)

// crowd returns the slots of an empty server in a container, and as many connections with a watch
// each as they admit.
func crowd(container int64, plain bool) (*Slots, []*Conn) {
	all := container / 10 * 9
	m := NewMemory(all)
	m.Loan = memory.Limit{Bytes: all}.NewLoan()
	owner := &Mux{slots: NewSlots(20_000, m)}
	var conns []*Conn
	for {
		here, _ := net.Pipe()
		c := &Conn{Conn: here, owner: owner, cancel: func() {}}
		c.plain = plain
		owner.slots.take(c)
		if owner.slots.decided(c, true, false); !c.Admitted() || !m.Streams.Reserve(StreamBytes) || !m.Watchers.Reserve(1<<10) {
			_ = c.Close()
			return owner.slots, conns
		}
		conns = append(conns, c)
	}
}

// Goal: small servers with little data admit 4,096 clients within their memory. Only connections
// without TLS, and neither the first nor the last of them, have not paid for their renewals.
func TestLoan_AdmitsACrowd(t *testing.T) {
	for container, plain := range map[int64]bool{512 << 20: true, 1 << 30: false} {
		s, conns := crowd(container, plain)
		m := s.memory
		if len(conns) < 4096 || m.Open.Bytes() > m.Open.Max+m.Loan.Lent() {
			t.Fatalf("%d MiB: %d clients hold %d bytes, with a loan of %d", container>>20, len(conns), m.Open.Bytes(), m.Loan.Lent())
		}
		for i, unpaid := range map[int]bool{0: false, len(conns) / 2: plain, len(conns) - 1: false} {
			if conns[i].Renewing.Load() != unpaid {
				t.Errorf("%d MiB: connection %d has paid for its renewals: %v", container>>20, i, unpaid)
			}
		}
		for _, c := range conns {
			_ = c.Close()
		}
		if m.Conns.Bytes() != 0 {
			t.Errorf("%d bytes are left", m.Conns.Bytes())
		}
	}
}

// Goal: the loan lasts while it is used, ends when the clients have left, and costs the newest
// connections if the store outgrows its capacity.
func TestLoan_ReturnsToTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, conns := crowd(512<<20, false)
		m := s.memory
		m.Streams.Free(m.Streams.Bytes()) // since nothing here frees them with their connections
		m.Watchers.Free(m.Watchers.Bytes())
		go s.KeepLoan(t.Context(), slog.New(slog.DiscardHandler))
		settle := func() { <-time.After(3 * repayEvery); synctest.Wait() }

		settle()
		m.Loan.SetStored(m.Loan.Capacity())
		if settle(); m.Loan.Lent() == 0 || s.Stats().Admitted != len(conns) {
			t.Fatalf("a full store leaves %d of %d connections, and a loan of %d", s.Stats().Admitted, len(conns), m.Loan.Lent())
		}
		m.Loan.SetStored(m.Loan.Capacity() + m.Loan.Lent()/4)
		settle()
		free := m.Open.Max + m.Loan.Lent() - m.Open.Bytes()
		if free < 0 || free >= ConnBytes || conns[0].closed.Load() || !conns[len(conns)-1].closed.Load() {
			t.Errorf("a store beyond its capacity leaves %d of %d connections, and %d bytes", s.Stats().Admitted, len(conns), free)
		}
		for _, c := range conns {
			_ = c.Close()
		}
		if settle(); m.Loan.Lent() != 0 {
			t.Errorf("%d bytes are still lent", m.Loan.Lent())
		}
	})
}
