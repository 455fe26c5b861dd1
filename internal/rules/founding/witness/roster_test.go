package witness

import (
	"testing"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/raft"
)

var ownPod = roster.Pod{InstanceID: roster.InstanceID{Name: "a", UID: "1"}, Addr: "a:7", Machine: "m", Marked: true}

// inPod returns a candidate that has read a Roster.
func inPod(r roster.Roster) *Node {
	n := NewNode(diskless.Settings{}, Settings{Instance: ownPod.InstanceID, TTL: 2, First: true, Timeout: timeout}, 100, 1)
	n.Placed(ownPod, ownPod.Addr)
	n.Tested(1)
	n.Read(1, Reading{Roster: r, Version: "1"})
	return n
}

// leaderInPod returns a founder whose member leads in term 3, and its Roster.
func leaderInPod() (*Node, roster.Roster) {
	n := inPod(roster.Roster{})
	claim, _ := n.Surveyed(2, 5000, []roster.Pod{ownPod}, nil)
	r := *claim
	n.Sends(2, false)
	n.Wrote(3, r)
	status := raft.Status{Self: r.Epoch, Leader: r.Epoch, Role: raft.Leader, Term: 3, Confirmed: true,
		Cluster: raft.ClusterID{1}, Config: n.Seat.Config}
	n.Observe(4, diskless.Local{Status: status, Opened: true, Revision: r.Floor})
	return n, r
}

// Goal: a founder that does not learn the outcome of its write is seated meanwhile, and gone afterwards, even
// if the write arrives.
func TestRoster_AbandonedClaim(t *testing.T) {
	for name, abandon := range map[string]func(*Node){
		"the read fails":    func(n *Node) { n.Failed("down", true) },
		"the write is late": func(n *Node) { n.Read(3, Reading{Roster: roster.Roster{}, Version: "3"}) },
	} {
		n := inPod(roster.Roster{})
		claim, _ := n.Surveyed(2, 5000, []roster.Pod{ownPod}, nil)
		if !n.Status(2).Pod.Seated {
			t.Errorf("%s: a founder says that it has no seat", name)
		}
		abandon(n)
		gone := n.Status(3).Pod.ID != claim.Epoch
		if n.Read(4, Reading{Roster: *claim, Version: "4"}); n.Seat != nil || !gone {
			t.Errorf("%s: the candidate has the seat %v, and has changed its id: %v", name, n.Seat, gone)
		}
	}
}

// Goal: after a restart beside another container, which may hold a term, a blank Roster has to be waited out.
func TestRoster_OwnPod(t *testing.T) {
	reborn := ownPod
	reborn.Reborn = true
	pods := []roster.Pod{reborn}
	if r, why := inPod(roster.Roster{}).Surveyed(2, 5000, pods, nil); why != Refusal(roster.Unknown.String()) {
		t.Errorf("the founder writes %+v", r)
	}
}

// Goal: a leader writes only in the term that a majority has confirmed, and allows a longer lease only afterwards.
func TestRoster_EntryNeedsConfirmation(t *testing.T) {
	n, _ := leaderInPod()
	if n.Grants(7); n.Entry(5, 0).Roster != nil || n.Entry(5, 2).Roster != nil {
		t.Error("it writes without a confirmation of its term")
	}
	r, before := n.Entry(5, 3).Roster, n.Grants(0)
	if n.Wrote(6, *r); before != 2 || n.Grants(0) != 7 || n.Action(6) != Rest {
		t.Errorf("it has granted %d s and then %d s, and has the action %d", before, n.Grants(0), n.Action(6))
	}
}

// Goal: a member ends when it reads of a later cluster, and takes an earlier one for a restored copy.
func TestRoster_OtherEpoch(t *testing.T) {
	n, r := leaderInPod()
	r.Epoch, r.Floor = 9, r.Floor-1
	if n.Read(5, Reading{Roster: r, Version: "5"}); n.Entry(5, 3).Roster == nil {
		t.Error("the leader does not replace an old copy")
	}
	r.Floor += 2
	if n.Read(6, Reading{Roster: r, Version: "6"}); n.Seat != nil || n.Grants(0) != 0 {
		t.Error("the member outlasts its cluster")
	}
}

// Goal: a candidate enters only the cluster of its Roster, whoever answers at an address.
func TestRoster_NamesTheCluster(t *testing.T) {
	leader, r := leaderInPod()
	status, other := leader.Status(5), r
	other.Epoch++
	for _, read := range []roster.Roster{r, other, {}} {
		for _, known := range []raft.NodeID{r.Epoch, read.Epoch} { // the other candidate may still have an earlier View
			n := inPod(read)
			status.Pod.Epoch = known
			if n.Hear(5, &status); (n.View().Term != 0) != (read.Epoch == r.Epoch) {
				t.Errorf("with the epoch %d, the candidate has the view %+v", read.Epoch, n.View())
			}
		}
	}
}

// Goal: a restarted voter counts as gone although it cannot reach the API server, and so knows no address.
func TestRoster_RestartWithoutKubernetes(t *testing.T) {
	pod := roster.Pod{InstanceID: roster.InstanceID{Name: "b", UID: "2"}, Addr: "b:7", Machine: "m", Marked: true}
	n := inPod(roster.Roster{Epoch: 9, TTL: 2, Voters: []roster.Voter{{ID: 9, Addr: pod.Addr, Instance: pod.InstanceID}}})
	status := NewNode(diskless.Settings{}, Settings{Instance: pod.InstanceID, Timeout: timeout}, 200, 1).Status(2)
	if r, _ := n.Surveyed(2, 5000, []roster.Pod{ownPod, pod}, []Reply{{Addr: pod.Addr, Status: status}}); r == nil {
		t.Error(n.survey.finding)
	}
}

// Goal: an older pod that only declares the peer port delays a first start while it is silent, but not if
// nothing listens there.
func TestRoster_DeclaredPort(t *testing.T) {
	old := roster.Pod{InstanceID: roster.InstanceID{Name: "b", UID: "2"}, Addr: "b:7", Machine: "m", Hinted: true}
	for _, refused := range []bool{true, false} {
		r, _ := inPod(roster.Roster{}).Surveyed(2, 5000, []roster.Pod{ownPod, old},
			[]Reply{{Addr: old.Addr, Refused: refused}})
		if (r != nil) != refused || r != nil && r.Wait != 0 {
			t.Errorf("if the connection is refused: %v, the candidate writes %+v", refused, r)
		}
	}
}
