package witness

import (
	"strings"
	"testing"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
)

// podOf returns the pod of voterIn.
func podOf(name string) roster.Pod {
	v := voterIn(name)
	return roster.Pod{InstanceID: v.Instance, Addr: v.Addr, Machine: name, Marked: true}
}

// restartedIn returns the Reply of a later process in the pod of a voter.
func restartedIn(name string) Reply {
	c := reportOf(name, timeout)
	c.ID, c.Pod.ID, c.Age = c.ID+50, c.Pod.ID+50, 0
	return Reply{Addr: c.Addr, Status: *c}
}

// surveyAt has a candidate read a Roster that has not changed, and survey some pods.
func surveyAt(n *Node, now Time, pods []roster.Pod, replies ...Reply) (*roster.Roster, Refusal) {
	reads(n, now, n.read, "first")
	n.Tested(now)
	n.Respondents(now, pods)
	return n.Surveyed(now, 5000, pods, replies)
}

// Goal: a voter discards its stored values only after a TTL without a leader, and only if that allows a founding.
// Method: one of its two partners is silent. The other one has restarted, or is silent too.
func TestPledge(t *testing.T) {
	const ttl Time = 2000
	silent, pods := Reply{Addr: voterIn("b").Addr}, []roster.Pod{podOf("a"), podOf("b"), podOf("c")}
	for name, row := range map[string]struct {
		other   Reply
		after   Time
		pledges bool
	}{
		"within a term":      {restartedIn("b"), ttl - 1, false},
		"after a term":       {restartedIn("b"), ttl, true},
		"a majority may run": {silent, 2 * ttl, false},
	} {
		n, m := witnessedMember("abc", "")
		n.Observe(1, m)
		r, why := surveyAt(n, 1+row.after, pods, row.other, Reply{Addr: voterIn("c").Addr})
		if (n.Seat == nil) != row.pledges || (r != nil) != row.pledges || r == nil && why != stillVotes {
			t.Errorf("%s: it has the Seat %v, and writes %+v, since %q", name, n.Seat, r, why)
		}
	}
}

// Goal: a pod with other settings holds a founding up until it has ended, even once it is silent, and the founder then
// waits for the longest TTL. Such a pod may have a cluster that no Roster records.
func TestSurvey_RemembersOtherSettings(t *testing.T) {
	ended := heldBy("c")
	ended.Closed = true
	n, old := witnessedCandidate(ended), podOf("b")
	old.Marked = false
	for k, reply := range []Reply{{Addr: old.Addr, Foreign: true}, {Addr: old.Addr}} {
		now := Time(k+1) * diskless.Timeout
		if r, why := surveyAt(n, now, []roster.Pod{ownPod, old}, reply); why != Refusal(roster.Foreign.String()) {
			t.Fatalf("after the reply %+v it writes %+v, since %q", reply, r, why)
		}
		if _, why := n.State(now); !strings.Contains(why, "other settings") || !n.FindsNoCluster(now) {
			t.Errorf("it says %q, and lets the deploy go on: %v", why, n.FindsNoCluster(now))
		}
	}
	if r, why := surveyAt(n, 3*diskless.Timeout, []roster.Pod{ownPod}); r == nil || r.Wait != roster.TTLMax {
		t.Errorf("after the end of that pod it writes %+v, since %q", r, why)
	}
}

// Goal: a Roster of pods with --peers kubernetes: is never waited out, since they need no cover. The candidate names
// the silent pods and what to do, and founds a cluster once Kubernetes no longer has a majority of them.
func TestSurvey_NeedsEvidenceWithoutATimeout(t *testing.T) {
	const now = 10 * timeout
	untimed := heldBy("bcd")
	untimed.Timeout = 0
	n, pods := witnessedCandidate(untimed), []roster.Pod{ownPod, podOf("b"), podOf("c")}
	silent := []Reply{{Addr: pods[1].Addr, Error: "no answer"}, {Addr: pods[2].Addr, Error: "no answer"}}
	if r, why := surveyAt(n, now, pods, silent...); why != Refusal(roster.Majority.String()) {
		t.Fatalf("it writes %+v, since %q", r, why)
	}
	if _, why := n.State(now); !strings.Contains(why, "c (c:7 on c: no answer)") || !strings.Contains(why, "--force") {
		t.Errorf("it says %q", why)
	}
	if r, why := surveyAt(n, 2*now, pods[:2], silent[0]); r == nil || r.Wait != untimed.TTL || r.Timeout != timeout {
		t.Errorf("with one pod left it writes %+v, since %q", r, why)
	}
}

// Goal: a candidate does not join a running cluster whose Roster has no timeout, and says what to do.
func TestSurvey_ShunsAClusterWithoutATimeout(t *testing.T) {
	leader, r := leaderInPod()
	status := leader.Status(5)
	status.Pod.Instance, r.Timeout = voterIn("b").Instance, 0
	n := witnessedCandidate(r)
	reply := n.Replied(5, voterIn("b").Addr, &status)
	if !status.Leads || reply.Status.Leads || n.View().Term != 0 {
		t.Fatalf("it follows the view %+v", n.View())
	}
	if r, why := surveyAt(n, 10*timeout, []roster.Pod{ownPod, podOf("b")}, reply); r != nil {
		t.Fatalf("it writes %+v, since %q", r, why)
	}
	if _, why := n.State(10 * timeout); !strings.Contains(why, "runs in b, and this release cannot join it; stop all") {
		t.Errorf("it says %q", why)
	}
}
