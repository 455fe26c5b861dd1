package server

import (
	"context"
	"io"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/service/listen"
)

// Goal: a backup that may lack the newest writes is refused, and so are too many at a
// time. Method: a member without a leader, then one that is sending others.
func TestBackup_Refused(t *testing.T) {
	withRig(t, func(c *Config) { c.LeaderWait = -1 }, func(t *testing.T, r *rig) {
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
	})
}
