package compat

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/test/internal/releases"
)

// compacted is the revision at which the fixtures of three servers were compacted.
const compacted = 5

// Servers start with the directories and command lines of a release, answer what that release
// answered, take writes, and have those after another start.
func TestService_OpensWhole(t *testing.T) {
	one, three := []string{"a"}, []string{"a", "b", "d"}
	fixtures := map[string][]string{"a1b0932/service-refused": one}
	for _, r := range releases.All {
		fixtures[r.Commit+"/service-one"], fixtures[r.Commit+"/service-three"] = one, three
	}
	for name, servers := range fixtures {
		t.Run(name, func(t *testing.T) {
			s := storedSite(t, name)
			if len(servers) > 1 {
				if a, b, d := s.snapshot("a"), s.snapshot("b"), s.snapshot("d"); a != "" || b == "" || d == "" || b == d {
					t.Fatalf("the snapshots are %q, %q and %q", a, b, d)
				}
				s.refuses("serve "+s.read("c.flags"), "was removed from the cluster")
			}
			s.start("serve", servers...)
			for _, name := range servers {
				equal(t, name, s.everything(name), s.read("want.txt"))
			}
			for _, name := range servers {
				s.do("put new " + name + " --endpoints " + address(name, clientPort))
			}
			want, events := s.everything("a"), s.events("a")
			s.kill(servers...)
			s.start("serve", servers...)
			for _, name := range servers {
				equal(t, name+" after a restart", s.everything(name), want)
				equal(t, "events of "+name, s.events(name), events)
			}
		})
	}
}

// The large values of a release move to disk, with all their history, and leave the snapshot without a write.
func TestService_LargeValuesMoveToDisk(t *testing.T) {
	migrates := func(s *site, read func(string) string, want string) {
		if s.snapshot("a") == "" {
			s.t.Fatal("there is no snapshot")
		}
		s.start("serve --values-in-memory 1", "a")
		equal(s.t, "a", read("a"), s.read(want))
		await(s.t, func() error {
			all, _ := filepath.Glob(filepath.Join(s.dir, "a.veche", "*.snap"))
			if b, _ := os.ReadFile(all[0]); !bytes.Contains(b, []byte("VSTR\x05")) {
				return errors.New("the oldest snapshot is no checkpoint")
			}
			return nil
		})
		s.kill("a")
		s.start("serve", "a")
		equal(s.t, "a after a restart", read("a"), s.read(want))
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
	s.start("serve", "a")
	s.configure("b", "--join "+address("a", clientPort))
	s.start("serve", "b")
	s.awaitVoter("b")
	equal(t, "the newcomer", s.present("b"), s.read("present.txt"))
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
			for _, name := range []string{"a", "b"} {
				s.do("recover --yes --data-dir " + name + ".veche")
				s.start("serve", name)
				equal(t, name, s.present(name), s.read("present.txt"))
				s.kill(name)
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
	s.start("serve", "a")
	_, want, _ := strings.Cut(s.read("present.txt"), "\n") // the first key was written last
	equal(t, "a", s.present("a"), want)
}

// A backup of a release is restored with its keys. Release 0ad6395 made none.
func TestRestore_KeepsTheKeys(t *testing.T) {
	for _, r := range releases.Since("a1b0932") {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/service-one")
			check(t, os.RemoveAll(filepath.Join(s.dir, "a.veche")))
			s.do("restore backup --name a --data-dir a.veche")
			s.start("serve", "a")
			equal(t, "a", s.present("a"), s.read("present.txt"))
		})
	}
}

// Members that a release has restored, and never started, meet and have the keys.
func TestRestore_MembersOfAReleaseMeet(t *testing.T) {
	for _, r := range releases.Since("70d586e7") {
		t.Run(r.Commit, func(t *testing.T) {
			s := storedSite(t, r.Commit+"/service-restored")
			s.start("serve", "a", "b")
			equal(t, "a", s.present("a"), s.read("present.txt"))
			equal(t, "b", s.present("b"), s.read("present.txt"))
		})
	}
}

func (s *site) refuses(args, words string) {
	s.t.Helper()
	if _, err := s.try(args); err == nil || !strings.Contains(err.Error(), words) {
		s.t.Fatalf("got %v, want an error with %q", err, words)
	}
}

// snapshot returns the name of a server's newest snapshot, or "".
func (s *site) snapshot(name string) string {
	all, err := filepath.Glob(filepath.Join(s.dir, name+".veche", "*.snap"))
	check(s.t, err)
	if len(all) == 0 {
		return ""
	}
	return filepath.Base(all[len(all)-1])
}

// events returns what a watcher of the history gets, up to the key "new".
func (s *site) events(name string) (all string) {
	w, err := pb.NewWatchClient(s.dial(name)).Watch(deadline(s.t))
	check(s.t, err)
	check(s.t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: compacted + 1}}}))
	for {
		r, err := w.Recv()
		check(s.t, err)
		for _, e := range r.Events {
			if all += fmt.Sprintf("%d %v %s\n", e.Kv.ModRevision, e.Type, e.Kv.Key); string(e.Kv.Key) == "new" {
				return all
			}
		}
	}
}
