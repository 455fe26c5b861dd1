//go:build zookeeper && linux

package zookeeper

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: OpenStack's tooz works with its driver for kazoo. Method: its own tests pass, or skip themselves, as on ZooKeeper.
func TestTooz_ItsOwnTests(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if !inOwnNetwork(t) { // some of the tests dial a fixed address
		return
	}
	bed := processes(t, 3, testbed.Options{})
	follower := bed.Follower()
	cmd := exec.CommandContext(t.Context(), debianPython, "-B", "-m", "unittest", "-v", "tooz.tests.test_coordination")
	cmd.Env = append(os.Environ(), "TOOZ_TEST_URL=kazoo://"+follower.ZooKeeperAddr()+"?timeout=5")
	out, err := cmd.CombinedOutput()
	if err != nil || !regexp.MustCompile(`\nRan 76 tests in \S+\n\nOK \(skipped=8\)\n`).Match(out) {
		t.Fatalf("want 68 tests that pass and 8 that skip: %v\n%s", err, out)
	}
	t.Log("of 76 tests, 68 passed and 8 skipped themselves")
}
