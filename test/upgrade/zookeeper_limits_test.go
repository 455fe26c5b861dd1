//go:build upgrade

package upgrade

import (
	"bytes"
	"path/filepath"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/zktest"
	"veche/internal/state/zkwire"
)

// ask makes a request in a new session, and repeats it if the connection is lost.
func ask(bed *testbed.Cluster, m *testbed.Member, q zkwire.Request) (r zktest.Reply) {
	bed.Until(m.Name+" answers", func() bool {
		c := m.ZooKeeper(40 * time.Second)
		defer c.Close()
		var err error
		r, err = c.Do(q)
		return err == nil
	})
	return r
}

// Goal: 70d586e7 applies and serves requests beyond its own limit, whichever member leads, so they leave the way back open.
// An ACL for IPv6 is invalid while a member runs that release, and the first one ends the way back.
func TestZooKeeper_LargeRequestsAndIPv6(t *testing.T) {
	released := programs["70d586e7"]
	s := start(t, released)
	s.n1.Flags = []string{"--listen-zookeeper", s.n1.ZooKeeperAddr(), "--zookeeper-max-buffer=8MiB"}
	s.n3.Flags = []string{"--listen-zookeeper", s.n3.ZooKeeperAddr()}
	s.roll(current, s.n1, s.n2)
	s.roll(released, s.n3)
	six := zkwire.Request{Op: zkwire.OpCreate, Path: "/six", Number: zkwire.Sequential, ACL: []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "ip", ID: "::1"}}}}
	for i, leader := range []*testbed.Member{s.n3, s.n2} {
		s.lead(leader)
		value := bytes.Repeat([]byte{byte(i)}, 5<<20)
		ask(s.Cluster, s.n1, zkwire.Request{Op: zkwire.OpSet, Path: "/", Data: value, Number: zkwire.AnyVersion})
		if r := ask(s.Cluster, s.n3, zkwire.Request{Op: zkwire.OpGet, Path: "/"}); !bytes.Equal(r.Buffer(), value) {
			t.Fatalf("while %s leads, the release does not serve the value", leader)
		}
		if r := ask(s.Cluster, s.n1, six); r.Code != zkwire.InvalidACL {
			t.Fatalf("while %s leads, an ACL for IPv6 gets the code %d", leader, r.Code)
		}
	}
	s.n1.MustLog("ACLs for IPv6 are refused until all members are upgraded")
	s.roll(released, s.n2)
	export := filepath.Join(t.TempDir(), "export")
	s.says("jute.maxbuffer", current, "backup", export, "--format=zookeeper", "--endpoints", s.n2.ClientAddr())

	s.roll(current, s.n2, s.n3)
	s.Until("the ACL is taken", func() bool { return ask(s.Cluster, s.n1, six).Code == zkwire.OK })
	if r := ask(s.Cluster, s.n3, zkwire.Request{Op: zkwire.OpGet, Path: "/six0000000000"}); r.Code != zkwire.NoAuth {
		t.Fatalf("a client of IPv4 gets the code %d", r.Code)
	}
	install(s.n3, released)
	s.n3.MustExit("newer release")
	s.roll(current, s.n3)
}
