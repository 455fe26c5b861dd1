package sim

import (
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Goal: a cluster outlives hundreds of members, far more than its configuration remembers
// as removed. Method: for some minutes servers are added, replaced and removed several
// times a second, the leader among them; machines are used again, ids are not.
func TestMembers_HundredsInOneLife(t *testing.T) {
	testenv.Long(t)
	const life = 200 * raft.Second
	p := &Plan{Storms: []Storm{{1, raft.Time(life)}}}
	for at := raft.Time(raft.Second); at < raft.Time(life); at += raft.Time(250 * raft.Millisecond) {
		classes := [...]Class{FaultAddLearner, FaultPromote, FaultReplace, FaultAddVoter, FaultRemoveLeader}
		p.Faults = append(p.Faults, Fault{Number: len(p.Faults) + 1, At: at, Class: classes[len(p.Faults)%len(classes)]})
	}
	w := New(Options{Seed: 1, Run: life, Plan: p, Clients: 2})
	if b := w.Run(); b != nil {
		t.Fatal(b)
	}
	servers := 0
	for i := range w.nodes {
		servers += 1 + int(w.nodes[i].id)/nodesMax
	}
	t.Log(servers, "servers,", w.Counts().Changed, "changes,", len(w.settled().Removed), "remembered as removed")
	if servers < 200 {
		t.Errorf("only %d servers were members", servers)
	}
}
