package diskless

import (
	"slices"
	"strings"
	"testing"

	"veche/raft"
)

// Goal: no steward is led back to a cluster that was replaced. Method: show a candidate its View, at a higher term and index.
func TestNode_IgnoresAnEarlierCluster(t *testing.T) {
	n := voterAt("a", 11)
	n.hear(2, &Status{View: View{Cluster: raft.ClusterID{2}, Term: 9, Index: 99, Revision: 500}})
	if n.View().Cluster != cluster {
		t.Errorf("its View is %+v", n.View())
	}
}

// Goal: a View shows a change only once it is committed, since a voter that is missing from it discards its data. Method: commit a removal late.
func TestNode_ShowsOnlyWhatIsCommitted(t *testing.T) {
	n := leading(nil, 1, 1, 1)
	m := n.Member
	m.Config.Members, m.Config.Voters, m.ConfigIndex = m.Config.Members[1:], m.Config.Voters[1:], 6
	for _, m.Commit = range []raft.Index{5, 6} {
		if n.Observe(2, m); n.View().Index != m.Commit {
			t.Errorf("at the commit index %d, the View is %+v", m.Commit, n.View())
		}
	}
}

// Goal: a voter keeps to the leader that its member follows, so that it asks again after a pause, and not at once.
// Method: let the leader refuse twice. Before the second time, the member has stopped.
func TestNode_KeepsToTheLeaderOfItsMember(t *testing.T) {
	n := voterAt("b", 21)
	for _, want := range []string{"c", ""} {
		if n.Finish(n.NextQuery(), []Reply{{Addr: "c", Error: "refused"}}); n.Stamp(2).Leader != want {
			t.Errorf("its leader is %q, want %q", n.Stamp(2).Leader, want)
		}
	}
}

// Goal: a search does not wait for a leader that has left, but still asks one that has only failed to answer. Method: let it answer in both ways.
func TestNode_SearchesWithoutALeaderThatHasLeft(t *testing.T) {
	for id, want := range map[CandidateID][]string{32: {"a"}, 0: {"a", "c"}} {
		n := nodeAt("b", 100)
		n.hear(1, leaderOf(5, configOf(abc...)))
		n.Finish(n.NextQuery(), []Reply{{Addr: "c", Status: Status{Answer: Answer{ID: id}}}})
		if got := n.NextQuery().To; !slices.Equal(got, want) {
			t.Errorf("after an answer with the CandidateID %d it asks %v, want %v", id, got, want)
		}
	}
}

// Goal: a leader answers at once a candidate that needs the answer to become a guest. Method: ask twice, with the latest View.
func TestNode_HoldsNoNewcomer(t *testing.T) {
	leader, n := leading(nil, 1, 1, 1), nodeAt("a", 100)
	n.hear(1, &Status{View: *leader.View()})
	for _, want := range []bool{false, true} {
		status := n.Status(1)
		if leader.Current(&status) != want {
			t.Errorf("the answer to %+v waits: %v", status, !want)
		}
		n.hear(1, new(leader.Answer(1, &status)))
	}
}

// Goal: a spare is told that the cluster is whole only if no voter can have been killed before it started. Method: vary when the voters last answered.
func TestNode_CallsASpareOnlyAfterAllHaveAnswered(t *testing.T) {
	for answered, want := range map[Time]bool{400: false, 600: true} {
		n, status := leading(nil, 500, 400, 400), nodeAt("d", 100).Status(500)
		n.hear(500, &status)
		n.Finish(Query{Purpose: Call}, []Reply{{Addr: "d", Status: status}})
		if got := leading(n, 700, 600, answered).Answer(700, &status).Spare; got != want {
			t.Errorf("after an answer at %d, it is a spare: %v", answered, got)
		}
	}
}

// Goal: a candidate that the leader cannot connect to, or that lacks room, is neither ready nor chosen, until that is mended.
// Method: a voter is silent, and there is one further candidate.
func TestNode_ChoosesOnlyAFitSpare(t *testing.T) {
	for cause, harm := range map[string]func(leader, spare *Node, harmed bool){
		"no route": func(leader, spare *Node, harmed bool) {
			reply := Reply{Addr: "d", Status: spare.Status(2000)}
			if harmed {
				reply = Reply{Addr: "d", Error: "no route"}
			}
			leader.Finish(Query{Purpose: Call}, []Reply{reply})
		},
		"no room": func(_, spare *Node, harmed bool) { spare.Unhealthy(map[bool]string{true: "no room"}[harmed]) },
	} {
		leader, spare := leading(leading(nil, 500, 400, 400), 2000, 400, 2000), nodeAt("d", 100)
		spare.Ended(1, false)
		exchange := func() {
			status := spare.Status(2000)
			leader.hear(2000, &status)
			answer := leader.Answer(2000, &status)
			spare.hear(2000, &answer)
			spare.Finish(Query{Purpose: Follow}, []Reply{{Addr: "c", Status: answer}})
		}
		exchange()
		if e := leader.NextQuery(); !slices.Contains(e.To, "d") {
			t.Errorf("the leader calls %v", e.To)
		}
		for _, harmed := range []bool{true, false} {
			harm(leader, spare, harmed)
			exchange()
			if _, why := spare.State(2000); strings.Contains(why, cause) != harmed || (leader.Upkeep(2000) == nil) != harmed {
				t.Errorf("%s is %v: the spare says %q, and the leader does %v", cause, harmed, why, leader.Upkeep(2000))
			}
		}
	}
}

// Goal: a voter that lacks room gives its vote to a spare.
func TestNode_ReplacesAVoterThatUnhealthy(t *testing.T) {
	leader, spare, voter := leading(nil, 500, 400, 400), nodeAt("d", 100), voterAt("a", 11)
	spare.Ended(1, false)
	for _, why := range []string{"", "no room"} {
		voter.Unhealthy(why)
		leader.hear(500, new(spare.Status(500)))
		leader.hear(500, new(voter.Status(500)))
		if changes := leader.Upkeep(500); (changes == nil) != (why == "") {
			t.Errorf("with the ailment %q, the leader does %v", why, changes)
		}
	}
}

// Goal: a guest that was added and removed without its knowledge can be chosen again. Method: show it only the later View.
func TestNode_ARemovedGuestTakesANewID(t *testing.T) {
	guest, config := nodeAt("d", 100), configOf(abc...)
	guest.Ended(1, false)
	used := guest.Status(1).ID
	config.Removed = []raft.NodeID{raft.NodeID(used)}
	guest.hear(2, leaderOf(7, config))
	if c := guest.Status(2); c.ID == used || !c.Guest {
		t.Errorf("after the removal of %d, its Status is %+v", used, c)
	}
}

// Goal: a voter that leaves loses its vote before its process ends, although its successor has not caught up and is not silent yet.
// Method: a learner answers all the time. The one who leaves is the leader, or another voter.
func TestNode_RemovesALeaverInTime(t *testing.T) {
	for _, id := range []raft.NodeID{11, 31} {
		leader, voter := leading(nil, 500, 400, 400), voterAt("a", 11)
		map[raft.NodeID]*Node{11: voter, 31: leader}[id].Wants(Leave)
		for _, now := range []Time{500, 499 + successorMax, 500 + successorMax} {
			m := leading(leader, now, now, now).Member
			m.Config.Members, m.Config.Learners = append(m.Config.Members, raft.Member{ID: 41, PeerAddr: "d"}), []raft.NodeID{41}
			m.Peers = append(m.Peers, raft.PeerStatus{ID: 41, LastContact: m.At})
			leader.Observe(now, m)
			leader.hear(now, new(voter.Status(now)))
			got := leader.Upkeep(now)
			if removed := len(got) == 1 && got[0].Kind == raft.ChangeRemove && got[0].Member.ID == id; removed != (now == 500+successorMax) {
				t.Errorf("%d leaves since 500; at %d the leader does %v", id, now, got)
			}
		}
	}
}

// Goal: a silent learner stays while it may be starting, but not once its candidate has given it up. Method: a voter is silent too, so that one is needed.
func TestNode_DropsALearnerThatHasFailed(t *testing.T) {
	leader, failed := leading(nil, 500, 400, 400), nodeAt("d", 100)
	failed.Ended(600, true)
	for _, now := range []Time{500, 2000, 2100} {
		m := leader.Member
		m.Config = configOf(abc...)
		m.Config.Members, m.Config.Learners = append(m.Config.Members, raft.Member{ID: 41, PeerAddr: "d"}), []raft.NodeID{41}
		m.At = raft.Time(now) * raft.Time(raft.Millisecond)
		m.Peers = []raft.PeerStatus{{ID: 11}, {ID: 21, LastContact: m.At}, {ID: 41}}
		if leader.Observe(now, m); now == 2100 {
			leader.hear(now, new(failed.Status(now)))
		}
		got := leader.Upkeep(now)
		if removed := len(got) == 1 && got[0].Kind == raft.ChangeRemove && got[0].Member.ID == 41; now > 500 && removed != (now == 2100) {
			t.Errorf("at %d the leader does %v", now, got)
		}
	}
}

// Goal: a spare that was ready is not ready again until a leader has reached it, once one could not. Method: the leader says so, or
// adds and removes it without a message to its member. Then another leader, which knows nothing of that, answers.
func TestNode_StaysUnreadyWhileUnreached(t *testing.T) {
	for name, fail := range map[string]func(n *Node){
		"told": func(n *Node) {
			n.Finish(Query{Purpose: Follow}, []Reply{{Addr: "c", Status: Status{Leads: true, Unreached: "no route"}}})
		},
		"removed": func(n *Node) {
			added := configOf(abc...)
			added.Members, added.Learners = append(added.Members, raft.Member{ID: 101, PeerAddr: "d"}), []raft.NodeID{101}
			n.hear(1, leaderOf(6, added))
			n.hear(1, leaderOf(7, configOf(abc...)))
		},
	} {
		n, whole := nodeAt("d", 100), leaderOf(5, configOf(abc...))
		whole.Spare = true
		n.hear(1, whole)
		before, _ := n.State(1)
		fail(n)
		n.Finish(Query{Purpose: Follow}, []Reply{{Addr: "c", Status: Status{Leads: true}}})
		if after, _ := n.State(1); before != Ready || after == Ready || n.Status(1).Settled {
			t.Errorf("%s: the state was %d, and is %d", name, before, after)
		}
	}
	if leads := (Stamp{leads: true}); leads.Outdated(Call, Stamp{leads: true, index: 1}) || !leads.Outdated(Call, Stamp{}) {
		t.Error("a Call must outlast a change of members, and not the leader")
	}
}

// Goal: a candidate knows the highest revision that any other has told it, since a founder must begin above that.
func TestNode_KnowsTheHighestRevision(t *testing.T) {
	n := nodeAt("a", 100)
	n.Accept(1, &Status{Revision: 700}, false)
	if n.hear(2, &Status{Revision: 600}); n.Status(2).Revision != 700 {
		t.Errorf("it knows the revision %d", n.Status(2).Revision)
	}
}

// Goal: a leader adds no spare that uses another cluster. Method: a voter is silent, so that one is needed.
func TestNode_AddsOnlyItsOwnSpares(t *testing.T) {
	for _, used := range []raft.ClusterID{cluster, {2}} {
		leader, spare := leading(leading(nil, 500, 400, 400), 2000, 400, 2000), statusAt("d", Stay)
		spare.Able, spare.View.Cluster = true, used
		if leader.hear(2000, spare); (leader.Upkeep(2000) != nil) != (used == cluster) {
			t.Errorf("for a spare of the cluster %v, the leader does %v", used, leader.Upkeep(2000))
		}
	}
}

// Goal: a voter is replaced although no leader has learnt its feature level, without which Raft refuses a joint change.
func TestNode_ReplacesAVoterWithoutALevel(t *testing.T) {
	for level, want := range map[raft.Level]string{raft.LevelJoint: "promote d remove b", 0: "promote d"} {
		n := placed("abcd", 1, "1 2x 3 4")
		n.Member.Config.Members[1].Level = level
		if got := spell(n.Upkeep(present)); got != want {
			t.Errorf("at the level %d it does %q, want %q", level, got, want)
		}
	}
}
