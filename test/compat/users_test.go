//go:build system || record

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/service/api"
	"veche/test/internal/releases"
)

// The users of service-users.zip. app may write below job/.
var root, app = &api.User{Name: "root", Password: "secret"}, &api.User{Name: "app", Password: "other"}

// A server with users and with values on disk has both from its directory, and from a backup in either format.
func TestService_UsersAndValuesOnDisk(t *testing.T) {
	for _, r := range releases.Since("a98f0ad") {
		for _, source := range []string{"directory", "backup", "backup.db"} {
			t.Run(r.Commit+"/"+source, func(t *testing.T) {
				s := storedSite(t, r.Commit+"/service-users")
				if !s.hasValuesOnDisk() {
					t.Fatal("the fixture has no values on disk")
				}
				if source != "directory" {
					check(t, os.RemoveAll(filepath.Join(s.dir, "a.veche")))
					s.do("restore " + source + " --name a --data-dir a.veche")
				}
				s.User = root
				if s.start("serve", s.a); source == "directory" {
					equal(t, "the history", s.everything(s.a), s.read("want.txt"))
				}
				equal(t, "the keys", s.present(s.a), s.read("present.txt"))
				equal(t, "the access", s.access(), s.read("access.txt"))
			})
		}
	}
}

// hasValuesOnDisk reports whether server a has tables of values.
func (s *site) hasValuesOnDisk() bool {
	tables, err := filepath.Glob(filepath.Join(s.dir, "a.veche", "*", "*.sst"))
	check(s, err)
	return len(tables) > 0
}

// access returns the users, roles and leases of server a, and what each user is allowed to read.
func (s *site) access() (all string) {
	c, ctx := s.a.Conn(), deadline(s.T)
	auth := pb.NewAuthClient(c)
	users, err := auth.UserList(ctx, &pb.AuthUserListRequest{})
	check(s, err)
	for _, name := range users.Users {
		user, err := auth.UserGet(ctx, &pb.AuthUserGetRequest{Name: name})
		check(s, err)
		for _, name := range user.Roles {
			role, err := auth.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: name})
			check(s, err)
			all += fmt.Sprintf("role %s\n", name)
			for _, p := range role.Perm {
				all += fmt.Sprintf("  %v %q %q\n", p.PermType, p.Key, p.RangeEnd)
			}
		}
		all += fmt.Sprintf("user %s %v\n", name, user.Roles)
	}
	lease, err := pb.NewLeaseClient(c).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: 77, Keys: true})
	check(s, err)
	all += fmt.Sprintf("lease of %d s with %q\n", lease.GrantedTTL, lease.Keys)
	defer func(user *api.User) { s.User = user }(s.User)
	for i, user := range []*api.User{app, {Name: app.Name, Password: "wrong"}, nil} {
		s.User = user
		kv := pb.NewKVClient(s.a.Conn())
		for _, key := range []string{"job/1", "k1"} {
			_, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte(key)})
			all += fmt.Sprintf("client %d reads %s: %v\n", i, key, err == nil)
		}
	}
	return all
}
