//go:build system

package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/test/internal/releases"
)

// The large values of a release move to disk, with all their history, and leave the snapshot without a write.
func TestService_LargeValuesMoveToDisk(t *testing.T) {
	migrates := func(s *site, read func(*testbed.Member) string, want string) {
		if s.snapshot(s.a) == "" {
			s.Fatal("there is no snapshot")
		}
		s.start("serve --values-in-memory 1", s.a)
		equal(s, "a", read(s.a), s.read(want))
		s.Until("the oldest snapshot is a checkpoint", func() bool {
			all, _ := filepath.Glob(filepath.Join(s.dir, "a.veche", "*.snap"))
			b, _ := os.ReadFile(all[0])
			return bytes.Contains(b, []byte("VSTR\x05"))
		})
		s.a.Kill()
		s.start("serve", s.a)
		equal(s, "a after a restart", read(s.a), s.read(want))
	}
	for _, r := range releases.All {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/service-large")
			migrates(s, s.everything, "want.txt")
		})
	}
	for _, r := range releases.Since("a1b0932") {
		t.Run(r.Commit+"/backup", func(t *testing.T) {
			s := storedSite(t, r.Commit+"/service-large")
			check(t, os.RemoveAll(filepath.Join(s.dir, "a.veche")))
			s.do("restore backup --name a --data-dir a.veche")
			migrates(s, s.present, "present.txt")
		})
	}
}

// A server with an empty directory joins a converted cluster, and gets everything.
func TestService_NewcomerJoinsConvertedCluster(t *testing.T) {
	s := storedSite(t, "0ad6395/service-one")
	s.start("serve", s.a)
	s.configure(s.b, "--join "+s.a.ClientAddr())
	s.start("serve", s.b)
	s.awaitVoter(s.b)
	equal(t, "the newcomer", s.present(s.b), s.read("present.txt"))
}

// A command line for another cluster converts nothing.
func TestService_WrongFlagsConvertNothing(t *testing.T) {
	s := storedSite(t, "0ad6395/service-one")
	before := s.read("a.veche/identity")
	s.refuses("serve --cluster-token other "+s.read("a.flags"), "--cluster-token that it had then")
	equal(t, "the identity", s.read("a.veche/identity"), before)
}

// veche recover makes a cluster of one out of a release's directory, with or without a snapshot.
func TestRecover_KeepsTheKeys(t *testing.T) {
	for _, r := range releases.All {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/service-three")
			for _, m := range s.Members[:2] {
				s.do("recover --yes --data-dir " + m.Name + ".veche")
				s.start("serve", m)
				equal(t, m.Name, s.present(m), s.read("present.txt"))
				m.Kill()
			}
		})
	}
}

// The only server of a cluster refuses a damaged log of format 2, and its advice works.
func TestRecover_DamagedFormat2(t *testing.T) {
	s := storedSite(t, "0ad6395/service-one")
	const segment = "a.veche/0000000000000001.wal"
	s.write(segment, strings.Replace(s.read(segment), "xxxx", "xyxx", 1)) // in the last entry but one
	s.refuses("serve "+s.read("a.flags"), "veche recover --data-dir a.veche")
	s.do("recover --yes --data-dir a.veche")
	s.start("serve", s.a)
	_, want, _ := strings.Cut(s.read("present.txt"), "\n") // the first key was written last
	equal(t, "a", s.present(s.a), want)
}

// A backup of a release is restored with its keys. Release 0ad6395 made none.
func TestRestore_KeepsTheKeys(t *testing.T) {
	for _, r := range releases.Since("a1b0932") {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/service-one")
			check(t, os.RemoveAll(filepath.Join(s.dir, "a.veche")))
			s.do("restore backup --name a --data-dir a.veche")
			s.start("serve", s.a)
			equal(t, "a", s.present(s.a), s.read("present.txt"))
		})
	}
}

// Members that a release has restored, and never started, meet and have the keys.
func TestRestore_MembersOfAReleaseMeet(t *testing.T) {
	for _, r := range releases.Since("70d586e7") {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/service-restored")
			s.start("serve", s.a, s.b)
			equal(t, "a", s.present(s.a), s.read("present.txt"))
			equal(t, "b", s.present(s.b), s.read("present.txt"))
		})
	}
}

// Release a98f0ad gave the restored data to one member, and made the others learners that wait for it.
func TestRestore_KeptMembersGetTheData(t *testing.T) {
	s := storedSite(t, "a98f0ad/service-kept")
	s.exec(s.c, "serve")
	s.exec(s.b, "serve")
	s.start("serve", s.a)
	for _, m := range s.Others(s.d) {
		s.awaitVoter(m)
		equal(t, m.Name, s.present(m), s.read("present.txt"))
	}
}

func (s *site) refuses(args, words string) {
	s.Helper()
	if _, err := s.try(args); err == nil || !strings.Contains(err.Error(), words) {
		s.Fatalf("got %v, want an error with %q", err, words)
	}
}
