//go:build system || zookeeper

package zookeeper

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// processes returns real servers that have the port. They have the race detector if the test has.
func processes(t *testing.T, servers int, o testbed.Options) *testbed.Cluster {
	t.Helper()
	o.ZooKeeper = true
	return withoutPort(t, servers, o)
}

// withoutPort is processes for a test that sets the port itself.
func withoutPort(t *testing.T, servers int, o testbed.Options) *testbed.Cluster {
	t.Helper()
	o.Program = testenv.RacingVeche(t)
	if filepath.Base(o.Program) == "veche-race" && o.Memory != 0 { // the detector's memory fits no such container
		o.Memory, o.Starter = 0, []string{"env", fmt.Sprint("GOMEMLIMIT=", o.Memory/10*9)}
	}
	bed := o.Processes(t, servers)
	t.Cleanup(func() { mustNotPanic(bed) })
	return bed
}

// portsOf returns the addresses of all members for ZooKeeper's clients.
func portsOf(bed *testbed.Cluster) (all []string) {
	for _, m := range bed.Members {
		all = append(all, m.ZooKeeperAddr())
	}
	return all
}

// vecheSays runs a command, whose output must match a pattern, whatever its exit status.
func vecheSays(bed *testbed.Cluster, pattern string, args ...string) string {
	bed.Helper()
	_, out := bed.Veche(args...)
	if !regexp.MustCompile(pattern).MatchString(out) {
		bed.Fatalf("veche %s does not say %q:\n%s", args, pattern, out)
	}
	return out
}

// addTLSPort gives a member a port with TLS, and returns its address.
func addTLSPort(bed *testbed.Cluster, m *testbed.Member, args ...string) string {
	address := testenv.FreeAddr(bed)
	m.Flags = slices.Concat(m.Flags, []string{"--listen-zookeeper-tls", address}, args)
	return address
}
