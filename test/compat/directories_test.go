package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// Servers start with the directories and command lines of a release, answer what that release
// answered, take writes, and have those after another start.
func TestService_OpensWhole(t *testing.T) {
	fixtures := []string{"a1b0932/service-refused", "a98f0ad/service-priority"} // their own releases cannot open these
	for _, r := range releases.All {
		fixtures = append(fixtures, r.Commit+"/service-one", r.Commit+"/service-three")
	}
	slices.Reverse(fixtures) // the latest release first
	for _, name := range testenv.Rows(fixtures) {
		t.Run(name, func(t *testing.T) {
			testbed.Virtual(t, 0, func(c *testbed.Cluster) { siteOn(c).opensWhole(name) })
		})
	}
}

func (s *site) opensWhole(name string) {
	check(s, os.CopyFS(s.dir, fixture(s, name)))
	serve := func(m *testbed.Member) {
		check(s, os.Rename(filepath.Join(s.dir, m.Name+".veche"), m.Dir()))
		m.Serve(s.flags(m)...)
	}
	servers := s.Members[:1]
	if strings.HasSuffix(name, "three") {
		if a, b, d := s.snapshot(s.a), s.snapshot(s.b), s.snapshot(s.d); a != "" || b == "" || d == "" || b == d {
			s.Fatalf("the snapshots are %q, %q and %q", a, b, d)
		}
		serve(s.c)
		s.c.MustExit("was removed from the cluster")
		servers = s.Others(s.c)
	}
	for _, m := range servers {
		serve(m)
	}
	for _, m := range servers {
		m.MustLack("new")
		equal(s, m.Name, s.everything(m), s.read("want.txt"))
	}
	for _, m := range servers {
		_, err := pb.NewKVClient(m.Conn()).Put(deadline(s.T), &pb.PutRequest{Key: []byte("new"), Value: []byte(m.Name)})
		check(s, err)
	}
	want, events := s.everything(s.a), s.events(s.a)
	for _, m := range servers {
		m.Kill()
	}
	for _, m := range servers {
		m.Start()
	}
	for _, m := range servers {
		m.MustHave("new", servers[len(servers)-1].Name)
		equal(s, m.Name+" after a restart", s.everything(m), want)
		equal(s, "events of "+m.Name, s.events(m), events)
	}
}

// events returns what a watcher of the history gets, up to the key "new".
func (s *site) events(m *testbed.Member) (all string) {
	w, err := pb.NewWatchClient(m.Conn()).Watch(deadline(s.T))
	check(s, err)
	check(s, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: compacted + 1}}}))
	for {
		r, err := w.Recv()
		check(s, err)
		for _, e := range r.Events {
			if all += fmt.Sprintf("%d %v %s\n", e.Kv.ModRevision, e.Type, e.Kv.Key); string(e.Kv.Key) == "new" {
				return all
			}
		}
	}
}
