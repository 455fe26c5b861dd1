package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/sys/lookup"
	"veche/internal/sys/network"
	"veche/secure"
	"veche/secure/securetest"
)

// Options are the settings of all members. The zero value works.
type Options struct {
	Flags        []string // of each server
	TLS          bool     // the members and the test have certificates of one authority
	Secret       bool     // instead, the stewards and the test share a secret
	Disk, Memory int64    // the bytes of each member
}

// A Cluster is the machines of a test and their network. They may belong to several deployments.
type Cluster struct {
	*testing.T // that of the bubble
	// Members are all machines, in the order of Add.
	Members []*Member
	// User and Keys are who the test is in later connections and contexts. Each may be nil.
	User *api.User
	Keys *secure.Keys

	options   Options
	net       *memnet.Net
	client    *memnet.Process // the test's own, whose links are always healthy
	authority *securetest.Cluster
	secret    string // its file
	names     lookup.Files
	machines  int // how many have an address
	history   *timeline
	tasks     sync.WaitGroup
}

// Virtual runs a test in virtual time, with a cluster of that many servers: n1, n2 and so on. There may be none.
func Virtual(t *testing.T, servers int, test func(*Cluster)) {
	t.Helper()
	Options{}.Virtual(t, servers, test)
}

// Virtual is the function Virtual with options.
func (o Options) Virtual(t *testing.T, servers int, test func(*Cluster)) {
	t.Helper()
	o.Disk, o.Memory = cmp.Or(o.Disk, diskBytes), cmp.Or(o.Memory, memoryBytes)
	testenv.Bubble(t, func(t *testing.T) {
		// A bubble begins in 2000, but terms and revisions are derived from dates since the first release.
		time.Sleep(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)))
		c := &Cluster{T: t, options: o, net: memnet.New(), history: &timeline{began: time.Now()}}
		c.client = c.net.Start(c.newIP())
		t.TempDir() // the first call arranges the removal of all, which must follow the end
		t.Cleanup(c.end)
		defer c.report() // a goroutine that does not end would prevent it later
		c.makeKeys()
		c.writeNames()
		for k := range servers {
			c.Add(fmt.Sprint("n", k+1))
		}
		if servers > 0 {
			c.Found(c.Members...)
		}
		test(c)
	})
}

// Found starts servers as the founders of a cluster, and waits until each may vote.
func (c *Cluster) Found(founders ...*Member) {
	c.Helper()
	for _, m := range founders {
		m.serve(len(founders) == 1, []string{"--initial-cluster=" + List(founders...)})
	}
	c.Settle(founders...)
}

// List returns members as --initial-cluster and --peers name them.
func List(members ...*Member) string {
	var all []string
	for _, m := range members {
		all = append(all, m.Name+"="+m.PeerAddr())
	}
	return strings.Join(all, ",")
}

// Settle waits until some members follow one of them, and each may vote.
func (c *Cluster) Settle(members ...*Member) {
	c.Helper()
	c.Await(func(ctx context.Context) error {
		if !view.AllFollow(viewsOf(ctx, members)) {
			return fmt.Errorf("%v do not all follow one leader", members)
		}
		return nil
	})
}

// Leader waits for a leader that a majority confirms, among some members or else among all.
func (c *Cluster) Leader(among ...*Member) *Member {
	c.Helper()
	return c.find(among, func(views []view.Member) int { return view.AgreedLeader(views, 1) })
}

// Follower waits for a member that follows such a leader.
func (c *Cluster) Follower(among ...*Member) *Member {
	c.Helper()
	return c.find(among, func(views []view.Member) int {
		l := view.AgreedLeader(views, 1)
		return slices.IndexFunc(views, func(v view.Member) bool { return l >= 0 && v.LeaderID == views[l].ID && v.ID != v.LeaderID })
	})
}

// Others returns all members but some.
func (c *Cluster) Others(but ...*Member) []*Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m *Member) bool { return slices.Contains(but, m) })
}

// Pass lets time pass, and returns once every goroutine rests.
func (c *Cluster) Pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// Await calls try until it succeeds. After a minute it ends the test with the error.
func (c *Cluster) Await(try func(context.Context) error) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), patience)
	defer cancel()
	for pause := pollMin; ; pause = min(2*pause, pollMax) {
		err := try(ctx)
		if err == nil {
			return
		}
		if time.Sleep(pause); ctx.Err() != nil {
			c.Fatalf("after %v: %v", patience, err)
		}
	}
}

// Context returns a context with the test's network, keys and user, as the packages cli and view need it.
func (c *Cluster) Context() context.Context {
	return api.WithUser(secure.NewContext(network.WithDial(c.T.Context(), c.client.Dialer(0)), c.Keys), c.User)
}

// Notef adds a line to the time line. Any goroutine may call it.
func (c *Cluster) Notef(format string, args ...any) {
	c.history.add("TEST", fmt.Sprintf(format, args...))
}

// find waits until choose returns the position of a member. It asks only those that can answer.
func (c *Cluster) find(among []*Member, choose func([]view.Member) int) (found *Member) {
	c.Helper()
	if len(among) == 0 {
		among = c.Members
	}
	among = slices.DeleteFunc(slices.Clone(among), func(m *Member) bool { return !m.Runs() || m.process.isPaused() })
	c.Await(func(ctx context.Context) error {
		k := choose(viewsOf(ctx, among))
		if k < 0 {
			return errors.New("no member has that role")
		}
		found = among[k]
		return nil
	})
	return found
}

func viewsOf(ctx context.Context, members []*Member) []view.Member {
	var addrs []string
	for _, m := range members {
		addrs = append(addrs, m.ClientAddr())
	}
	return view.FetchAll(ctx, addrs, statusMax)
}

// newIP returns the address of a further machine. The test has the number 0.
func (c *Cluster) newIP() netip.Addr {
	number := c.machines
	c.machines++
	return netip.AddrFrom4([4]byte{127, 77, byte(number >> 8), byte(number)})
}

func (c *Cluster) report() {
	if c.Failed() {
		c.Logf("the time line:\n%s", c.history)
	}
}

// end ends all processes. The bubble fails the test if they leave a goroutine behind.
func (c *Cluster) end() {
	for _, m := range c.Members {
		if m.process != nil {
			m.process.cutOff()
		}
	}
	c.client.End()
	c.tasks.Wait()
	time.Sleep(patience) // for goroutines that only wait for a timer
}
