package server

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"veche/internal/service/listen"
)

func load(b []byte) (*Backup, BackupContents, error) {
	k, err := OpenBackup(bytes.NewReader(b))
	if err != nil {
		return nil, BackupContents{}, err
	}
	c, err := k.Load()
	return k, c, err
}

// Goal: etcd's client saves an intact backup from any member, with all that others have
// acknowledged. Method: three members, a value larger than a piece, and a backup from
// each after a write to the next.
func TestBackup_EtcdsClientSavesIt(t *testing.T) {
	c, ctx := startCluster(t, 3, patient), soon(t)
	var clients []*clientv3.Client
	for _, m := range c.members {
		cli, err := clientv3.New(clientv3.Config{Endpoints: []string{m.client}, Logger: zap.NewNop()})
		if err != nil {
			t.Fatal(err)
		}
		defer cli.Close()
		clients = append(clients, cli)
	}
	if _, err := clients[0].Put(ctx, "large", strings.Repeat("x", 1<<20)); err != nil {
		t.Fatal(err)
	}
	for i, cli := range clients {
		put, err := clients[(i+1)%3].Put(ctx, "key"+c.members[i].name, "1")
		if err != nil {
			t.Fatal(err)
		}
		stream, err := cli.Snapshot(ctx)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(stream)
		if err != nil || stream.Close() != nil {
			t.Fatal(err)
		}
		k, holds, err := load(b)
		if err != nil {
			t.Fatal(err)
		}
		if len(b)%512 != 32 || holds.Revision != put.Header.Revision || holds.Keys != i+2 || k.From.Name != c.members[i].name || len(k.Members) != 3 || len(k.Cluster) != 32 {
			t.Errorf("%d bytes with revision %d and %d keys; the head is %+v", len(b), holds.Revision, holds.Keys, k.BackupHead)
		}
	}
}

// Goal: a backup that may lack the newest writes is refused, and so are too many at a
// time. Method: a member without a leader, then one that is sending others.
func TestBackup_Refused(t *testing.T) {
	r := newRig(t, func(c *Config) { c.LeaderWait = -1 })
	ask := func() error {
		stream, err := pb.NewMaintenanceClient(r.conn).Snapshot(r.context(), &pb.SnapshotRequest{})
		for err == nil {
			_, err = stream.Recv()
		}
		return err
	}
	if err := ask(); err != io.EOF {
		t.Fatal(err)
	}
	r.await("the backup has ended", func() bool { return r.s.memory.Backups.Reserve(listen.BackupsMax) })
	if err := ask(); err == nil || !strings.Contains(err.Error(), "other backups") {
		t.Errorf("one too many: %v", err)
	}
	if n := r.s.memory.Backups.Bytes(); n != listen.BackupsMax {
		t.Errorf("%d backups are counted, want %d", n, listen.BackupsMax)
	}
	r.s.memory.Backups.Free(listen.BackupsMax)
	r.node.change(func(n *fakeNode) { leaderless(n); n.fail = context.DeadlineExceeded })
	if err := ask(); rpctypes.ErrorDesc(err) != "etcdserver: no leader" {
		t.Errorf("without a leader: %v", err)
	}
}
