package daemon

import (
	"testing"

	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
	"veche/internal/service/api"
)

// Goal: a server gives up its data only if the cluster has removed it, and waits for a new member at its
// address. Method: a table of the members that the cluster may report to member 1.
func TestSuccessor_NeedsTheClustersWord(t *testing.T) {
	other, old := server.MemberReport{ID: 2, Peer: "there", Started: true}, server.MemberReport{ID: 1, Peer: "here", Started: true}
	added := server.MemberReport{ID: 3, Peer: "here"}
	for _, c := range []struct {
		name    string
		members []server.MemberReport
		want    bool
	}{
		{"removed and added", []server.MemberReport{other, added}, true},
		{"still a member", []server.MemberReport{other, old}, false},
		{"only removed", []server.MemberReport{other}, false},
		{"added, but not removed", []server.MemberReport{other, old, added}, false},
		{"moved to another address", []server.MemberReport{other, {ID: 1, Peer: "elsewhere", Started: true}, added}, false},
		{"the new member has started", []server.MemberReport{other, {ID: 3, Peer: "here", Started: true}}, false},
		{"another server was added", []server.MemberReport{other, {ID: 3, Peer: "elsewhere"}}, false},
	} {
		if got := awaitsSuccessor(c.members, 1, func(address string) bool { return address == "here" }); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// Goal: old files are deleted only if every other member of their cluster has all values, and stay in use if the answers are older than they are.
func TestSuccessor_OneAnswerDeletesNothing(t *testing.T) {
	members := []server.MemberReport{{ID: 2, Started: true}, {ID: 3, Started: true}, {ID: 4}}
	answer := func(id server.ID, cluster string, last uint64, damaged int) view.Answer {
		return view.Answer{Report: &api.StatusReport{ID: id, Cluster: cluster, Commit: last, LastIndex: last, Members: members, Values: &api.ValuesReport{Damaged: damaged}}}
	}
	sound := answer(2, "own", 12, 0)
	for name, c := range map[string]struct {
		answers []view.Answer
		want    fate
	}{
		"all answer":        {[]view.Answer{sound, answer(3, "own", 9, 0)}, filesDeleted},
		"one is silent":     {[]view.Answer{sound, {}}, filesSetAside},
		"one answers twice": {[]view.Answer{sound, sound}, filesSetAside},
		"one lacks a value": {[]view.Answer{sound, answer(3, "own", 12, 1)}, filesSetAside},
		"another cluster":   {[]view.Answer{answer(2, "other", 5, 0), answer(3, "other", 5, 0)}, filesSetAside},
		"only a laggard":    {[]view.Answer{{}, answer(3, "own", 9, 0)}, filesUsed},
	} {
		if got := fateBeside(c.answers, "own", 10); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
