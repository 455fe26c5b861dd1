package diskless

import (
	"strings"
	"testing"
)

// answerOfLeader returns that of the leader of abc, which may call the candidate a spare of a whole cluster.
func answerOfLeader(spare bool) *Status {
	c := leaderOf(5, configOf(abc...))
	c.Spare = spare
	return c
}

// Goal: State tells ready from starting and stuck, with the reason. Method: lead a candidate into each case.
func TestNode_State(t *testing.T) {
	type events []func(*Node)
	hears := func(spare bool) func(*Node) { return func(n *Node) { n.hear(1, answerOfLeader(spare)) } }
	spare, needed := hears(true), hears(false)
	fails := func(n *Node) { n.Ended(1, true) }
	for name, row := range map[string]struct {
		events events
		at     Time
		want   State
		why    string
	}{
		"just started":       {nil, 1, Starting, "no leader"},
		"needed as a voter":  {events{needed}, 1, Starting, "waits to become a voter"},
		"a spare":            {events{spare}, 1, Ready, ""},
		"a voter":            {events{func(n *Node) { n.ID = 10 }, (*Node).Unseat, needed}, 1, Ready, ""},
		"a voter has failed": {events{spare, needed}, 1, Ready, ""},
		"the leader is lost": {events{spare}, 2 + ContactMax, Starting, "no leader"},
		"its voter failed":   {events{spare, fails}, restTime, Stuck, "has failed"},
		"it has rested":      {events{spare, fails}, 1 + restTime, Starting, "no leader"},
		"retiring":           {events{spare, func(n *Node) { n.Wants(Retire) }}, 1, Ending, "shutting down"},
	} {
		n := nodeAt("d", 100)
		for _, event := range row.events {
			event(n)
		}
		if got, why := n.State(row.at); got != row.want || !strings.Contains(why, row.why) {
			t.Errorf("%s: the state is %d, since %q; want %d, since %q", name, got, why, row.want, row.why)
		}
	}
}

// Goal: a deploy goes on for each of the three reasons, no sooner, and for good. Method: repeat an event every
// second at a candidate. Once it has passed, let it fail and leave.
func TestNode_Deployed(t *testing.T) {
	const votes, vacant, late = "can take a vote", "no cluster to protect", "after 30 s, "
	type event func(*Node, Time)
	follows := func(from Time, spare bool) event {
		return func(n *Node, now Time) {
			if now > from {
				n.hear(now, answerOfLeader(spare))
			}
		}
	}
	findsNoneBut := func(at Time) event {
		return func(n *Node, now Time) { n.evidence().findsNoCluster = now != at }
	}
	for name, row := range map[string]struct {
		event event
		after Time
		why   string
	}{
		"a spare":                  {follows(0, true), 0, votes},
		"a late leader":            {follows(20_000, true), 20_000, votes},
		"alone":                    {findsNoneBut(0), 3000, vacant},
		"a sign of a cluster":      {findsNoneBut(2001), 6000, vacant},
		"a silent cluster":         {func(*Node, Time) {}, 30_000, late + "there is no leader"},
		"a vote that it never has": {follows(0, false), 30_000, late + "this candidate waits to become a voter"},
	} {
		n, now := nodeAt("d", 100), Time(1)
		var why string
		var sure bool
		for ; now < 60_000; now += 1000 {
			row.event(n, now)
			if why, sure = n.Deployed(now); why != "" {
				break
			}
		}
		if now-1 != row.after || !strings.Contains(why, row.why) || sure == strings.HasPrefix(row.why, late) {
			t.Errorf("%s: it passes after %d, since %q, and is sure: %v; want %d, since %q",
				name, now-1, why, sure, row.after, row.why)
		}
		n.Ended(now, true)
		n.Wants(Leave)
		if later, _ := n.Deployed(now + DeployMax); later != why {
			t.Errorf("%s: %q follows %q", name, later, why)
		}
	}
}

// Goal: a message names only the first few addresses that have not answered.
func TestSilence(t *testing.T) {
	replies := []Reply{{Addr: "a", Status: *statusAt("a", Stay)}}
	for _, addr := range letters("hgfedcb") {
		replies = append(replies, Reply{Addr: addr, Error: "no"})
	}
	if got := Silence(replies); got != "waiting for b: no; c: no; d: no; e: no; f: no; and 2 more" {
		t.Errorf("it says %q", got)
	}
}
