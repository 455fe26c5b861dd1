package whole

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: voters that start one after the other warn only of the founder that is missing.
// Method: the last one comes after various delays, so that some first leases are granted too late to be used.
// With the longest delay, the next warning is due during the first election.
func TestFirstStart_WarnsOnlyOfMissingFounders(t *testing.T) {
	for _, ms := range testenv.Rows([]int{5995, 1500, 2000, 2500, 3000, 3500}) {
		delay := time.Duration(ms) * time.Millisecond
		t.Run(delay.String(), func(t *testing.T) {
			testbed.Virtual(t, 0, func(c *testbed.Cluster) {
				all := []*testbed.Member{c.Add("a"), c.Add("b"), c.Add("c")}
				all[0].Elect(withDisks(c, all)...)
				all[1].Elect(withDisks(c, all)...)
				var late sync.WaitGroup
				late.Go(func() { time.Sleep(delay); all[2].Elect(withDisks(c, all)...) })
				all[0].App().Win("job")
				late.Wait()
				for line := range strings.Lines(all[0].Log()) {
					if strings.Contains(line, "level=WARN") && !strings.Contains(line, "the cluster is "+
						"bootstrapped once") && !strings.Contains(line, "ulimit -n") { // that limit is the machine's
						c.Errorf("a has logged %s", line)
					}
				}
			})
		})
	}
}

// Goal: the application and the status name a missing founder, as the log does.
func TestFirstStart_NamesAMissingFounderEverywhere(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		all := []*testbed.Member{c.Add("a"), c.Add("b"), c.Add("c")}
		app := all[0].Elect(append(withDisks(c, all), "--listen-client="+all[0].ClientAddr())...)
		all[1].Elect(withDisks(c, all)...)
		want := "the cluster is bootstrapped once all its first members have met, and " +
			"waits for c (" + all[2].PeerAddr() + ")"
		app.AwaitUnready(want)
		if got := all[0].Status().Warnings; !slices.Equal(got, []string{want}) {
			c.Errorf("the status warns of %q", got)
		}
		all[2].Elect(withDisks(c, all)...)
		app.Win("job")
		if got := all[0].Status().Warnings; len(got) != 0 {
			c.Errorf("after the founding, the status warns of %q", got)
		}
	})
}
