package raft

import "testing"

// Goal: when a leader removes itself under load and exits, the others do not wait for an election timeout.
// Method: delay messages and syncs at random, so that its chosen successor may lack entries that the others have.
func TestChange_RemovedLeaderIsReplacedAtOnce(t *testing.T) {
	behind := 0
	for seed := range uint64(300) {
		c, l := withLevel(t, 4, LevelNow)
		rng := &random{state: seed}
		c.drop = func(m *Message) bool {
			late := rng.next()%3 == 0
			if late && c.node(m.From).core != nil {
				c.wire = append(c.wire, *m)
			}
			return late
		}
		c.change(l, 1, Change{Kind: ChangeRemove, Member: Member{ID: l.id}})
		c.until("the removal", 1000, func() bool {
			for _, n := range c.nodes {
				n.diskSlow = l.core.Role() == Leader && rng.next()%2 == 0
			}
			c.propose(l, 2, "x")
			return l.core.Role() != Leader
		})
		from := len(c.trace)
		if took := c.kill(l, rng); took > Time(100*Millisecond) {
			t.Errorf("seed %d: there is no leader for %d ms", seed, took/Time(Millisecond))
		}
		for _, e := range c.eventsOf(EventVoteRefused, from) {
			if e.Reason == ReasonStaleLog {
				behind++
			}
		}
	}
	if behind == 0 {
		t.Error("no successor was behind")
	}
}
