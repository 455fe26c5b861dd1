package main

import (
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
)

// Goal: a deploy of an edited list can go by veche status or /readyz. Both pass on a node that only waits for the
// rest of the deploy, and the status says for whom. It fails until the change is complete.
func TestStatus_FollowsAChangeOfTheList(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b := bed.Add("a"), bed.Add("b")
		startVoter(a, peersFlag(a))
		startVoter(b, peersFlag(a, b))
		bed.AwaitReady(b)
		awaitHealthy(bed, b)
		awaitSaying(bed, b, "status", "the list on a is: a\n", "the list on b is: a, b\n", "waits for a to get that list")
		awaitSaying(bed, a, "status", "the voters are a; no quorum needs b", "the list a is in effect")

		a.Stop()
		b.SlowDisk(300 * time.Millisecond) // so that the change takes a while
		startVoter(a, peersFlag(a, b))
		awaitSaying(bed, a, "status", "the voters are changing", "not all is well")
		awaitHealthy(bed, a)
		if r := b.Status(); r.Learner {
			bed.Errorf("all is well, but the members are %+v", r.Members)
		}
		awaitSaying(bed, a, "status", "the list on every member is: a, b\n")
	})
}

// Goal: beside a lost voter, /readyz lets a deploy go on, and the status says when the shorter list is in effect.
func TestStatus_ReadyBesideALostVoter(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c, lost := bed.Add("a"), bed.Add("b"), bed.Add("c"), bed.Add("lost")
		spare := bed.Add("spare")
		for _, m := range bed.Members {
			startVoter(m, peersFlag(a, b, c, lost, spare))
		}
		awaitHealthy(bed, a)
		lost.Kill()
		for _, m := range []*testbed.Member{a, b, c} {
			m.Stop()
			startVoter(m, peersFlag(a, b, c), "--listen-http="+m.HTTPAddr())
			bed.Until("the node is ready", func() bool {
				return strings.HasPrefix(plainPage(bed, m.HTTPAddr(), "/readyz"), "200")
			})
		}
		awaitSaying(bed, a, "status", "the list a, b, c is in effect", "no quorum needs")
	})
}

// Goal: the status has the advice of a voter once, also if its member cannot run, and advises no recovery beside
// a leader.
func TestStatus_HasTheAdviceOfAVoter(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		production, staging := bed.Add("p"), bed.Add("s")
		for _, m := range bed.Members {
			startVoter(m, peersFlag(m))
			bed.AwaitReady(m)
		}
		status := func() string {
			var out strings.Builder
			run(bed.Context(), []string{"status", "--endpoints", production.PeerAddr() + "," + staging.PeerAddr()}, &out, &out)
			return out.String()
		}
		if out := status(); !strings.Contains(out, "keep the cluster that") || strings.Contains(out, "recover") {
			bed.Errorf("beside two leaders, the status is:\n%s", out)
		}
		staging.Stop()
		startVoter(staging, peersFlag(production))
		staging.MustLog("Correct the list")
		if out := status(); strings.Count(out, "Correct the list") != 1 || strings.Contains(out, "keep the cluster that") {
			bed.Errorf("with a wrong list, the status is:\n%s", out)
		}
	})
}
