//go:build system || record

package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/testbed"
	"veche/test/internal/releases"
)

// Voters of veche elect start with the directories and command lines of a release, and continue its
// tokens. Two are enough, which they would not be for a new cluster.
func TestVoters_ContinueTheTokens(t *testing.T) {
	for _, r := range releases.Since("a98f0ad") {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/voters")
			before := len(s.tokens())
			s.holdTerm(s.a, s.c)
			s.holdTerm(s.a, s.b, s.c)
			if all := s.tokens(); before == 0 || !slices.IsSorted(all) || len(slices.Compact(s.tokens())) != len(all) {
				t.Errorf("the tokens are %v, and the first %d are the release's", all, before)
			}
		})
	}
}

// holdTerm runs voters with their stored flags until one has begun a term, and stops them.
func (s *site) holdTerm(voters ...*testbed.Member) {
	before := len(s.tokens())
	for _, m := range voters {
		s.exec(m, "elect job", "--", "sh", "-c", "echo $VECHE_TOKEN >>tokens.txt; exec sleep 600")
	}
	s.Until("a term begins", func() bool { return len(s.tokens()) > before })
	for _, m := range voters {
		m.Process().Signal(syscall.SIGTERM)
	}
	for _, m := range voters {
		m.Process().Exit() // the code tells of the signal
		m.Process().Log.AwaitEnd()
	}
}

// tokens returns those of all terms so far.
func (s *site) tokens() (all []int64) {
	b, _ := os.ReadFile(filepath.Join(s.dir, "tokens.txt")) // the first term makes it
	for word := range strings.FieldsSeq(string(b)) {
		token, err := strconv.ParseInt(word, 10, 64)
		check(s, err)
		all = append(all, token)
	}
	return all
}
