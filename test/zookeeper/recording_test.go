//go:build system || zookeeper

package zookeeper

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/zkapi"
	"veche/internal/state/zkwire"
)

// recorded has what TestRecord_Files has kept of real ZooKeepers.
const recorded = "../../internal/protocols/zkfile/testdata"

// A recording is what a client has seen of such a ZooKeeper.
type recording struct {
	Tree  []string     // the lines of treeText
	Owner zkwire.Hello // of the session that has /master
}

func recordingOf(name string) (r recording) {
	testenv.Must(json.Unmarshal(must(os.ReadFile(filepath.Join(recorded, name+".json"))), &r))
	return r
}

const superCredentials = "super:test"

// successors returns members that take over from one of these tests' ZooKeepers. They do not run yet.
func successors(t *testing.T, members int) *testbed.Cluster {
	bed := processes(t, 0, testbed.Options{Flags: []string{"--zookeeper-super-digest", zkapi.Digest(superCredentials), "--zookeeper-session-timeout=2s-10m"}})
	for k := range members {
		bed.Add(fmt.Sprint("n", k+1))
	}
	return bed
}

// listOf returns the flag that names all members.
func listOf(bed *testbed.Cluster) string { return "--initial-cluster=" + testbed.List(bed.Members...) }

// superAt opens a session that passes every ACL.
func superAt(t testing.TB, address string) client {
	t.Helper()
	c := must(connect(t, address, zkwire.Hello{Timeout: int32(patient.Milliseconds())}))
	c.KeepAlive(20 * time.Millisecond) // ZooKeeper 3.8.0 may hold a reply until the next request
	c.expect(zkwire.OK, digestLogin(superCredentials))
	return c
}

// treeText returns a line for each node but /zookeeper/config, which each server writes by itself.
func treeText(t testing.TB, address string) []string {
	t.Helper()
	c := superAt(t, address)
	defer c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	return slices.DeleteFunc(slices.Collect(strings.Lines(c.subtreeText("/"))), func(line string) bool { return strings.HasPrefix(line, "/zookeeper/config ") })
}

func mustHaveTree(t testing.TB, address string, want []string) {
	t.Helper()
	got := treeText(t, address)
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s has\n%sin place of\n%s", address, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%s has %d nodes in place of %d", address, len(got), len(want))
	}
}

// importAt imports a directory of ZooKeeper for a member, and returns what the command says.
func importAt(bed *testbed.Cluster, m *testbed.Member, dir string, flags ...string) string {
	bed.Helper()
	return vecheSays(bed, "ZooKeeper's data in", append([]string{"restore", dir, "--name", m.Name, "--data-dir", m.Dir(), listOf(bed)}, flags...)...)
}
