//go:build upgrade

package upgrade

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Goal: what restore --keep-members of a98f0ad wrote opens, and a98f0ad serves nothing from what it
// writes now, until the members have agreed. Method: restore one backup with each program in turn.
func TestRestore_OnEachMachineAcrossReleases(t *testing.T) {
	released := programs["a98f0ad"]
	s := start(t, released)
	s.must(s.put(0, "saved"))
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", released, "backup", backup, "--endpoints", s.Nodes[0].Client)
	restore := func(program string) {
		s.must(s.StopAll())
		for _, n := range s.Nodes {
			s.must(os.RemoveAll(n.Dir))
			s.says("Run this command on each", program, "restore", backup, "--name", n.Name, "--data-dir", n.Dir, "--keep-members")
		}
	}
	serve := func() {
		s.must(s.StopAll())
		for _, i := range []int{2, 1, 0} {
			s.launch(i, current)
		}
		for i := range 3 {
			s.await("the member takes a write", func() bool { return s.report(i).Standing == "admitted" && s.put(i, "later") == nil })
			s.has(i, "saved")
		}
	}
	restore(released)
	serve()

	restore(current)
	for i := range 3 {
		s.launch(i, released)
	}
	for i := range 3 {
		s.await("the release runs, and is no member", func() bool { return s.report(i).Standing == "fresh" })
	}
	s.launch(1, current)
	s.launch(2, current)
	s.await("a majority waits for the release to stop", func() bool {
		return strings.Contains(s.Log(1), "n1 runs an earlier release") && strings.Contains(s.Log(2), "n1 runs an earlier release")
	})
	serve()
}
