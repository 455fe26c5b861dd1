package zookeeper

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/dev/zktest"
	"veche/internal/state/zkwire"
)

// Goal: veche bench zookeeper measures an ensemble beside its own servers, and leaves no node, session or file, also after Ctrl-C.
// It says why it cannot begin.
func TestBench_LeavesNothingBehind(t *testing.T) {
	s := productStage(t, cluster.Options{})
	c, dir := s.livelyAt(0), t.TempDir()
	var out bytes.Buffer
	bench := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), testenv.Veche(t), append([]string{"bench", "zookeeper", "--clients=4", "--turns=1", "--ensemble", s.ports[0]}, args...)...)
		out.Reset()
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "TMPDIR="+dir), &out, &out
		return cmd
	}
	ended := func(err error, wantErr bool, says string) {
		t.Helper()
		left, files := c.children("/"), must(os.ReadDir(dir))
		if (err != nil) != wantErr || !strings.Contains(out.String(), says) || !slices.Equal(left, []string{"zookeeper"}) || len(files) > 0 || s.mntrOf(0)["global_sessions"] != 1 {
			t.Fatalf("it ends with %v, and leaves %q, %v and %v:\n%s", err, left, files, s.mntrOf(0), &out)
		}
	}
	ended(bench("--nodes=5", fmt.Sprint("--pids=", s.PID(0))).Run(), false, "RATIO")
	for _, name := range zktest.LoadNames {
		var own, other, ratio float64
		_, row, _ := strings.Cut(out.String(), name+", CPU µs")
		if _, err := fmt.Sscan(row, &own, &other, &ratio); err != nil || own <= 0 || other <= 0 {
			t.Errorf("there is no cost of a %s: %v\n%s", name, err, &out)
		}
	}

	cmd := bench("--nodes=100000")
	testenv.Check(t, cmd.Start())
	s.awaitThat("the nodes need several rounds of deletes", func() bool { return s.mntrOf(0)["znode_count"] > 600 })
	testenv.Check(t, cmd.Process.Signal(os.Interrupt))
	ended(cmd.Wait(), true, "interrupt")

	ended(bench("--ensemble", s.Nodes[0].HTTP).Run(), true, "open a session at "+s.Nodes[0].HTTP)
	ended(bench("--ensemble", s.ports[0]+"/chroot").Run(), true, "no HOST:PORT")
	c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpSetACL, Path: "/", ACL: []zkwire.ACL{{Perms: zkwire.PermRead, Identity: zktest.Open[0].Identity}}, Number: zkwire.AnyVersion})
	ended(bench().Run(), true, "with the code -102")
}
