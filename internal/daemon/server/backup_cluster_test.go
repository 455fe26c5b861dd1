package server_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: etcd's client saves an intact backup from any member, with all that others have
// acknowledged. Method: three members, a value larger than a piece, and a backup from
// each after a write to the next.
func TestBackup_EtcdsClientSavesIt(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		ctx := soon(c)
		var clients []*clientv3.Client
		for _, m := range c.Members {
			clients = append(clients, dial(c, m))
		}
		if _, err := clients[0].Put(ctx, "large", strings.Repeat("x", 1<<20)); err != nil {
			c.Fatal(err)
		}
		for i, cli := range clients {
			put, err := clients[(i+1)%3].Put(ctx, "key"+c.Members[i].Name, "1")
			testenv.Check(c, err)
			stream, err := cli.Snapshot(ctx)
			testenv.Check(c, err)
			b, err := io.ReadAll(stream)
			if err != nil || stream.Close() != nil {
				c.Fatal(err)
			}
			k, err := server.OpenBackup(bytes.NewReader(b))
			testenv.Check(c, err)
			holds, err := k.Load()
			testenv.Check(c, err)
			if len(b)%512 != 32 || holds.Revision != put.Header.Revision || holds.Keys != i+2 ||
				k.From.Name != c.Members[i].Name || len(k.Members) != 3 || len(k.Cluster) != 32 {
				c.Errorf("%d bytes with revision %d and %d keys; the head is %+v", len(b), holds.Revision, holds.Keys, k.BackupHead)
			}
		}
	})
}

// Goal: without a leader a user logs in for a backup, and that token costs no watch at the members that cannot
// verify it. Method: no member has had a login when all are cut apart.
func TestBackup_LoginWithoutALeader(t *testing.T) {
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		ctx, admin := soon(c), dial(c, c.Leader())
		_, added := admin.UserAdd(ctx, "root", "secret")
		_, granted := admin.UserGrantRole(ctx, "root", "root")
		_, enabled := admin.AuthEnable(ctx)
		testenv.Check(c, errors.Join(added, granted, enabled))
		c.Pass(time.Second)
		for _, m := range c.Members {
			m.Cut(c.Others(m)...)
		}
		c.Pass(6 * time.Second)
		login := func(at ...*testbed.Member) *clientv3.Client {
			cfg := clientv3.Config{Endpoints: testbed.ClientAddrs(at...), Username: "root", Password: "secret"}
			return server.EtcdClient(c.Context(), c, cfg)
		}
		one, all := login(c.Members[0]), login(c.Members...)
		stream, err := one.Snapshot(ctx)
		testenv.Check(c, err)
		b, err := io.ReadAll(stream)
		testenv.Check(c, errors.Join(err, stream.Close()))
		if k, err := server.OpenBackup(bytes.NewReader(b)); err != nil || !k.Stale {
			c.Errorf("the backup is %+v, %v", k, err)
		}
		token, err := one.Authenticate(ctx, "root", "secret")
		testenv.Check(c, err)
		withToken := metadata.AppendToOutgoingContext(ctx, "token", token.Token)
		_, err = pb.NewKVClient(c.Members[1].Conn()).Range(withToken, &pb.RangeRequest{Key: []byte("k"), Serializable: true})
		if err == nil || !strings.Contains(err.Error(), "Unavailable desc = veche: this member cannot verify") {
			c.Errorf("another member answers the token with %v", err)
		}
		c.Pass(time.Second) // all has connected to each member
		time.AfterFunc(time.Second, c.Heal)
		watch := all.Watch(ctx, "k", clientv3.WithRev(1))
		c.Pass(5 * time.Second)
		_, err = all.Put(ctx, "k", "v")
		if r := <-watch; err != nil || len(r.Events) != 1 {
			c.Errorf("the put returns %v, and the watch %+v", err, r)
		}
	})
}
