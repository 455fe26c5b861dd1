package whole

import (
	"fmt"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: the master of two replicas stays if either is paused for half the TTL, or loses its packets for nearly that
// long, although neither has a majority meanwhile. Method: the faults fall into each phase of its renewals.
func TestMaster_OfTwoReplicasOutlastsAPause(t *testing.T) {
	for name, strike := range testenv.NamedRows("pause", map[string]func(*testbed.Cluster, *testbed.Member){
		"pause": func(c *testbed.Cluster, m *testbed.Member) { m.Pause(); c.Pass(ttl / 2); m.Resume() },
		"loss":  func(c *testbed.Cluster, m *testbed.Member) { m.Lose(c.Others(m)...); c.Pass(ttl * 45 / 100); c.Heal() },
	}) {
		t.Run(name, func(t *testing.T) {
			testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
				api, masters, pods := c.AddKubernetes(), newRun(c, 1).newMasters("app"), []*testbed.Member{c.Add("a"), c.Add("b")}
				for _, m := range pods {
					api.AddPod(m, testbed.Pod{})
					m.Elect(api.Witness(), fmt.Sprint("--ttl=", ttl))
					masters.campaign(m)
				}
				pods[0].AwaitVoters(pods...)
				masters.awaitWrite()
				token := masters.lastToken()
				for phase := range 10 {
					c.Pass(ttl + time.Duration(phase)*ttl/100)
					strike(c, pods[phase%2])
					c.Pass(ttl)
					if masters.awaitWrite(); masters.lastToken() != token {
						c.Fatal("the term has ended")
					}
				}
			})
		})
	}
}
