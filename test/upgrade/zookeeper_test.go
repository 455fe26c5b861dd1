//go:build upgrade

package upgrade

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/cluster"
	"veche/internal/dev/zktest"
	"veche/internal/state/zkwire"
	"veche/raft"
)

// Goal: ZooKeeper's clients are refused, with one line in the log, while a member runs a98f0ad, whichever leads. The port alone
// changes nothing, so that release still starts after the rollout. The first session ends that.
func TestZooKeeper_BeginsAfterTheRollout(t *testing.T) {
	released := programs["a98f0ad"]
	s := start(t, released)
	held, claims, err := cluster.HoldPorts(1)
	s.must(err)
	defer claims[0].Close()
	s.must(held[0].Close())
	port, hello := held[0].Addr().String(), zkwire.Hello{Timeout: 40_000}
	s.Nodes[0].Args = []string{"--listen-zookeeper", port}
	s.roll(current, 0, 1)
	for _, leader := range []int{0, 1, 2} {
		s.lead(leader)
		for range 5 {
			if _, err := zktest.Connect(port, hello); err == nil || err == zktest.ErrExpired {
				t.Fatalf("while n%d leads, a hello gets %v", leader+1, err)
			}
		}
		s.must(s.put(2, "key"))
	}
	if log := s.Log(0); strings.Count(log, "ZooKeeper's clients are refused until all members are upgraded") != 1 || !strings.Contains(log, "upgrade n3") {
		t.Fatal("the log does not say once why they are refused")
	}

	s.roll(current, 2)
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", current, "backup", backup, "--endpoints", s.Nodes[0].Client)
	s.says("is whole", released, "backup", backup, "--check")
	if b, _ := os.ReadFile(backup); s.report(0).Floor != 0 || bytes.Contains(b, []byte("zookeeper")) { // the release has read it
		t.Fatal("the port alone has changed the floor or the state")
	}
	s.Nodes[0].Args = nil
	s.roll(released, 0)
	s.has(0, "key")
	s.Nodes[0].Args = []string{"--listen-zookeeper", port}
	s.roll(current, 0)

	var c *zktest.Client
	s.await("a session begins", func() bool { c, err = zktest.Connect(port, hello); return err == nil })
	defer c.Close()
	if r, err := c.Do(zkwire.Request{Op: zkwire.OpCreate, Path: "/node", ACL: zktest.Open}); err != nil || r.Code != zkwire.OK {
		t.Fatalf("a create gets the code %d: %v", r.Code, err)
	}
	s.await("the floor has risen", func() bool { return s.report(2).Floor == int(raft.LevelRoom) })
	s.statusSays("ZooKeeper's tree has 5 nodes")
	s.launch(2, released)
	s.stops(2, "newer release")
	s.roll(current, 2)
	s.has(2, "key")
}
