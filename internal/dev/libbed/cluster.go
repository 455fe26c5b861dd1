package libbed

import (
	"context"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/vechetest"
)

// A Node is a *veche.Node.
type Node interface{ Close(context.Context) error }

// A Library stands for package veche, with its *Node, StateMachine and Config.
type Library[N Node, M, C any] struct {
	Open func(dir, name string, peers map[string]string, sm M, cfg ...C) (N, error)
	// Fields returns the addresses of Test and Logger.
	Fields func(*C) (**vechetest.Member, **slog.Logger)
}

// A Cluster is the members of a test, which it closes when the test ends. Only the test's goroutine may open them.
type Cluster[N Node, M, C any] struct {
	*vechetest.World // nil on the real machine
	T                *testing.T
	// Peers are the founders and their addresses.
	Peers map[string]string
	// Nodes has the latest node of each member, which may be closed.
	Nodes map[string]N
	// Tasks are goroutines that end with the test's context, or with their nodes.
	Tasks sync.WaitGroup

	library Library[N, M, C]
	root    string // of the real directories
	history *child.Timeline
	logs    map[string]*child.Lines
}

// Virtual runs a test in virtual time. Spaces separate the names of the founders, of which none is open yet.
func (l Library[N, M, C]) Virtual(t *testing.T, founders string, test func(*testing.T, *Cluster[N, M, C])) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := l.newCluster(t, "")
		c.World = vechetest.New(strings.Fields(founders)...)
		c.Peers = c.World.Peers()
		test(t, c)
	})
}

// Real returns such a cluster with the real clock, real files, and ports of loopback.
func (l Library[N, M, C]) Real(t *testing.T, founders string) *Cluster[N, M, C] {
	t.Helper()
	peers := map[string]string{}
	for name := range strings.FieldsSeq(founders) {
		peers[name] = testenv.FreeAddr(t)
	}
	c := l.newCluster(t, t.TempDir())
	c.Peers = peers
	return c
}

func (l Library[N, M, C]) newCluster(t *testing.T, root string) *Cluster[N, M, C] {
	c := &Cluster[N, M, C]{T: t, Nodes: map[string]N{}, library: l, root: root, history: child.NewTimeline(t), logs: map[string]*child.Lines{}}
	t.Cleanup(func() {
		c.CloseAll()
		c.Tasks.Wait()
	})
	return c
}

// Open opens a member in its directory "data", with the founders as its peers.
func (c *Cluster[N, M, C]) Open(name string, sm M, cfg C) N {
	c.T.Helper()
	return c.OpenIn("data", name, c.Peers, sm, cfg)
}

// OpenIn is TryOpen, and ends the test at an error.
func (c *Cluster[N, M, C]) OpenIn(dir, name string, peers map[string]string, sm M, cfg C) N {
	c.T.Helper()
	n, err := c.TryOpen(dir, name, peers, sm, cfg)
	testenv.Check(c.T, err)
	return n
}

// TryOpen closes a member, and opens it in one of its directories. It sets Config.Test, and the logger if there is none.
func (c *Cluster[N, M, C]) TryOpen(dir, name string, peers map[string]string, sm M, cfg C) (N, error) {
	c.Close(name)
	delete(c.Nodes, name) // which frees its memory
	if c.logs[name] == nil {
		c.logs[name] = c.history.Lines(name)
	}
	machine, logger := c.library.Fields(&cfg)
	if *logger == nil {
		*logger = slog.New(slog.NewTextHandler(c.logs[name], nil))
	}
	if c.World != nil {
		*machine = c.Member(name)
	} else {
		dir = filepath.Join(c.root, name+"-"+dir)
	}
	c.history.Add("TEST", "open "+name+" in "+dir)
	n, err := c.library.Open(dir, name, peers, sm, cfg)
	if err == nil {
		c.Nodes[name] = n
	}
	return n, err
}

// Close closes those of some members that are open.
func (c *Cluster[N, M, C]) Close(names ...string) {
	for _, name := range names {
		if n, ok := c.Nodes[name]; ok {
			_ = n.Close(context.Background()) // it may have stopped for a fault that the test has made
		}
	}
}

// CloseAll closes all members, in any order.
func (c *Cluster[N, M, C]) CloseAll() { c.Close(slices.Collect(maps.Keys(c.Nodes))...) }

// Log returns what a member has logged in all its runs.
func (c *Cluster[N, M, C]) Log(name string) *child.Lines { return c.logs[name] }

// Logs returns what all members have logged.
func (c *Cluster[N, M, C]) Logs() string {
	var all strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c.logs)) {
		all.WriteString(c.logs[name].String())
	}
	return all.String()
}
