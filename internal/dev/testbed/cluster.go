package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/dev/child"
	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// Options are the settings of all members. The zero value works.
type Options struct {
	Flags     []string // of each server
	ZooKeeper bool     // the servers have a port for ZooKeeper's clients
	TLS       bool     // the members and the test have certificates of one authority
	Secret    bool     // instead, the stewards and the test share a secret
	Memory    int64    // the bytes of each member

	// For Virtual only:
	Disk int64 // the bytes of each member

	// For Processes only:
	Program string   // the veche to run, if not that of this tree
	Starter []string // a command that starts each process, such as chrt
	Proxied bool     // the founders dial each other through a proxy, which Cut and Delay need; it excludes TLS
}

// A Cluster is the machines of a test and their network. They may belong to several deployments.
type Cluster struct {
	testing.TB // in virtual time, that of the bubble
	// T is the same, or nil in a benchmark.
	T *testing.T
	// Members are all machines, in the order of Add.
	Members []*Member
	// User and Keys are who the test is in later connections and contexts. Each may be nil.
	User *api.User
	Keys *secure.Keys

	options   Options
	timeout   time.Duration // how long the bed waits for anything
	authority *securetest.Cluster
	secret    string // its file
	history   *child.Timeline
	tasks     sync.WaitGroup

	virtual       // zero with processes
	host    *host // nil in virtual time
}

// begin makes the keys, and founds a cluster of some servers.
func (c *Cluster) begin(servers int) {
	c.Helper()
	c.checkOptions()
	c.makeKeys()
	for k := range servers {
		c.Add(fmt.Sprint("n", k+1))
	}
	if servers > 0 {
		c.Found(c.Members...)
	}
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

// Endpoints returns the client addresses of members, as --endpoints and --join name them.
func Endpoints(members ...*Member) string { return strings.Join(ClientAddrs(members...), ",") }

// ClientAddrs returns the client addresses of members.
func ClientAddrs(members ...*Member) (addrs []string) {
	for _, m := range members {
		addrs = append(addrs, m.ClientAddr())
	}
	return addrs
}

// Settle waits until some members, or else all, follow one of them, may vote, and have applied what was committed
// when they first did so. It returns the leader. If there are stewards that do not vote, name the members.
func (c *Cluster) Settle(members ...*Member) (leader *Member) {
	c.Helper()
	if len(members) == 0 {
		members = c.Members
	}
	var committed uint64
	c.Await(func(ctx context.Context) error {
		views := viewsOf(ctx, members)
		if !view.AllFollow(views) {
			return fmt.Errorf("%v do not all follow one leader", members)
		}
		k := view.AgreedLeader(views, len(views))
		leader, committed = members[k], cmp.Or(committed, views[k].Commit)
		if slices.ContainsFunc(views, func(v view.Member) bool { return v.Applied < committed }) {
			return fmt.Errorf("%v have not all applied entry %d", members, committed)
		}
		return nil
	})
	return leader
}

// Views returns the status of all members, as veche status sees it.
func (c *Cluster) Views() []view.Member { return viewsOf(c.Context(), c.Members) }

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

// Until waits until done returns true. The text says what that means.
func (c *Cluster) Until(what string, done func() bool) {
	c.Helper()
	c.Await(func(context.Context) error {
		if !done() {
			return errors.New("waited in vain until " + what)
		}
		return nil
	})
}

// Await calls try until it succeeds. After a virtual minute, or two real ones, it ends the test with the error.
func (c *Cluster) Await(try func(context.Context) error) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), c.timeout)
	defer cancel()
	for pause := pollMin; ; pause = min(2*pause, pollMax) {
		err := try(ctx)
		if err == nil {
			return
		}
		if time.Sleep(pause); ctx.Err() != nil {
			c.Fatalf("after %v: %v%s", c.timeout, err, c.ailments())
		}
	}
}

// Context returns a context with the test's network, keys and user, as the packages cli and view need it.
func (c *Cluster) Context() context.Context {
	ctx := api.WithUser(secure.NewContext(c.TB.Context(), c.Keys), c.User)
	if c.isVirtual() {
		return network.WithDial(ctx, c.client.Dialer(0))
	}
	return ctx
}

// Notef adds a line to the time line. Any goroutine may call it.
func (c *Cluster) Notef(format string, args ...any) {
	c.history.Add("TEST", fmt.Sprintf(format, args...))
}

// find waits until choose returns the position of a member. It asks only those that can answer.
func (c *Cluster) find(among []*Member, choose func([]view.Member) int) (found *Member) {
	c.Helper()
	if len(among) == 0 {
		among = c.Members
	}
	among = slices.DeleteFunc(slices.Clone(among), func(m *Member) bool { return !m.Runs() || m.process.isPaused() })
	if len(among) == 0 {
		c.Fatalf("no member can answer%s", c.ailments())
	}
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
	return view.FetchAll(ctx, ClientAddrs(members...), statusMax)
}
