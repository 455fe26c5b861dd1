//go:build system || record

package compat

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/test/internal/releases"
)

// branches are the top nodes in service-tree.zip, named after where the directory has them. Each has a session and a kept lease.
var branches = []string{"/snapshot", "/log"}

const firstLease, leaseTTL = 77, 100_000

// ZooKeeper's nodes and kept leases come whole from a directory and from a backup. Only the first keeps the sessions.
func TestService_TreeSessionsAndKeptLeases(t *testing.T) {
	for _, r := range releases.Since("70d586e7") {
		for _, source := range []string{"directory", "backup"} {
			t.Run(r.Commit+"/"+source, func(t *testing.T) {
				s := storedSite(t, r.Commit+"/service-tree")
				if format := s.read("a.veche/identity")[8]; format < 5 {
					t.Fatalf("the fixture has format %d", format)
				}
				if source == "backup" {
					check(t, os.RemoveAll(filepath.Join(s.dir, "a.veche")))
					s.do("restore backup --name a --data-dir a.veche")
				}
				s.start("serve", s.a)
				equal(t, "the keys", s.present(s.a), s.read("present.txt"))
				equal(t, "the tree", s.tree(), s.read("tree.txt"))
				for i, top := range branches {
					s.renew(int64(firstLease + i))
					var hello zkwire.Hello
					check(t, json.Unmarshal([]byte(s.read(top[1:]+".session")), &hello))
					if source == "directory" {
						s.continues(top, hello)
					} else if _, err := zktest.Connect(s.a.ZooKeeperAddr(), hello); !errors.Is(err, zktest.ErrExpired) {
						t.Errorf("the session of %s gets %v", top, err)
					}
				}
				if r.Has("a33fcf9c") {
					s.countsIPv6()
				}
			})
		}
	}
}

// continues checks what no Stat shows. A branch's counter goes on, and the end of its session
// takes the ephemeral nodes, and then the container and the node with a brief TTL.
func (s *site) continues(top string, hello zkwire.Hello) {
	owner, other := s.session(hello), s.session(zkwire.Hello{})
	s.ask(owner, zkwire.Request{Op: zkwire.OpCreate, Path: top + "/item-", Number: zkwire.Sequential, ACL: zktest.Open})
	s.ask(owner, zkwire.Request{Op: zkwire.OpClose})
	s.Await(func(context.Context) error {
		if left := s.children(other, top); !slices.Equal(left, []string{"item-0000000002", "item-0000000008", "lasting", "private"}) {
			return fmt.Errorf("%s has %q", top, left)
		}
		return nil
	})
}

// countsIPv6 checks that the entries for IPv6 grant something, which the text of an ACL does not show. An export
// says so until the last one is gone. That one has come from a directory's log, or from a backup's snapshot.
func (s *site) countsIPv6() {
	z := s.session(zkwire.Hello{})
	for i, top := range branches {
		path := top + "/private"
		s.ask(z, zkwire.Request{Op: zkwire.OpSetACL, Path: path, ACL: zktest.Open, Number: zkwire.AnyVersion})
		export := filepath.Join(s.TempDir(), "export")
		code, said := s.Veche("backup", export, "--format=zookeeper", "--endpoints", s.a.ClientAddr())
		if code != 0 {
			s.Fatalf("an export ends with %d:\n%s", code, said)
		}
		if want := i < len(branches)-1; strings.Contains(said, "entries for IPv6") != want {
			s.Errorf("without the ACL in %s, an export says:\n%s", top, said)
		}
	}
}

// session opens or resumes a session at server a, with the identity that may read all nodes.
func (s *site) session(hello zkwire.Hello) (z *zktest.Client) {
	hello.Timeout = 3_600_000
	s.Await(func(context.Context) (err error) { z, err = zktest.Connect(s.a.ZooKeeperAddr(), hello); return err })
	s.Cleanup(func() { check(s, z.Close()) })
	s.ask(z, zkwire.Request{Op: zkwire.OpAuth, Path: "digest", Data: []byte("app:secret")})
	return z
}

func (s *site) ask(z *zktest.Client, q zkwire.Request) *zktest.Reply {
	r, err := z.Do(q)
	if err != nil || r.Code != zkwire.OK {
		s.Fatalf("operation %d on %s gets the code %d: %v", q.Op, q.Path, r.Code, err)
	}
	return &r
}

func (s *site) children(z *zktest.Client, path string) []string {
	return slices.Sorted(slices.Values(s.ask(z, zkwire.Request{Op: zkwire.OpChildren, Path: path}).Texts()))
}

// tree returns the data, the Stat and the ACL of each node in branches.
func (s *site) tree() (all string) {
	z := s.session(zkwire.Hello{})
	for paths := slices.Clone(branches); len(paths) > 0; paths = paths[1:] {
		node, acl := s.ask(z, zkwire.Request{Op: zkwire.OpGet, Path: paths[0]}), s.ask(z, zkwire.Request{Op: zkwire.OpGetACL, Path: paths[0]})
		all += fmt.Sprintf("%s %#v %v %v\n", paths[0], node.Buffer(), node.Stat(), acl.ACLs())
		for _, name := range s.children(z, paths[0]) {
			paths = append(paths, paths[0]+"/"+name)
		}
	}
	return all
}

// renew renews a lease of leaseTTL at server a.
func (s *site) renew(id int64) {
	stream, err := pb.NewLeaseClient(s.a.Conn()).LeaseKeepAlive(deadline(s.T))
	check(s, err)
	check(s, stream.Send(&pb.LeaseKeepAliveRequest{ID: id}))
	r, err := stream.Recv()
	check(s, err)
	equal(s, "the TTL", fmt.Sprint(r.TTL), fmt.Sprint(leaseTTL))
}
