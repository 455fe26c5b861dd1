package server_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// useKeys gives the test the keys in a directory.
func useKeys(c *testbed.Cluster, dir string) {
	c.Helper()
	var err error
	c.Keys, err = secure.Open(dir, nil)
	testenv.Check(c, err)
}

// Goal: members reach each other's client ports over TLS, with their own certificates. Method: a
// change through a follower of a real cluster, and the dashboard of each member, which shows the
// state of all; a reader may see that page, and not what members ask each other.
func TestRights_BetweenMembers(t *testing.T) {
	// From level 4 on, members ask each other at their peer ports.
	testbed.Options{Flags: []string{"--level=3"}}.Virtual(t, 0, func(c *testbed.Cluster) {
		authority := securetest.New(c)
		for _, name := range []string{"n1", "n2", "n3"} {
			c.Add(name).Flags = []string{"--tls=" + authority.Dir(secure.Member, name)}
		}
		useKeys(c, authority.Dir(secure.Operator, "boss"))
		c.Found(c.Members...)
		follower := c.Follower()
		if res, err := pb.NewClusterClient(follower.Conn()).MemberAdd(soon(c), &pb.MemberAddRequest{PeerURLs: []string{"https://127.0.0.1:7004"}, IsLearner: true}); err != nil || len(res.Members) != 4 {
			c.Errorf("a change through a follower: %v %v", res, err)
		}
		useKeys(c, authority.Dir(secure.Reader, "page"))
		for _, m := range c.Members {
			var f server.FrameReport
			_, text := page(c, m.HTTPAddr(), "/cluster?once")
			testenv.Check(c, json.Unmarshal(text, &f))
			for _, other := range c.Members {
				if !slices.ContainsFunc(f.Members, func(x api.FrameMember) bool { return x.Name == other.Name && x.Trouble == "" && x.Look != nil }) {
					c.Errorf("%s does not see %s: %+v", m, other, f.Members)
				}
			}
		}
		if code, _ := page(c, follower.ClientAddr(), api.LookPath); code != http.StatusForbidden {
			c.Errorf("a reader asks as a member: %d", code)
		}
	})
}

// Goal: a token of the leader outlasts it, and the watch of etcd's client outlasts both the enabling of
// authentication and that. Method: three members.
func TestCluster_UsersOutlastTheLeader(t *testing.T) {
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		ctx := soon(c)
		ann := server.EtcdClient(ctx, c, clientv3.Config{Endpoints: []string{follower.ClientAddr()}, Username: "ann", Password: server.Canary})
		events := ann.Watch(ctx, "a/", clientv3.WithPrefix(), clientv3.WithCreatedNotify(), clientv3.WithRev(1))
		<-events
		atLeader := dial(c, leader).ActiveConnection()
		server.EnableUsers(ctx, c, atLeader)
		root := server.LoggedIn(ctx, c, atLeader, "root")
		leader.Kill()
		c.User = &api.User{Name: "root", Password: server.Canary}
		c.Settle(c.Others(leader)...)
		if _, err := pb.NewKVClient(dial(c, follower).ActiveConnection()).Put(root, &pb.PutRequest{Key: []byte("a/1")}); err != nil {
			c.Fatal(err)
		}
		for r := range events {
			if r.Err() != nil {
				c.Fatal(r.Err())
			}
			if len(r.Events) > 0 {
				return
			}
		}
		c.Error("the watch has ended")
	})
}
