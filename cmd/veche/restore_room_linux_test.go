//go:build system && !race

package main

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/repair"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/store"
	"veche/internal/state/znode"
)

// bothBackups returns a backup of a server in each format, in a directory of their own.
func bothBackups(c *testbed.Cluster, m *testbed.Member) []string {
	dir := c.TempDir()
	own, etcd := filepath.Join(dir, "backup"), filepath.Join(dir, "etcd.db")
	mustRunAt(c, m, "backup", own)
	mustRunAt(c, m, "backup", etcd, "--format=etcd")
	return []string{own, etcd}
}

// zooKeeperFiles returns a dataDir of ZooKeeper with some nodes of 200 bytes.
func zooKeeperFiles(c *testbed.Cluster, nodes int) string {
	draft, dir := znode.NewDraft(), c.TempDir()
	for r := range znode.New(0).Records {
		draft.Put(&r)
	}
	for i := range nodes {
		draft.Put(&znode.Record{Path: "/" + strconv.Itoa(i), Data: strings.Repeat("x", 200)})
	}
	nodesTree, err := draft.Finish(1, nil)
	testenv.Check(c, err)
	_, err = repair.ExportTree(c.Context(), store.FromTree(nodesTree, nil), dir, func(string, int64, int64) {})
	testenv.Check(c, err)
	testenv.Check(c, os.WriteFile(filepath.Join(dir, "version-2", "log.1"), nil, 0o600))
	return dir
}

// runs runs a command line that must end with a code, and returns the matches of a pattern in its output.
func runs(t *testing.T, code int, pattern string, words ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	out, err := cmd.CombinedOutput()
	found := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(string(out))
	if cmd.ProcessState.ExitCode() != code || found == nil {
		t.Fatalf("%q ends with %v, want %d and %q:\n%s", words, err, code, pattern, out)
	}
	return found
}

// Goal: a restore refuses data that the server could not load, and warns if it would refuse puts. With the
// memory that it names, the server takes puts.
func TestRestore_ChecksMemory(t *testing.T) {
	t.Parallel()
	w := newFiller(testbed.Processes(t, 0), 1, 1)
	n1 := w.Members[0]
	n1.Found()
	w.Settle()
	putNumbered(w.Cluster, n1, "k", 100_000, 200)
	files, dir := bothBackups(w.Cluster, n1), n1.Dir()
	n1.Kill()
	before := tree(t, filepath.Dir(files[0]))
	var enough string
	var restore []string
	for _, file := range append([]string{zooKeeperFiles(w.Cluster, 100_000)}, files...) {
		testenv.Check(w, os.RemoveAll(dir))
		restore = []string{n1.Program, "restore", file, "--name=n1", "--data-dir", dir, "--cluster-token", clusterToken}
		enough = runs(t, cli.Failed, `cannot load .* --server-memory=(\d+)MiB`, append(restore, "--server-memory=32MiB")...)[1]
		if w.MemoryGroup().Limiter() == "cgroup" {
			starter, err := w.MemoryGroup().Starter(40 << 20)
			testenv.Check(w, err)
			runs(t, cli.Failed, `give it about \d+ MiB.* a larger machine`, slices.Concat(starter, restore)...)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("a refused restore of %s has left %v", file, tree(t, dir))
		}
	}
	runs(t, cli.OK, `refuse puts for lack of memory.*GOMEMLIMIT.* container of `+enough+` MiB`, slices.Concat([]string{"env", "GOMEMLIMIT=80MiB"}, restore)...)
	testenv.Check(w, os.RemoveAll(dir))
	if out := runs(t, cli.OK, ".*", append(restore, "--server-memory="+enough+"MiB")...)[0]; strings.Contains(out, "warning") {
		t.Errorf("with enough memory it says %s", out)
	}
	if !maps.Equal(before, tree(t, filepath.Dir(files[0]))) {
		t.Error("the backups have changed")
	}
	mib, _ := strconv.ParseInt(enough, 10, 64)
	w.limit(n1, mib<<20, n1.Serve)
	w.Settle()
	n1.Put("more", "1", 0)
}

// Goal: a restore that the disk cannot hold is refused before it writes, and the size that it names is
// enough and not much more. Method: a tmpfs in a namespace of its own, if the system allows that.
func TestRestore_ChecksDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// onDisk returns the words that run a command with a disk in dir, and then list that disk.
	onDisk := func(bytes int64, words ...string) []string {
		const script = `mount -t tmpfs -o size="$1" tmpfs "$0" || exit 9; shift; "$@"; code=$?; echo "left: $(ls -A "$0")."; exit $code`
		return append([]string{"unshare", "--map-root-user", "--mount", "sh", "-c", script, dir, strconv.FormatInt(bytes, 10)}, words...)
	}
	if probe := onDisk(1<<20, "true"); exec.Command(probe[0], probe[1:]...).Run() != nil {
		t.Log("not tried, since this user cannot mount a tmpfs")
		return
	}
	c := testbed.Processes(t, 1)
	n1 := c.Members[0]
	putNumbered(c, n1, "large", 100, 100<<10)
	putNumbered(c, n1, "small", 10_000, 100)
	for _, file := range append(bothBackups(c, n1), zooKeeperFiles(c, 50_000)) {
		restore := []string{n1.Program, "restore", file, "--name=n1", "--data-dir", filepath.Join(dir, "new", "data")}
		found := runs(t, cli.Failed, `needs (\d+) bytes .* 4194304 bytes .* nothing was written.*left: \.`, onDisk(4<<20, restore...)...)
		need, _ := strconv.ParseInt(found[1], 10, 64)
		runs(t, cli.OK, `refuse puts for lack of disk.*left: new`, onDisk(need, restore...)...)
		runs(t, cli.Failed, `the disk is full.*left: \.`, onDisk(need-2<<20, append(restore, "--skip-disk-check")...)...)
	}
}
