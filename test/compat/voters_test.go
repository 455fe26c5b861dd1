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
			s.mustContinueTokens(before)
		})
	}
}

// Goal: the large directories that voters had until 958ec32f shrink.
func TestVoters_DirectoriesShrink(t *testing.T) {
	s := storedSite(t, "958ec32f/voters")
	logIsSmall := func(m *testbed.Member) bool {
		segments, err := filepath.Glob(filepath.Join(s.dir, m.Name+".veche", "*.wal"))
		check(t, err)
		var size int64
		for _, name := range segments {
			if info, err := os.Stat(name); err == nil { // the voter may have deleted it
				size += info.Sys().(*syscall.Stat_t).Blocks * 512 // it punches holes
			}
		}
		return size < 16<<20
	}
	if logIsSmall(s.a) {
		t.Fatal("the stored log is small")
	}
	s.stand(s.a, s.b, s.c)
	for _, m := range s.Others(s.d) {
		s.Until("the log of "+m.Name+" is small", func() bool { return logIsSmall(m) })
	}
	s.withdraw(s.a, s.b, s.c)
}

// Goal: voters whose list was edited under a release keep their votes, their keys and their history.
// Method: a and d are a majority only of the edited list. c must find its address, which that list omits.
func TestVoters_KeepAnEditedList(t *testing.T) {
	for _, r := range releases.Since("ff59c225") {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/voters-edited")
			before := len(s.tokens())
			s.stand(s.a, s.d)
			equal(t, "the voters", s.voters(s.d), "a b d")
			for _, m := range []*testbed.Member{s.b, s.c} {
				s.exec(m, "elect job", "--", "sleep", "600")
				m.MustHave("cursor", "kept")
			}
			mustKeepTerms(t, s.read("history.json"), s.do("elections --history -ojson --endpoints "+s.c.ClientAddr()))
			s.withdraw(s.Members...)
			s.mustContinueTokens(before)
		})
	}
}

// Goal: a period that a release has claimed on a server stays claimed, and a failed run still counts as failed.
func TestOncePer_KeepsTheClaims(t *testing.T) {
	for _, r := range releases.Since("6506bfc4") {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/service-claims")
			s.start("serve", s.a)
			mustKeepClaims(s.Cluster, r, "--endpoints="+s.a.ClientAddr())
		})
	}
}

// mustContinueTokens checks that all tokens rise. The first ones are those of the release.
func (s *site) mustContinueTokens(released int) {
	if all := s.tokens(); released == 0 || !slices.IsSorted(all) || len(slices.Compact(s.tokens())) != len(all) {
		s.Errorf("the tokens are %v, and the first %d are the release's", all, released)
	}
}

// voters returns the sorted names of the voters that a member knows.
func (s *site) voters(m *testbed.Member) string {
	var names []string
	for _, x := range m.Status().Members {
		if !x.Learner {
			names = append(names, x.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// holdTerm runs voters with their stored flags until one has begun a term, and stops them.
func (s *site) holdTerm(voters ...*testbed.Member) {
	s.stand(voters...)
	s.withdraw(voters...)
}

// stand starts voters with their stored flags, and waits until one has begun a term.
func (s *site) stand(voters ...*testbed.Member) {
	before := len(s.tokens())
	for _, m := range voters {
		s.exec(m, "elect job", "--", "sh", "-c", "echo $VECHE_TOKEN >>tokens.txt; exec sleep 600")
	}
	s.Until("a term begins", func() bool { return len(s.tokens()) > before })
}

func (s *site) withdraw(voters ...*testbed.Member) {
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
