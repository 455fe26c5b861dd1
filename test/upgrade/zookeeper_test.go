//go:build upgrade

package upgrade

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/zktest"
	"veche/internal/state/zkwire"
	"veche/raft"
)

// Goal: ZooKeeper's clients are refused, with one line in the log, while a member runs a98f0ad, whichever leads. The port alone
// changes nothing, so that release still starts after the rollout. The first session ends that.
func TestZooKeeper_BeginsAfterTheRollout(t *testing.T) {
	released := programs["a98f0ad"]
	s := start(t, released)
	port, hello := s.n1.ZooKeeperAddr(), zkwire.Hello{Timeout: 40_000}
	s.n1.Flags = []string{"--listen-zookeeper", port}
	s.roll(current, s.n1, s.n2)
	for _, leader := range s.Members {
		s.lead(leader)
		for range 5 {
			if _, err := zktest.Connect(port, hello); err == nil || err == zktest.ErrExpired {
				t.Fatalf("while %s leads, a hello gets %v", leader, err)
			}
		}
		s.must(s.put(s.n3, "key"))
	}
	s.n1.MustLog("upgrade n3")
	if log := s.n1.Logs(); strings.Count(log, "ZooKeeper's clients are refused until all members are upgraded") != 1 {
		t.Fatal("the log does not say once why they are refused")
	}

	s.roll(current, s.n3)
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", current, "backup", backup, "--endpoints", s.n1.ClientAddr())
	s.says("is whole", released, "backup", backup, "--check")
	if b, _ := os.ReadFile(backup); s.n1.Status().Floor != 0 || bytes.Contains(b, []byte("zookeeper")) { // the release has read it
		t.Fatal("the port alone has changed the floor or the state")
	}
	s.n1.Flags = nil
	s.roll(released, s.n1)
	s.has(s.n1, "key")
	s.n1.Flags = []string{"--listen-zookeeper", port}
	s.roll(current, s.n1)

	var c *zktest.Client
	var err error
	s.Until("a session begins", func() bool { c, err = zktest.Connect(port, hello); return err == nil })
	defer c.Close()
	if r, err := c.Do(zkwire.Request{Op: zkwire.OpCreate, Path: "/node", ACL: zktest.Open}); err != nil || r.Code != zkwire.OK {
		t.Fatalf("a create gets the code %d: %v", r.Code, err)
	}
	s.Until("the floor has risen", func() bool { return s.n3.Status().Floor == int(raft.LevelRoom) })
	s.statusSays("ZooKeeper's tree has 5 nodes")
	install(s.n3, released)
	s.n3.MustExit("newer release")
	s.roll(current, s.n3)
	s.has(s.n3, "key")
}
