package listing

import (
	"slices"
	"testing"

	"veche/internal/rules/founding/diskless"
	"veche/raft"
)

// presides has the candidate at a lead some members, which have just answered.
// The last ones are learners that have caught up.
func presides(n *Node, now Time, members string, learners int) *Node {
	c := configOf(letters(members)...)
	c.Voters, c.Learners = c.Voters[:len(members)-learners], c.Voters[len(members)-learners:]
	for k := range c.Members {
		c.Members[k].Level = raft.LevelJoint
	}
	m := follower(11, c, 5)
	m.Term, m.Leader, m.Role, m.Confirmed, m.At = 2, 11, raft.Leader, true, raft.Time(now)*raft.Time(raft.Millisecond)
	for _, x := range c.Members[1:] {
		m.Peers = append(m.Peers, raft.PeerStatus{ID: x.ID, LastContact: m.At, CaughtUp: true})
	}
	n.Observe(now, m)
	return n
}

// president returns the leader at a of a DNS name, which has gathered by the present.
func president(members string, learners int, listing string) *Node {
	return presides(presides(veteran(listing), present-diskless.GatherTime, members, learners), present, members, learners)
}

// statusAt returns the Status of a follower that cannot vote yet.
// Its CandidateID is the id that its address has in configOf.
func statusAt(addr string, w diskless.Wish) *Status {
	return &Status{Answer: diskless.Answer{ID: diskless.CandidateID(addr[0]-'a')*10 + 11}, Addr: addr, Wish: w,
		Guest: true,
		View:  diskless.View{Cluster: cluster, Term: 1}}
}

// Goal: a voter outstays HandoverMax only while the cluster needs it and another candidate needs the cluster.
// Method: a table.
func TestAwaits(t *testing.T) {
	hears := func(ago Time, statuses ...*Status) func(*Node) {
		return func(n *Node) {
			for _, c := range statuses {
				n.Hear(present-ago, c)
			}
		}
	}
	stays, left, twice, stranger := statusAt("d", diskless.Stay), statusAt("d", diskless.Leave),
		statusAt("d", diskless.Leave), rival("d", "dxy")
	twice.Also = []string{"e"}
	bothStay := hears(0, statusAt("b", diskless.Stay), statusAt("c", diskless.Stay))
	early, late := diskless.Departure{}, diskless.Departure{Told: diskless.LingerMax, Idle: diskless.LingerMax}
	for name, c := range map[string]struct {
		voters, listing string
		before          func(*Node)
		at              diskless.Departure
		want            string
	}{
		"alone": {"a", "a", hears(0), early, ""},
		"just left alone": {"ab", "a", func(n *Node) { n.View().Index--; presides(n, present, "a", 0) }, early,
			diskless.ForRemoval},
		"a young candidate": {"a", "ad", hears(0, stays), late, diskless.ForSuccessor},
		"one that DNS lacks yet": {"a", "a", hears(0,
			&Status{Answer: stays.Answer, Addr: "d", Listing: letters("ad")}), late, diskless.ForSuccessor},
		"the time is over": {"a", "ad", hears(0, stays), diskless.Departure{Told: diskless.LingerMax + 1, Idle: diskless.HandoverMax + 1}, ""},
		"after a slow job": {"a", "ad", hears(0, stays),
			diskless.Departure{Told: 2 * diskless.LingerMax, Idle: diskless.HandoverMax}, diskless.ForSuccessor},
		"one that it cannot reach": {"a", "ad", func(n *Node) {
			hears(0, stays)(n)
			n.Done(diskless.Query{Purpose: diskless.Call}, []Reply{{Addr: "d", Error: "no answer in time"}})
		}, early, ""},
		"a second signal":         {"a", "ad", hears(0, stays), diskless.Departure{Hasty: true}, ""},
		"a job that ends":         {"a", "ad", hears(0, statusAt("d", diskless.Retire)), late, diskless.ForJobs},
		"a new address":           {"a", "ad", hears(0), late, diskless.ForNewcomer},
		"an old dead address":     {"a", "ad", func(n *Node) { n.answers.since["d"] = present - startingMax }, early, ""},
		"a fixed list":            {"a", "ad", func(n *Node) { n.Delay = 0 }, early, ""},
		"one that the list lacks": {"a", "a", func(n *Node) { n.Delay = 0; n.Hear(present, &Status{Answer: stays.Answer}) }, early, ""},
		"one that has left":       {"a", "ad", hears(0, left, stays), early, ""},
		"one that was killed":     {"a", "ad", hears(diskless.ContactMax+1, stays), early, ""},
		"its address is reused": {"a", "a",
			func(n *Node) { hears(20_000, left)(n); sees(sees(n, "a", present, present), "ad", present, present) }, late,
			diskless.ForNewcomer},
		"two addresses each":     {"a", "abde", func(n *Node) { n.Owns(letters("ab")); hears(0, twice)(n) }, early, ""},
		"another deployment":     {"a", "ad", hears(0, stranger), early, ""},
		"one of three":           {"abc", "abc", bothStay, early, diskless.ForRemoval},
		"the two others suffice": {"abc", "abc", bothStay, late, ""},
		"they may not know that": {"abc", "abc",
			func(n *Node) { bothStay(n); n.Member.ConfigIndex = n.Member.Commit + 1 }, late, diskless.ForRemoval},
		"they were just promoted": {"ab", "abc", func(n *Node) { bothStay(n); n.View().Index--; presides(n, present, "abc", 0) }, late, diskless.ForRemoval},
		"one of two":              {"ab", "ab", hears(0, statusAt("b", diskless.Stay)), late, diskless.ForRemoval},
		"its removal is slow to begin": {"ab", "abc", func(n *Node) {
			n.View().Index--
			bothStay(presides(presides(n, present-diskless.HandoverMax+1, "abc", 0), present, "abc", 0))
		}, late, diskless.ForRemoval},
		"all voters leave": {"abc", "abcd", hears(0, statusAt("b", diskless.Leave), statusAt("c", diskless.Leave), stays),
			late,
			diskless.ForRemoval},
		"all candidates leave": {"abc", "abcd",
			hears(0, statusAt("b", diskless.Leave), statusAt("c", diskless.Leave), left), late, ""},
		"there is no leader": {"ab", "ab", func(n *Node) { hears(0, statusAt("b", diskless.Stay))(n); n.Heard = 1 },
			late, ""},
	} {
		n := presides(presides(veteran(c.listing), present-diskless.HandoverMax, c.voters, 0), present, c.voters, 0)
		n.Wants(diskless.Leave)
		if c.before(n); n.Awaits(present, c.at) != c.want {
			t.Errorf("%s: it waits for %q, want %q", name, n.Awaits(present, c.at), c.want)
		}
	}
}

// Goal: the next leader knows of a spare that has told only this one of its end.
func TestSightings_OutlastTheLeader(t *testing.T) {
	leader, next := leading(nil, present, present, present), veteran("acd")
	leader.Hear(present, statusAt("d", diskless.Leave))
	before := next.Expects(present)
	if next.Hear(present, new(leader.Answer(present, new(next.Status(present))))); !before || next.Expects(present) {
		t.Errorf("it expects a candidate: %v, and then %v", before, next.Expects(present))
	}
	if to := next.Farewell(); !slices.Equal(to, letters("cb")) {
		t.Errorf("it would tell %v of its own end", to)
	}
}
