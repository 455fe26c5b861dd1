package sim

import "veche/raft"

// timing is a seed in which election timeouts follow the delays, and in which some processes
// start with a fixed timeout, or without leases.
type timing struct {
	moves bool
	rand  Rand
}

// timeoutLimit is lower than in production, so that a seed still has many elections.
const timeoutLimit = raft.Second

// chooseTiming chooses the timing of a node's new process.
func (w *World) chooseTiming(cfg *raft.Config) {
	r := &w.timing.rand
	cfg.CommitDelay = raft.Duration(r.Intn(3)) * raft.Millisecond
	if cfg.TimeoutLimit = timeoutLimit; r.Chance(2, 3) {
		return
	}
	w.storm.counts[FaultOtherSettings]++
	cfg.ElectionMin = raft.Duration(r.LogBetween(int64(2*raft.DefaultHeartbeat), int64(4*raft.DefaultElectionMin)))
	cfg.ElectionMax, cfg.TimeoutLimit = 2*cfg.ElectionMin, 0
	if r.Chance(1, 4) {
		cfg.LeaseReads, cfg.NoFastDetection = false, false
		w.lanes.bare = raft.Never // its answers confirm a leader without a promise
	}
}
