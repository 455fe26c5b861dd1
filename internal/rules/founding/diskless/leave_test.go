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
	n.Finish(n.NextQuery(2), []Reply{{Addr: "c", Error: "refused"}})
	asked, told := n.NextQuery(3).To, n.Others(n.Farewell())
	if !slices.Contains(asked, "d") || !slices.Equal(told, asked) {
		t.Errorf("it asks %v, and says farewell to %v", asked, told)
	}
}

// Goal: a leader does not choose a spare whose farewell it got before it led.
// Method: a voter is silent, and an older Status of the spare arrives late.
func TestFarewell_CountsForALaterLeader(t *testing.T) {
	for _, wish := range []Wish{Stay, Leave} {
		leader, spare := voterAt("c", 31), nodeAt("d", 100)
		spare.Ended(1, false)
		older := spare.Status(400)
		spare.Wants(wish)
		leader.hear(400, new(spare.Status(400)))
		leading(leading(leader, 500, 400, 400), 2000, 400, 2000).hear(2000, &older)
		if changes := leader.Upkeep(2000); (changes != nil) != (wish == Stay) {
			t.Errorf("after the wish %d, the leader does %v", wish, changes)
		}
	}
}
