//go:build system

package zookeeper

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// Goal: veche bench zookeeper measures an ensemble beside its own servers, and leaves no node, session or file, also after Ctrl-C.
// It says why it cannot begin.
func TestBench_LeavesNothingBehind(t *testing.T) {
	t.Parallel()
	bed := processes(t, 1, testbed.Options{})
	n1 := bed.Members[0]
	c, dir := livelyAt(bed, n1), t.TempDir()
	bench := func(args ...string) *child.Process {
		cmd := exec.Command(testenv.Veche(t), append([]string{"bench", "zookeeper", "--clients=4", "--turns=1", "--ensemble", n1.ZooKeeperAddr()}, args...)...)
		cmd.Env = append(os.Environ(), "TMPDIR="+dir)
		return bed.Spawn(cmd)
	}
	ended := func(p *child.Process, wantErr bool, says string) string {
		t.Helper()
		code := p.Exit()
		out := p.Out.String() + p.Log.String()
		left, files := c.children("/"), must(os.ReadDir(dir))
		if (code != 0) != wantErr || !strings.Contains(out, says) || !slices.Equal(left, []string{"zookeeper"}) || len(files) > 0 || mntrOf(bed, n1)["global_sessions"] != 1 {
			t.Fatalf("it ends with %v, and leaves %q, %v and %v", code, left, files, mntrOf(bed, n1))
		}
		return out
	}
	out := ended(bench("--nodes=5", fmt.Sprint("--pids=", n1.Process().Process.Pid)), false, "RATIO")
	for _, name := range zktest.LoadNames {
		var own, other, ratio float64
		_, row, _ := strings.Cut(out, name+", CPU µs")
		if _, err := fmt.Sscan(row, &own, &other, &ratio); err != nil || own <= 0 || other <= 0 {
			t.Errorf("there is no cost of a %s: %v\n%s", name, err, out)
		}
	}

	long := bench("--nodes=100000")
	bed.Until("the nodes need several rounds of deletes", func() bool { return mntrOf(bed, n1)["znode_count"] > 600 })
	long.Signal(os.Interrupt)
	ended(long, true, "interrupt")

	ended(bench("--ensemble", n1.HTTPAddr()), true, "open a session at "+n1.HTTPAddr())
	ended(bench("--ensemble", n1.ZooKeeperAddr()+"/chroot"), true, "no HOST:PORT")
	c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpSetACL, Path: "/", ACL: []zkwire.ACL{{Perms: zkwire.PermRead, Identity: zktest.Open[0].Identity}}, Number: zkwire.AnyVersion})
	ended(bench(), true, "with the code -102")
}
