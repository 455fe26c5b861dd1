package diskless

import (
	"slices"
	"testing"

	"veche/raft"
)

// Goal: a candidate says farewell to all whom its search has told that it stays, since any of them may lead by now.
// Method: a spare loses its leader while it knows the next one only as a learner.
func TestFarewell_ReachesWhomASearchHasAsked(t *testing.T) {
	config := configOf(abc...)
	config.Members, config.Learners = append(config.Members, raft.Member{ID: 41, PeerAddr: "d"}), []raft.NodeID{41}
	n := nodeAt("e", 100)
	n.hear(1, leaderOf(5, config))
	n.Finish(n.NextQuery(), []Reply{{Addr: "c", Error: "refused"}})
	asked, told := n.NextQuery().To, n.Others(n.Farewell())
	if !slices.Contains(asked, "d") || !slices.Equal(told, asked) {
		t.Errorf("it asks %v, and says farewell to %v", asked, told)
	}
}

// Goal: a leader does not choose a spare whose farewell it got before it led.
// Method: a voter is silent, and an older Status of the spare arrives late.
func TestFarewell_CountsForALaterLeader(t *testing.T) {
	for _, desiredRole := range []DesiredRole{Stay, Leave} {
		leader, spare := voterAt("c", 31), nodeAt("d", 100)
		spare.Ended(1, false)
		older := spare.Status(400)
		spare.Wants(desiredRole)
		leader.hear(400, new(spare.Status(400)))
		leading(leading(leader, 500, 400, 400), 2000, 400, 2000).hear(2000, &older)
		if changes := leader.Upkeep(2000); (changes != nil) != (desiredRole == Stay) {
			t.Errorf("with the desired role %d, the leader does %v", desiredRole, changes)
		}
	}
}

// Goal: a voter outstays HandoverMax only while the cluster needs it and another candidate needs the cluster.
// Method: a table.
func TestAwaits(t *testing.T) {
	type events []func(*Node)
	hearsAgo := func(ago Time, c *Status) func(*Node) { return func(n *Node) { n.hear(present-ago, c) } }
	hears := func(addr string, w DesiredRole) func(*Node) { return hearsAgo(0, statusAt(addr, w)) }
	changed := func(ago Time, voters string) func(*Node) {
		return func(n *Node) { n.View().Index--; presides(presides(n, present-ago, voters, 0), present, voters, 0) }
	}
	b, c, d := hears("b", Stay), hears("c", Stay), hears("d", Stay)
	bLeaves, cLeaves, dLeaves := hears("b", Leave), hears("c", Leave), hears("d", Leave)
	unreached := func(n *Node) { n.Finish(Query{Purpose: Call}, []Reply{{Addr: "d", Error: "no answer in time"}}) }
	foreign := func(n *Node) { n.Finish(Query{Purpose: Call}, []Reply{{Addr: "d", Foreign: true}}) }
	uncommitted := func(n *Node) { n.Member.ConfigIndex = n.Member.Commit + 1 }
	unaddressed := &Status{Answer: Answer{ID: 41}, Name: "d"}
	stranger := &Status{Answer: Answer{ID: 41, Live: true}, Addr: "d", View: View{Cluster: raft.ClusterID{2}, Term: 1}}
	early, late := Departure{}, Departure{Told: LingerMax, Idle: LingerMax}
	for name, row := range map[string]struct {
		voters string
		events events
		at     Departure
		want   string
	}{
		"alone":                    {"a", nil, early, ""},
		"just left alone":          {"ab", events{changed(0, "a")}, early, ForRemoval},
		"removed":                  {"abc", events{b, c, (*Node).Unseat}, early, ""},
		"one that cannot vote yet": {"a", events{d}, late, ForSuccessor},
		"a learner that starts":    {"a", events{func(n *Node) { presides(n, present, "ab", 1) }}, late, ForRemoval},
		"the time is over":         {"a", events{d}, Departure{Told: LingerMax + 1, Idle: HandoverMax + 1}, ""},
		"after a slow job":         {"a", events{d}, Departure{Told: 2 * LingerMax, Idle: HandoverMax}, ForSuccessor},
		"one that it cannot reach": {"a", events{d, unreached}, early, ""},
		"a second signal":          {"a", events{d}, Departure{Hasty: true}, ""},
		"a job that ends":          {"a", events{hears("d", Retire)}, late, ForJobs},
		"a pod that starts":        {"a", events{func(n *Node) { n.evidence().expects = true }}, late, ForNewcomer},
		"one without an address":   {"a", events{hearsAgo(0, unaddressed)}, early, ""},
		"one that has left":        {"a", events{dLeaves, d}, early, ""},
		"one that was killed":      {"a", events{hearsAgo(ContactMax+1, statusAt("d", Stay))}, early, ""},
		"another deployment":       {"a", events{hearsAgo(0, stranger)}, early, ""},
		"one with other settings":  {"a", events{hearsAgo(1, statusAt("d", Retire)), foreign}, early, ""},
		"one of three":             {"abc", events{b, c}, early, ForRemoval},
		"the two others suffice":   {"abc", events{b, c}, late, ""},
		"they may not know that":   {"abc", events{b, c, uncommitted}, late, ForRemoval},
		"they were just promoted":  {"ab", events{b, c, changed(0, "abc")}, late, ForRemoval},
		"its removal is slow":      {"ab", events{changed(HandoverMax-1, "abc"), b, c}, late, ForRemoval},
		"one of two":               {"ab", events{b}, late, ForRemoval},
		"all voters leave":         {"abc", events{bLeaves, cLeaves, d}, late, ForRemoval},
		"all candidates leave":     {"abc", events{bLeaves, cLeaves, dLeaves}, late, ""},
		"there is no leader":       {"ab", events{b, func(n *Node) { n.Heard = 1 }}, late, ""},
	} {
		n := presides(presides(voterAt("a", 11), present-HandoverMax, row.voters, 0), present, row.voters, 0)
		n.Wants(Leave)
		for _, event := range row.events {
			event(n)
		}
		if got := n.Awaits(present, row.at); got != row.want {
			t.Errorf("%s: it waits for %q, want %q", name, got, row.want)
		}
	}
}

// Goal: the next leader knows of a spare that has told only this one of its end.
func TestLastSeen_OutlastTheLeader(t *testing.T) {
	leader, next := leading(nil, present, present, present), voterAt("a", 11)
	leader.hear(present, statusAt("d", Leave))
	before := next.maySucceed("d")
	if next.hear(present, new(leader.Answer(present, new(next.Status(present))))); !before || next.maySucceed("d") {
		t.Errorf("it counts on the spare: %v, and then %v", before, next.maySucceed("d"))
	}
	if to := next.Farewell(); !slices.Equal(to, letters("cb")) {
		t.Errorf("it would tell %v of its own end", to)
	}
}
