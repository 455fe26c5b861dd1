//go:build system

package pgroup

import (
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
)

// Goal: a lineage follows the marks that have replaced its own, and takes in no process that has dropped its mark.
// Method: one process gets the limits of each row in turn, so a row can depend on those above it.
func TestLineage_FollowsReplacedMarks(t *testing.T) {
	const master, worker, nested, other = OffspringBase + 1, OffspringBase + 2, OffspringBase + 3, OffspringBase + 4
	const program, none = 1 << 62, unix.RLIM_INFINITY
	cmd := exec.Command("sleep", "600")
	testenv.Check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	lineage, pid := Lineage{master: true}, cmd.Process.Pid
	for _, c := range []struct {
		name        string
		mark, outer uint64
		want        bool
	}{
		{"a subprocess", master, none, true},
		{"that of an unknown worker", nested, worker, false},
		{"a worker in its lock", worker, master, true},
		{"its own worker in a lock", nested, worker, true},
		{"a program of its term", program, master, true},
		{"an exempt program", none, master, false},
		{"a limit in earnest", 1000, master, false},
		{"another application", other, none, false},
	} {
		for limit, soft := range map[int]uint64{unix.RLIMIT_LOCKS: c.mark, unix.RLIMIT_RTTIME: c.outer} {
			testenv.Check(t, unix.Prlimit(pid, limit, &unix.Rlimit{Cur: soft, Max: none}, nil))
		}
		if got := lineage.Has(pid, MarkOf); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
