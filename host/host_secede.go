package host

import "veche/internal/consensus/replica"

// Secede makes this member the only one of its cluster, without the consent of the others. It does not wait.
// It is for a pair of voters with an arbiter; raft.InputSecede says when it is safe.
func (h *Host) Secede() { h.deliver(func(in *replica.Inbox) { in.Secede(h.group) }) }
