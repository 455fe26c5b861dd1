package ephemeral_test

import (
	"testing"
	"time"

	"veche/internal/dev/testbed"
)

const goesOn = "the deploy may go on"

// Goal: a deploy does not wait for a client of a service, and waits for a voter with a disk until that has a majority.
func TestDeploy_WithoutEphemeral(t *testing.T) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b := bed.Add("a"), bed.Add("b")
		further := a.Beside("further")
		start := func(m *testbed.Member, flags ...string) *testbed.Application {
			m.Env = []string{"VECHE_DEPLOY=waiting"}
			return m.Elect(flags...)
		}
		start(bed.Add("client"), "--endpoints="+a.ClientAddr()).Expect("deploy 0")
		peers, began := "--peers="+testbed.List(a, b), time.Now()
		start(a, peers).MustHear("started")
		if bed.Pass(5 * time.Second); len(a.App().Lines) != 0 {
			bed.Errorf("without a majority it says %s", <-a.App().Lines)
		}
		start(b, peers)
		if a.App().MustHear("deploy 0"); time.Since(began) > 25*time.Second {
			bed.Error("it has passed only by its time limit")
		}
		b.Kill()
		bed.Pass(3 * time.Second)
		start(further, peers, "--name=a").Expect("deploy 0")
	})
}
