package kube_test

import (
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// holds writes a roster with a timeout, for which the Lease has client-go's default duration.
func (s *scene) holds(holder string, changes ...func(*roster.Roster)) {
	r := numbered(1)
	r.Timeout, r.Holder = 12_000, holder
	for _, change := range changes {
		change(&r)
	}
	testenv.Check(s, s.client.Write(s.ctx(), s.read(), r))
	s.Pass(time.Second)
}

func closed(r *roster.Roster) { r.Closed, r.TTL = true, 0 }

// Goal: another election shows as a Rival although it has the holder and the duration of the last roster.
func TestRead_KnowsARivalOfAnyName(t *testing.T) {
	inPod(t, func(s *scene) {
		released := func() {
			s.holds("app-0")
			old := s.k.Copy()
			old.Annotation, old.Acquired = strings.Replace(old.Annotation, `"renewed"`, `"other"`, 1), ""
			s.k.Rewind(old)
		}
		for name, row := range map[string]struct {
			before func()
			taken  bool
		}{
			"a killed cluster":      {func() { s.holds("app-0") }, true},
			"a closed one":          {func() { s.holds("app-0", closed) }, true},
			"one of 958ec32f":       {released, true},
			"a new object":          {s.k.Recreate, true},
			"one without a timeout": {func() { testenv.Check(s, s.write(1)) }, false},
		} {
			s.k.Recreate()
			if row.before(); s.read().Rival != "" {
				s.Errorf("%s is its own rival", name)
			}
			s.k.Renew("app-0", 15)
			if l := s.read(); l.Rival != "app-0" || l.RivalFor != 15_000 || l.Taken != row.taken || l.Roster.Timed() {
				s.Errorf("after %s, the rival is %q for %d ms, and surely so: %v", name, l.Rival, l.RivalFor, l.Taken)
			}
		}
		s.holds("app-0")
		edited := s.k.Copy()
		edited.Seconds++
		if s.k.Rewind(edited); s.read().Taken {
			s.Error("a Lease whose duration was edited counts as taken")
		}
		s.holds("app-0")
		bare := s.k.Copy()
		bare.Annotation = ""
		if s.k.Rewind(bare); s.read().Taken {
			s.Error("a Lease that has only lost its annotation counts as taken")
		}
	})
}

// Goal: acquireTime and leaseTransitions change with the holder, and the count outlasts a time without one.
func TestWrite_CountsTheHolders(t *testing.T) {
	inPod(t, func(s *scene) {
		expect := func(holder string, transitions int, acquires bool) {
			s.Helper()
			s.holds(holder)
			if l := s.k.Copy(); *l.Transitions != transitions || (l.Acquired == l.Renewed) != acquires {
				s.Errorf("the spec is %+v, with %d transitions", l.LeaseSpec, *l.Transitions)
			}
		}
		expect("a", 0, true)
		expect("a", 0, false)
		expect("b", 1, true)
		s.holds("b", closed)
		expect("b", 2, true)
	})
}

// Goal: a founder that ends while it waits for an earlier master does not free the Lease for another election.
func TestWrite_KeepsAHolderForEarlierMasters(t *testing.T) {
	inPod(t, func(s *scene) {
		for wait, want := range map[roster.Seconds]string{0: "", 2: "a"} {
			if s.holds("a", closed, func(r *roster.Roster) { r.Wait = wait }); s.k.Copy().Holder != want {
				s.Errorf("with a wait of %d s, the holder is %q", wait, s.k.Copy().Holder)
			}
		}
	})
}
