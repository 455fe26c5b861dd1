package listen

import (
	"context"
	"log/slog"
	"time"
)

// KeepLoan returns Memory.Loan to the store when clients have left, until ctx ends. If the store
// needs the memory earlier, the newest connections are closed. It also has the limits
// of clients follow the memory of the process.
func (s *Slots) KeepLoan(ctx context.Context, log *slog.Logger) {
	m := s.memory
	if m.Loan.Max() == 0 {
		return
	}
	recall, repay := time.NewTimer(recallEvery), time.NewTicker(repayEvery)
	defer recall.Stop()
	defer repay.Stop()
	first := m.Loan.Shares().Clients
	share := first
	for logged := int64(0); ; {
		borrowed := m.Loan.NextBorrow()
		if recall.Reset(sharesEvery); m.Loan.Lent() > 0 || m.Open.Bytes() > m.Open.Limit() {
			recall.Reset(recallEvery)
			borrowed = nil
		}
		select {
		case <-borrowed:
			continue
		case <-recall.C:
			if now := m.Loan.Shares().Clients; now != share {
				share = now
				m.scale(float64(now) / float64(first))
			}
			m.Loan.Recall()
			for _, c := range s.shed() {
				m.Refusals.Add(LimitConnections, c.Conn.RemoteAddr())
				_ = c.Close()
			}
		case <-repay.C:
			m.Loan.Repay(m.borrowed())
		case <-ctx.Done():
			return
		}
		lent := m.Loan.Lent()
		if lent > logged {
			log.Info("connections and streams use memory of the store, so its memory limit falls", "bytes", lent, "capacity", m.Loan.Capacity())
		} else if lent < logged {
			log.Info("connections and streams have returned memory to the store", "bytes", logged-lent, "capacity", m.Loan.Capacity())
		}
		logged = lent
	}
}

// shed returns the connections to close so that Memory.Open fits the loan again, if each holds the average.
func (s *Slots) shed() (newest []*Conn) {
	m := s.memory
	held := m.Open.Bytes()
	excess := held - m.Open.Limit() - m.Loan.Lent()
	s.mu.Lock()
	defer s.mu.Unlock()
	for e := s.admitted.Back(); e != nil && excess > 0; e = e.Prev() {
		newest = append(newest, e.Value.(*Conn))
		excess -= held / int64(s.admitted.Len())
	}
	return newest
}
