package elect

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/dnstest"
	"veche/internal/dev/testenv"
)

// A deployment is candidates of a crew that have their own DNS. The crew's addresses differ only in their hosts.
type deployment struct {
	*crew
	server string
	listed atomic.Value // []int
}

func (c *crew) deployment(listed ...int) *deployment {
	d := &deployment{crew: c}
	d.listed.Store(listed)
	d.server = dnstest.Serve(c.T, func(r *dnstest.Reply) {
		for _, at := range d.listed.Load().([]int) {
			host, _, _ := net.SplitHostPort(c.addrs[at])
			r.List(host)
		}
	})
	return d
}

// replica starts a candidate. The name in --peers is one that each machine's hosts file has.
func (d *deployment) replica(name string, at int) *proc {
	_, port, _ := net.SplitHostPort(d.addrs[at])
	return d.candidate(name, "--peers=dns://"+d.server+"/localhost:"+port, "--dns-delay=2s", "--expect=1", "--listen-peer="+d.addrs[at])
}

// awaitOwner waits until some candidates are ready, and read a value.
func (c *crew) awaitOwner(want string, all ...int) {
	c.Helper()
	for _, at := range all {
		var got []string
		if !testenv.Await(hang, 200*time.Millisecond, func() bool {
			got = collect(c.with(c.secret, "get", "owner", "--endpoints", c.addrs[at]).out)
			return slices.Contains(got, want)
		}) {
			c.Fatalf("candidate %d reads %q, want %q", at, got, want)
		}
	}
	c.awaitReady(all...)
}

// Goal: two deployments with one secret and name keep their clusters and values when one gets an address of the other.
// They become one when DNS says that they are. Method: the first listed address changes hands, and stays listed.
func TestEphemeral_TwoDeployments(t *testing.T) {
	c := newCrew(t, 1)
	for k := range 5 {
		c.addrs = append(c.addrs, strings.Replace(c.addrs[0], "127.0.0.1", fmt.Sprint("127.0.0.", 2+k), 1))
	}
	live, trial := c.deployment(0, 1, 2), c.deployment(4)
	first := live.replica("a", 0)
	live.replica("b", 1)
	live.replica("c", 2)
	first.log.await("founding a cluster")
	trial.replica("x", 4)
	c.awaitReady(0, 1, 2, 4)
	c.awaitVoters(1, "a,b,c")
	c.with(c.secret, "put", "owner", "live", "--endpoints", c.addrs[1]).exits(0)
	c.with(c.secret, "put", "owner", "trial", "--endpoints", c.addrs[4]).exits(0)

	first.kill()
	trial.listed.Store([]int{0, 4})
	trial.replica("y", 0)
	c.awaitReady(0)
	live.listed.Store([]int{0, 1, 2, 3})
	live.replica("d", 3)
	lost := c.deployment(0, 5).replica("e", 5)
	lost.awaitUnready(c.addrs[0], "another deployment")
	lost.kill()
	c.awaitVoters(1, "b,c,d")
	c.awaitOwner("live", 1, 2, 3)
	c.awaitOwner("trial", 0, 4)

	later := map[bool]string{true: "live", false: "trial"}[c.token(1) > c.token(4)]
	live.listed.Store([]int{0, 1, 2, 3, 4})
	trial.listed.Store([]int{0, 1, 2, 3, 4})
	c.awaitOwner(later, 0, 1, 2, 3, 4)
}
