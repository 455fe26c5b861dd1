//go:build upgrade

package upgrade

import (
	"path/filepath"
	"testing"

	"veche/internal/dev/testbed"
)

// Goal: what restore --keep-members of a98f0ad wrote opens.
func TestRestore_OnEachMachineAcrossReleases(t *testing.T) {
	released := programs["a98f0ad"]
	s := start(t, released)
	s.must(s.put(s.n1, "saved"))
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", released, "backup", backup, "--endpoints", s.n1.ClientAddr())
	restore := func(program string) {
		s.StopAll()
		for _, n := range s.Members {
			n.Wipe()
			s.says("Run this command on each", program, "restore", backup, "--name", n.Name, "--data-dir", n.Dir(), "--keep-members")
		}
	}
	serve := func() {
		s.StopAll()
		for _, m := range []*testbed.Member{s.n3, s.n2, s.n1} {
			install(m, current)
		}
		for _, m := range s.Members {
			s.Until("the member takes a write", func() bool { return m.Status().Standing == "admitted" && s.put(m, "later") == nil })
			s.has(m, "saved")
		}
	}
	restore(released)
	serve()
}
