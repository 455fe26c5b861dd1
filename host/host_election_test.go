package host

import (
	"testing"

	"veche/internal/consensus/replica"
	"veche/raft"
	"veche/wal"
)

// sendHook is a Network that calls a function for each Send.
type sendHook struct {
	Network
	sent func()
}

func (s sendHook) Send([]raft.Message) { s.sent() }

// Goal: a step of an election sends first, and leaves out nothing. Method: a network that looks at the host.
func TestCarryOutElection_SendsFirst(t *testing.T) {
	h := &Host{writes: make(chan []wal.Record, 1), batches: make(chan *replica.ApplyBatch, 1), changed: make(chan struct{})}
	changed, sends := h.Changed(), 0
	h.network = sendHook{sent: func() {
		if sends++; len(h.writes) > 0 || h.Changed() != changed {
			t.Error("the messages were not the first")
		}
	}}
	h.carryOutElection(&replica.Effects{Send: make([]raft.Message, 1), Records: make([]wal.Record, 1), Apply: make([]*replica.ApplyBatch, 1)})
	h.goroutines.Wait()
	if sends != 1 || len(h.writes) != 1 || len(<-h.writes) != 1 || len(h.batches) != 1 {
		t.Error("an effect was left out or repeated")
	}
	select {
	case <-changed:
	default:
		t.Error("the change was not announced")
	}
}
