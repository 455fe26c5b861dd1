package testbed

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/repair"
	"veche/internal/dev/testenv"
)

// Backup saves a backup from the member, and returns its file.
func (m *Member) Backup() string {
	m.c.Helper()
	file := filepath.Join(m.c.TempDir(), "backup")
	m.c.Await(func(ctx context.Context) error {
		var data []byte
		stream, err := pb.NewMaintenanceClient(m.Conn()).Snapshot(ctx, &pb.SnapshotRequest{})
		for err == nil {
			var part *pb.SnapshotResponse
			part, err = stream.Recv()
			data = append(data, part.GetBlob()...)
		}
		if !errors.Is(err, io.EOF) {
			return err
		}
		return os.WriteFile(file, data, 0o600)
	})
	return file
}

// Restore makes the data directory from a backup, as veche restore does, for a cluster of some members
// or else of those in the backup. It sees the free space, but no other fault of the disk.
func (m *Member) Restore(backup string, members ...*Member) {
	m.c.Helper()
	m.must(false, "restore")
	r := &repair.Restoration{File: backup, Dir: m.Dir(), Name: m.Name, Cluster: List(members...), KeepMembers: len(members) == 0, Out: m.c.history.Lines(m.Name)}
	if m.c.isVirtual() {
		r.Platform.Values = valuesFS{vfs.Default, &guest{m: m, root: m.root}}
	}
	end, err := r.Begin()
	defer end()
	testenv.Check(m.c, err)
	testenv.Check(m.c, r.Run(m.c.Context()))
}

// Recover makes the data directory that of a cluster of one, as veche recover --yes does.
func (m *Member) Recover() {
	m.c.Helper()
	m.must(false, "recover")
	r := &repair.Recovery{Dir: m.Dir(), Yes: true, Rename: os.Rename, Out: m.c.history.Lines(m.Name)}
	testenv.Check(m.c, r.Run(m.c.Context()))
}
