package etcd

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
)

// Goal: leases outlive their leader, and end when nobody renews them. Method: etcdctl keeps
// one of two leases alive while the leader is killed; the key of the other one goes, and
// after etcdctl has ended the first one's too.
func TestEtcdctl_KeepsALeaseOverTheLeadersDeath(t *testing.T) {
	t.Parallel()
	const ttl = 4 * time.Second
	c := start(t, "veche")
	ctl := func(member *testbed.Member, args ...string) string {
		t.Helper()
		a := c.ctl(member, "", args...)
		if a.code != 0 {
			t.Fatalf("etcdctl %s ended with %d: %s%s", strings.Join(args, " "), a.code, a.out, a.err)
		}
		c.granted(a)
		return strings.TrimSpace(a.out)
	}
	ctl(c.n1, "lease", "grant", "4")
	ctl(c.n1, "put", "left", "x", "--lease="+c.lease)
	ctl(c.n1, "lease", "grant", "4")
	ctl(c.n1, "put", "kept", "x", "--lease="+c.lease)
	keeper := c.Spawn(exec.Command(c.etcdctl, "--endpoints", strings.Join(c.endpoints, ","), "lease", "keep-alive", c.lease))
	leader := c.Leader()
	killed := time.Now()
	leader.Kill()
	other := c.Others(leader)[0]
	keys := func() string {
		<-time.After(200 * time.Millisecond) // each look starts a process
		return ctl(other, "get", "", "--prefix", "--keys-only")
	}
	wait := func(want string) time.Duration {
		begin := time.Now()
		for got := keys(); got != want; got = keys() {
			if time.Since(begin) > ttl+readyMax {
				t.Fatalf("%v later there is %q, not %q", time.Since(begin), got, want)
			}
		}
		return time.Since(begin)
	}
	wait("kept")
	t.Logf("the lease that nobody renews ended %v after the leader was killed", time.Since(killed))
	for time.Since(killed) < 3*ttl {
		if got := keys(); got != "kept" {
			t.Fatalf("%v after the kill there is %q", time.Since(killed), got)
		}
	}
	keeper.Kill()
	if took := wait(""); took < ttl/2 {
		t.Errorf("the lease ended %v after its last renewals", took)
	}
}
