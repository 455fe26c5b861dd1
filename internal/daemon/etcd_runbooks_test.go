package daemon

import (
	"testing"

	"veche/server"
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
