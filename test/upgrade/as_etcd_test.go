//go:build upgrade

package upgrade

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Goal: called as etcd, a server opens a directory that has no folder member, keeps its hour of history, and
// leaves a directory that the release opens again. Method: roll there and back, and there again.
func TestRolling_CalledAsEtcd(t *testing.T) {
	s := start(t, released, "--log-level=info")
	s.must(s.put(s.n1, "early"))
	for _, program := range []string{released, current, released, current} {
		link := filepath.Join(t.TempDir(), "etcd")
		s.must(os.Symlink(program, link))
		s.n1.Stop()
		s.n1.Program = link
		s.n1.ServeAsEtcd(s.Members...)
		s.awaitRecorded(s.n1, program)
		s.has(s.n1, "early")
	}
	s.n1.Stop()                 // so that its log is complete
	log, told := s.n1.Logs(), 4 // the release says it too
	_, err := os.Stat(s.n1.Dir() + "/member/snap")
	if err != nil || strings.Count(log, "discarded after an hour") != told ||
		strings.Contains(log, "member was removed") {
		t.Errorf("the guard: %v", err)
	}
}
