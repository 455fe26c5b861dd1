package main

import (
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
		awaitSaying(bed, a, "status", "the voters are a; no majority needs b")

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
