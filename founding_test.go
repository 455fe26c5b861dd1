package veche

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/vechetest"
)

// Goal: Found, left in a program, begins no second cluster after a lost directory, whether the
// first has a leader or not. Method: a cluster grows from one member, which returns empty, twice.
func TestFound_NotBesideAnEarlierCluster(t *testing.T) {
	for _, others := range [][]string{{"b", "c"}, {"b"}} {
		testenv.Bubble(t, func(t *testing.T) {
			w, ctx := vechetest.New("a"), t.Context()
			open := func(dir, name string, cfg Config) *Node {
				cfg.Test, cfg.Logger = w.Member(name), quiet().Logger
				n, err := Open(dir, name, w.Peers(), nil, cfg)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = n.Close(context.Background()) })
				return n
			}
			a := open("data", "a", Config{Found: true})
			for _, name := range others {
				invitation, err := a.Add(ctx, name, name+":1")
				if err != nil {
					t.Fatal(err)
				}
				open("data", name, Config{Invitation: invitation})
			}
			<-time.After(5 * time.Second)
			w.Member("a").Crash()
			_ = a.Close(ctx)
			<-time.After(10 * time.Second)
			for range 2 {
				a = open("empty", "a", Config{Found: true})
				err := a.Lead(ctx, func(context.Context, Term) error { return errors.New("a job runs") })
				if !errors.Is(err, host.ErrOtherDisk) || !strings.Contains(err.Error(), "add it again") {
					t.Errorf("beside %v: %v", others, err)
				}
				_ = a.Close(ctx)
			}
		})
	}
}

// Goal: the same holds over TCP, also for a member that was invited and so had another id.
// Method: b joins a; then each in turn is opened with Found and an empty directory.
func TestFound_NotBesideAnEarlierClusterOverTCP(t *testing.T) {
	peers, ctx := freePeers(t, "a", "b"), t.Context()
	dirs := map[string]string{"a": t.TempDir(), "b": t.TempDir()}
	open := func(dir, name string, cfg Config) *Node {
		cfg.Logger = quiet().Logger
		n, err := Open(dir, name, map[string]string{name: peers[name]}, &list{}, cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close(context.Background()) })
		return n
	}
	nodes := map[string]*Node{"a": open(dirs["a"], "a", Config{Found: true})}
	invitation, err := nodes["a"].Add(ctx, "b", peers["b"])
	if err != nil {
		t.Fatal(err)
	}
	nodes["b"] = open(dirs["b"], "b", Config{Invitation: invitation})
	if _, err := nodes["b"].Propose(ctx, []byte("x")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"b", "a"} {
		_ = nodes[name].Close(ctx)
		// The timeout prolongs the rest, for a machine that is too busy to dial in time.
		n := open(t.TempDir(), name, Config{Found: true, ElectionTimeout: 30 * time.Second, Heartbeat: 50 * time.Millisecond})
		if err := n.Close(ctx); err == nil || !strings.Contains(err.Error(), "add it again") {
			t.Errorf("%s has stopped with %v", name, err)
		}
		nodes[name] = open(dirs[name], name, Config{})
	}
}
