package diskless

import (
	"slices"
	"strings"
	"testing"

	"veche/raft"
)

var (
	abc     = []string{"a", "b", "c"}
	listed  = Settings{Config: Config{TTLMax: TTLMax, Expect: 3}}
	cluster = raft.ClusterID{1}
)

// nodeAt returns a candidate of the list abc. Its CandidateID is 1 more than id once it is a guest.
func nodeAt(addr string, id uint64) *Node {
	n := NewNode(listed, id, 1)
	n.Listed(1, abc, addr)
	return n
}

// configOf returns a configuration of the voters 11, 21 and so on, at some addresses.
func configOf(addrs ...string) (c raft.Configuration) {
	for k, addr := range addrs {
		id := raft.NodeID(10*k + 11)
		c.Members, c.Voters = append(c.Members, raft.Member{ID: id, PeerAddr: addr}), append(c.Voters, id)
	}
	return c
}

// leaderOf returns the Status of the leader 31 of a configuration.
func leaderOf(index raft.Index, c raft.Configuration) *Status {
	v := View{Cluster: cluster, Term: 1, Index: index, Leader: 31, Config: c, Revision: 1000, Size: 3}
	return &Status{Answer: Answer{ID: 31, Live: true}, Addr: c.Members[2].PeerAddr, View: v, Leads: true, Revision: 1000}
}

// voterAt returns the voter with an id of configOf(abc...), which follows the leader.
func voterAt(addr string, id uint64) *Node {
	n := nodeAt(addr, id-1)
	n.Ended(1, false)
	n.Hear(1, leaderOf(5, configOf(abc...)))
	n.Observe(1, follower(raft.NodeID(id), configOf(abc...), 5))
	return n
}

func follower(id raft.NodeID, c raft.Configuration, index raft.Index) Local {
	return Local{Status: raft.Status{Self: id, Cluster: cluster, Term: 1, Leader: 31, Config: c, ConfigIndex: index, Commit: 5}, Opened: true}
}

// leading returns the leader 31 at a time. The other voters have last answered at some times.
func leading(n *Node, now Time, answered ...Time) *Node {
	if n == nil {
		n = voterAt("c", 31)
	}
	m := follower(31, configOf(abc...), 5)
	m.Role, m.Confirmed, m.At = raft.Leader, true, raft.Time(now)*raft.Time(raft.Millisecond)
	for k, at := range answered {
		m.Peers = append(m.Peers, raft.PeerStatus{ID: raft.NodeID(10*k + 11), LastContact: raft.Time(at) * raft.Time(raft.Millisecond)})
	}
	n.Observe(now, m)
	return n
}

// Goal: a listed candidate pledges itself only if no voter may exist outside the list. Method: show it configurations in each way, and ask for a pledge.
func TestNode_PledgesUnlessOutgrown(t *testing.T) {
	own, grown := configOf(abc...), configOf("a", "b", "c", "joiner")
	leaderless := follower(11, grown, 6)
	leaderless.Leader = 0
	for name, c := range map[string]struct {
		sees    func(n *Node)
		pledges bool
	}{
		"listed voters":                   {func(n *Node) { n.Listed(1, abc, "a"); n.Hear(1, leaderOf(5, own)) }, true},
		"listed voters before the list":   {func(n *Node) { n.Hear(1, leaderOf(5, own)); n.Listed(1, abc, "a") }, true},
		"a joiner":                        {func(n *Node) { n.Listed(1, abc, "a"); n.Hear(1, leaderOf(6, grown)) }, false},
		"a joiner before the list":        {func(n *Node) { n.Hear(1, leaderOf(6, grown)); n.Listed(1, abc, "a") }, false},
		"a joiner that was removed again": {func(n *Node) { n.Listed(1, abc, "a"); n.Hear(1, leaderOf(6, grown)); n.Hear(1, leaderOf(7, own)) }, true},
		"a joiner only in its log":        {func(n *Node) { *n = *voterAt("a", 11); n.Observe(1, leaderless) }, false},
	} {
		n := NewNode(listed, 100, 1)
		c.sees(n)
		if n.Asked(2, &Status{View: n.view}, 7); (n.Status(2).Pledged == 7) != c.pledges {
			t.Errorf("after %s, its Status is %+v", name, n.Status(2))
		}
	}
}

// Goal: a member runs only as long as its Seat is valid, and its candidate is listed. Method: give a voter without a leader each reason to stop.
func TestNode_Duty(t *testing.T) {
	foreign := func(revision int64) func(*Node) {
		return func(n *Node) {
			n.Hear(2, &Status{View: View{Cluster: raft.ClusterID{2}, Term: 1, Revision: revision, List: abc}})
		}
	}
	without := leaderOf(6, configOf(abc...))
	without.View.Config.Members, without.View.Config.Voters = without.View.Config.Members[1:], without.View.Config.Voters[1:]
	for name, c := range map[string]struct {
		event        func(*Node)
		seated, runs bool
	}{
		"nothing":             {func(*Node) {}, true, true},
		"a pledge":            {func(n *Node) { n.Asked(2, &Status{View: n.view}, 7) }, false, false},
		"a late pledge":       {func(n *Node) { n.Asked(2, &Status{}, 7) }, true, true},
		"a much later pledge": {func(n *Node) { n.Asked(4000, &Status{}, 7) }, true, true},
		"its removal":         {func(n *Node) { n.Hear(2, without) }, false, false},
		"a later cluster":     {foreign(2000), false, false},
		"an earlier cluster":  {foreign(500), true, true},
		"another address":     {func(n *Node) { n.Listed(2, abc, "b") }, true, true},
		"a failure":           {func(n *Node) { n.Ended(2, true) }, false, false},
		"an old listing":      {func(n *Node) { n.candidate.cfg.Delay = 1000 }, true, false},
	} {
		n := voterAt("a", 11)
		n.member.Leader = 0
		c.event(n)
		if seat, runs := n.Duty(5000); (seat != nil) != c.seated || runs != c.runs {
			t.Errorf("after %s, it has the Seat %v, and runs: %v", name, seat, runs)
		}
	}
}

// Goal: no steward is led back to a cluster that was replaced. Method: show a candidate its View, at a higher term and index.
func TestNode_IgnoresAnEarlierCluster(t *testing.T) {
	n := voterAt("a", 11)
	if n.Hear(2, &Status{View: View{Cluster: raft.ClusterID{2}, Term: 9, Index: 99, Revision: 500,
		List: abc}}); n.View().Cluster != cluster {
		t.Errorf("its View is %+v", n.View())
	}
}

// Goal: a View shows a change only once it is committed, since a voter that is missing from it discards its data. Method: commit a removal late.
func TestNode_ShowsOnlyWhatIsCommitted(t *testing.T) {
	n := leading(nil, 1, 1, 1)
	m := n.member
	m.Config.Members, m.Config.Voters, m.ConfigIndex = m.Config.Members[1:], m.Config.Voters[1:], 6
	for _, m.Commit = range []raft.Index{5, 6} {
		if n.Observe(2, m); n.View().Index != m.Commit {
			t.Errorf("at the commit index %d, the View is %+v", m.Commit, n.View())
		}
	}
}

// Goal: a newcomer finds the others although the first listed address is dead. Method: let nobody answer.
func TestNode_AsksBeyondTheFounder(t *testing.T) {
	n := nodeAt("c", 100)
	first := n.Query(1)
	n.Done(first, []Reply{{Addr: "a", Error: "refused"}})
	if next := n.Query(2); !slices.Equal(first.To, abc[:1]) || !slices.Equal(next.To, abc[:2]) {
		t.Errorf("it asks %v, and then %v", first.To, next.To)
	}
}

// Goal: a voter keeps to the leader that its member follows, so that it asks again after a pause, and not at once.
// Method: let the leader refuse twice. Before the second time, the member has stopped.
func TestNode_KeepsToTheLeaderOfItsMember(t *testing.T) {
	n := voterAt("b", 21)
	for _, want := range []string{"c", ""} {
		if n.Done(n.Query(2), []Reply{{Addr: "c", Error: "refused"}}); n.Stamp(2).Leader != want {
			t.Errorf("its leader is %q, want %q", n.Stamp(2).Leader, want)
		}
	}
}

// Goal: a search does not wait for a leader that has left, but still asks one that has only failed to answer. Method: let it answer in both ways.
func TestNode_SearchesWithoutALeaderThatHasLeft(t *testing.T) {
	for id, want := range map[CandidateID][]string{32: {"a"}, 0: {"a", "c"}} {
		n := nodeAt("b", 100)
		n.Hear(1, leaderOf(5, configOf(abc...)))
		n.Done(n.Query(2), []Reply{{Addr: "c", Status: Status{Answer: Answer{ID: id}}}})
		if got := n.Query(3).To; !slices.Equal(got, want) {
			t.Errorf("after an answer with the CandidateID %d it asks %v, want %v", id, got, want)
		}
	}
}

// Goal: a leader answers at once a candidate that needs the answer to become a guest. Method: ask twice, with the latest View.
func TestNode_HoldsNoNewcomer(t *testing.T) {
	leader, n := leading(nil, 1, 1, 1), nodeAt("a", 100)
	n.Hear(1, &Status{View: *leader.View()})
	for _, want := range []bool{false, true} {
		status := n.Status(1)
		if leader.Holds(1, &status) != want {
			t.Errorf("the answer to %+v waits: %v", status, !want)
		}
		n.Hear(1, new(leader.Answer(1, &status)))
	}
}

// Goal: a founder gives up a running majority only if that may never elect a leader, and only after patience.
// Method: give it the same replies for a minute, and note when it first asks for pledges.
func TestNode_GivesUpOnlyWhatCannotServe(t *testing.T) {
	old, later := []raft.NodeID{11, 21, 31}, []raft.NodeID{21, 31, 41}
	const never = 0
	for name, c := range map[string]struct {
		served bool
		b, c   Status
		at     Time
	}{
		"cut off from each other": {true, Status{Able: true, Voters: old}, Status{Able: true, Voters: old}, never},
		"cut off within a change": {true, Status{Able: true, Voters: later, Outgoing: old},
			Status{Able: true, Voters: later, Outgoing: old}, never},
		"paused by DNS": {false, Status{Voters: old}, Status{Able: true, Voters: old}, never},
		"never opened": {false, Status{Able: true, Voters: old}, Status{Able: true, Voters: old},
			1000 + patience},
		"a later configuration": {true, Status{Able: true, Voters: old},
			Status{Able: true, Voters: []raft.NodeID{11, 31, 41}}, 1000 + patience},
		"a minority": {true, Status{Able: true, Voters: old}, Status{Able: true}, 1000},
		"the outgoing voters are lost": {true, Status{Able: true, Voters: later, Outgoing: []raft.NodeID{1, 11, 21}},
			Status{Able: true, Voters: later, Outgoing: []raft.NodeID{1, 11, 21}}, 1000},
	} {
		n, at := nodeAt("a", 100), Time(never)
		if c.served {
			n.Hear(1, &Status{View: leaderOf(5, configOf(abc...)).View})
		}
		c.b.ID, c.c.ID = 21, 31
		for now := Time(1000); now < 60_000 && at == never; now += 1000 {
			if n.Round(now, now, []Reply{{Status: n.Status(now)}, {Status: c.b}, {Status: c.c}}); n.search.roll.Pledge() != 0 {
				at = now
			}
		}
		if at != c.at {
			t.Errorf("%s: it asks for pledges at %d, want %d", name, at, c.at)
		}
	}
}

// Goal: a spare is told that the cluster is whole only if no voter can have been killed before it started. Method: vary when the voters last answered.
func TestNode_CallsASpareOnlyAfterAllHaveAnswered(t *testing.T) {
	for answered, want := range map[Time]bool{400: false, 600: true} {
		n, status := leading(nil, 500, 400, 400), nodeAt("d", 100).Status(500)
		n.Asked(500, &status, 0)
		n.Done(Query{Purpose: Call}, []Reply{{Addr: "d", Status: status}})
		if got := leading(n, 700, 600, answered).Answer(700, &status).Spare; got != want {
			t.Errorf("after an answer at %d, it is a spare: %v", answered, got)
		}
	}
}

// Goal: State tells ready from starting and stuck, with the reason. Method: lead candidates of a DNS name into each case.
func TestNode_State(t *testing.T) {
	leader := leaderOf(5, configOf(abc...))
	leader.Age, leader.Listing, leader.Compares = 60_000, abc, true
	spare := *leader
	spare.Spare = true
	// led has a candidate see itself listed and hear a leader.
	led := func(at Time, c *Status) func(*Node) {
		return func(n *Node) { n.Listed(at, abc, "a"); n.Hear(at, c) }
	}
	round := func(others ...Reply) func(*Node) {
		return func(n *Node) {
			n.Listed(9000, abc, "a")
			n.Round(9000, 9000, append(others, Reply{Status: n.Status(9000)}))
		}
	}
	answer := func(b CandidateID) Reply { return Reply{Status: Status{Answer: Answer{ID: b}}} }
	for name, c := range map[string]struct {
		before func(*Node)
		at     Time
		want   State
		why    string
	}{
		"just started":        {func(*Node) {}, 100, Starting, "looking for"},
		"never listed":        {func(*Node) {}, 6001, Stuck, "DNS has not listed this candidate for 6 s"},
		"young":               {led(2001, &spare), 2001, Starting, "may vote in 3 s"},
		"a spare while young": {led(4000, &spare), 6000, Starting, "waits to become a voter"},
		"needed as a voter":   {led(6000, leader), 6000, Starting, "waits to become a voter"},
		"a spare":             {led(6000, &spare), 6000, Ready, ""},
		"a voter":             {func(n *Node) { n.candidate.id, n.guest = 11, true; led(6000, leader)(n) }, 6000, Ready, ""},
		"a voter has failed":  {func(n *Node) { led(6000, &spare)(n); led(7000, leader)(n) }, 7000, Ready, ""},
		"the leader is lost":  {led(6000, &spare), 9001, Stuck, "no leader"},
		"no longer listed":    {func(n *Node) { led(6000, &spare)(n); n.Hear(11_000, &spare) }, 11_000, Stuck, "DNS has not listed this candidate for 5 s"},
		"its voter failed":    {func(n *Node) { led(6000, &spare)(n); n.Ended(6000, true) }, 7000, Stuck, "has failed"},
		"retiring":            {func(n *Node) { led(6000, &spare)(n); n.Wants(Retire) }, 6000, Ending, "shutting down"},
		"founding":            {round(answer(1), answer(2)), 9000, Starting, "wait 20 s more"},
		"too few":             {round(answer(1)), 9000, Stuck, "needs 3 candidates (--expect); the listing has 2"},
		"a silent address":    {round(answer(1), Reply{Addr: "c", Error: "refused"}), 9000, Stuck, "waiting for c: refused"},
	} {
		n := NewNode(Settings{Config: usual}, 100, 1)
		c.before(n)
		if got, why := n.State(c.at); got != c.want || !strings.Contains(why, c.why) {
			t.Errorf("%s: the state is %d, since %q; want %d, since %q", name, got, why, c.want, c.why)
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
			leader.Done(Query{Purpose: Call}, []Reply{reply})
		},
		"no room": func(_, spare *Node, harmed bool) { spare.Ails(map[bool]string{true: "no room"}[harmed]) },
	} {
		leader, spare := leading(leading(nil, 500, 400, 400), 2000, 400, 2000), nodeAt("d", 100)
		spare.Ended(1, false)
		exchange := func() {
			status := spare.Status(2000)
			leader.Asked(2000, &status, 0)
			answer := leader.Answer(2000, &status)
			spare.Hear(2000, &answer)
			spare.Done(Query{Purpose: Follow}, []Reply{{Addr: "c", Status: answer}})
		}
		exchange()
		if e := leader.Query(2000); !slices.Contains(e.To, "d") {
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
func TestNode_ReplacesAVoterThatAils(t *testing.T) {
	leader, spare, voter := leading(nil, 500, 400, 400), nodeAt("d", 100), voterAt("a", 11)
	spare.Ended(1, false)
	for _, why := range []string{"", "no room"} {
		voter.Ails(why)
		leader.Asked(500, new(spare.Status(500)), 0)
		leader.Asked(500, new(voter.Status(500)), 0)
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
	guest.Hear(2, leaderOf(7, config))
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
			m := leading(leader, now, now, now).member
			m.Config.Members, m.Config.Learners = append(m.Config.Members, raft.Member{ID: 41, PeerAddr: "d"}), []raft.NodeID{41}
			m.Peers = append(m.Peers, raft.PeerStatus{ID: 41, LastContact: m.At})
			leader.Observe(now, m)
			leader.Asked(now, new(voter.Status(now)), 0)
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
		m := leader.member
		m.Config = configOf(abc...)
		m.Config.Members, m.Config.Learners = append(m.Config.Members, raft.Member{ID: 41, PeerAddr: "d"}), []raft.NodeID{41}
		m.At = raft.Time(now) * raft.Time(raft.Millisecond)
		m.Peers = []raft.PeerStatus{{ID: 11}, {ID: 21, LastContact: m.At}, {ID: 41}}
		if leader.Observe(now, m); now == 2100 {
			leader.Asked(now, new(failed.Status(now)), 0)
		}
		got := leader.Upkeep(now)
		if removed := len(got) == 1 && got[0].Kind == raft.ChangeRemove && got[0].Member.ID == 41; now > 500 && removed != (now == 2100) {
			t.Errorf("at %d the leader does %v", now, got)
		}
	}
}

// Goal: no single candidate is a voter of every founding, and an unfit one is a voter only if it is needed.
func TestNode_ChoosesFounders(t *testing.T) {
	replies := []Reply{{Status: Status{Answer: Answer{ID: 1}, Able: true, Ails: true}}}
	for _, id := range []CandidateID{2, 3, 4, 5, 5} { // the last one has two addresses
		replies = append(replies, Reply{Status: Status{Answer: Answer{ID: id}, Able: true}})
	}
	chosen := map[CandidateID]int{}
	for roll := range RollID(5) {
		f := nodeAt("a", 100).foundingOf(Plan{Roll: 1 + roll, Voters: []CandidateID{1, 2, 3}}, replies)
		if len(f.Voters) != 3 || f.Config.Check() != nil {
			t.Errorf("the voters are %v", f.Voters)
		}
		for _, id := range f.Voters {
			chosen[id]++
		}
	}
	if chosen[1] != 0 || max(chosen[2], chosen[3], chosen[4], chosen[5]) == 5 {
		t.Errorf("of five foundings, the candidates are in %v", chosen)
	}
}

// Goal: a spare that was ready is not ready again until a leader has reached it, once one could not. Method: the leader says so, or
// adds and removes it without a message to its member. Then another leader, which knows nothing of that, answers.
func TestNode_StaysUnreadyWhileUnreached(t *testing.T) {
	for name, fail := range map[string]func(n *Node){
		"told": func(n *Node) {
			n.Done(Query{Purpose: Follow}, []Reply{{Addr: "c", Status: Status{Leads: true, Unreached: "no route"}}})
		},
		"removed": func(n *Node) {
			added := configOf(abc...)
			added.Members, added.Learners = append(added.Members, raft.Member{ID: 101, PeerAddr: "d"}), []raft.NodeID{101}
			n.Hear(1, leaderOf(6, added))
			n.Hear(1, leaderOf(7, configOf(abc...)))
		},
	} {
		n, whole := nodeAt("d", 100), leaderOf(5, configOf(abc...))
		whole.Spare = true
		n.Hear(1, whole)
		before, _ := n.State(1)
		fail(n)
		n.Done(Query{Purpose: Follow}, []Reply{{Addr: "c", Status: Status{Leads: true}}})
		if after, _ := n.State(1); before != Ready || after == Ready || n.Status(1).Settled {
			t.Errorf("%s: the state was %d, and is %d", name, before, after)
		}
	}
	if leads := (Stamp{leads: true}); leads.Outdated(Call, Stamp{leads: true, index: 1}) || !leads.Outdated(Call, Stamp{}) {
		t.Error("a Call must outlast a change of members, and not the leader")
	}
}
