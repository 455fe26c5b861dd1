package testbed

import (
	"cmp"
	"net/netip"
	"os/signal"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/daemon/platform"
	"veche/internal/dev/child"
	"veche/internal/dev/memnet"
)

// virtual is the network of a cluster in virtual time.
type virtual struct {
	net      *memnet.Net
	client   *memnet.Process                 // the test's own, whose links are always healthy
	accounts map[netip.Addr]platform.Account // of the machines that are pods
	machines int                             // how many have an address
}

// Virtual runs a test in virtual time, with a cluster of that many servers: n1, n2 and so on. There may be none.
func Virtual(t *testing.T, servers int, test func(*Cluster)) {
	t.Helper()
	Options{}.Virtual(t, servers, test)
}

// Virtual is the function Virtual with options.
func (o Options) Virtual(t *testing.T, servers int, test func(*Cluster)) {
	t.Helper()
	o.Disk = cmp.Or(o.Disk, diskBytes)
	// A recovery asks for signals. The first such call starts goroutines of the runtime, which must not be in a bubble.
	_, stop := signal.NotifyContext(t.Context(), syscall.SIGWINCH)
	stop()
	synctest.Test(t, func(t *testing.T) {
		t.Helper()
		// A bubble begins in 2000, but terms and revisions are derived from dates since the first release.
		time.Sleep(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)))
		c := &Cluster{TB: t, T: t, options: o, timeout: timeout, history: child.NewTimeline(t)}
		c.net, c.accounts = memnet.New(), map[netip.Addr]platform.Account{}
		c.client = c.net.Start(c.newIP())
		t.TempDir() // the first call arranges the removal of all, which must follow the end
		t.Cleanup(c.endGuests)
		defer c.history.Report() // a goroutine that does not end would prevent it later
		c.begin(servers)
		test(c)
	})
}

// Pass lets time pass. In virtual time, it returns once every goroutine rests.
func (c *Cluster) Pass(d time.Duration) {
	time.Sleep(d)
	c.rest()
}

func (c *Cluster) isVirtual() bool { return c.net != nil }

func (c *Cluster) rest() {
	if c.isVirtual() {
		synctest.Wait()
	}
}

// newIP returns the address of a further machine. The test has the number 0.
func (c *Cluster) newIP() netip.Addr {
	number := c.machines
	c.machines++
	return netip.AddrFrom4([4]byte{127, 77, byte(number >> 8), byte(number)})
}

// endGuests ends all processes. The bubble fails the test if they leave a goroutine behind.
func (c *Cluster) endGuests() {
	for _, m := range c.Members {
		if p, ok := m.process.(*guest); ok {
			p.cutOff()
		}
	}
	c.client.End()
	c.tasks.Wait()
	time.Sleep(timeout) // for goroutines that only wait for a timer
}
