package zookeeper

import (
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/state/zkwire"
)

// Goal: a member reports its digest algorithm, and warns only if the tree has digests of another.
func TestDigests_OfAnotherAlgorithmAreLogged(t *testing.T) {
	virtual(t, 1, testbed.Options{}, func(bed *testbed.Cluster) {
		n1, q := bed.Members[0], create("/owned", "", 0)
		q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "auth"}}}
		owner := open(bed, n1, patient)
		owner.expect(zkwire.OK, digestLogin("app:secret"))
		owner.expect(zkwire.OK, q)
		for _, algorithm := range []string{"SHA-1", "SHA-256"} {
			n1.Stop()
			n1.Serve("--initial-cluster="+testbed.List(n1), "--zookeeper-digest-algorithm="+algorithm)
			open(bed, n1, patient)
			bed.Pass(2 * time.Second)
			warned, settings := strings.Contains(n1.Log(), "found=SHA-1 path=/owned"), n1.Status().ZooKeeper.Settings
			if warned != (algorithm != "SHA-1") || settings["zookeeper-digest-algorithm"] != algorithm {
				bed.Errorf("with %s it reports %v, and has warned: %v", algorithm, settings, warned)
			}
		}
	})
}

// Goal: the status reports whether a member has a super digest, and does not show it.
func TestStatus_SaysWhetherASuperDigestIsSet(t *testing.T) {
	for want, flags := range map[string][]string{"not set": nil, "set": {"--zookeeper-super-digest=super:" + strings.Repeat("A", 27) + "="}} {
		testbed.Options{ZooKeeper: true, Flags: flags}.Virtual(t, 1, func(bed *testbed.Cluster) {
			if got := bed.Leader().Status().ZooKeeper.Settings["zookeeper-super-digest"]; got != want {
				bed.Errorf("it reports %q, want %q", got, want)
			}
		})
	}
}
