package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/platform"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const mayLack = "may lack the latest writes"

// loseAllBut writes a key at a member, and kills the others.
func loseAllBut(c *testbed.Cluster, last *testbed.Member, users bool) {
	if last.Put("k", "v", 0); users {
		enableUsers(c, last)
	}
	c.Pass(2 * time.Second)
	for _, m := range c.Others(last) {
		m.Kill()
	}
}

// Goal: veche backup saves the last member only if it is told to, and each form of the file says what it may lack.
// Method: with users, of whom none has logged in at that member.
func TestBackup_OfTheLastMemberNeedsAFlag(t *testing.T) {
	t.Parallel()
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		last, file := c.Leader(), filepath.Join(c.TempDir(), "last")
		if text := mustRunAt(c, last, "backup", file+".new", "--allow-stale"); strings.Contains(text, mayLack) {
			c.Error(text)
		}
		loseAllBut(c, last, true)
		c.Pass(3 * time.Second) // it has stepped down, so the login does not fail
		at, root := "--endpoints="+last.ClientAddr(), "--user=root:secret"
		says(c, cli.Failed, "--allow-stale", "backup", file, at, root)
		says(c, cli.Failed, "user", "backup", file, at, "--allow-stale")
		says(c, cli.Failed, "password", "backup", file, at, "--allow-stale", "--user=root:wrong")
		says(c, cli.OK, mayLack, "backup", file, at, root, "--allow-stale")
		says(c, cli.OK, `"stale": true`, "backup", "--check", file, "-o=json")
		says(c, cli.OK, mayLack, "backup", file+".db", "--format=etcd", "--from", file)
		says(c, cli.OK, mayLack, "backup", "--check", file+".db")
		says(c, cli.OK, `"stale": true`, "backup", "--check", file+".db", "-o=json")
		last.Kill()
		last.Start()
		c.Pass(time.Second)
		says(c, cli.OK, mayLack, "backup", file, at, root, "--allow-stale", "--overwrite")
		says(c, cli.OK, "1 keys", "backup", "--check", file)
	})
}

// saveAsEtcdctl asks for a snapshot as etcd's client does, and writes it to a file.
func saveAsEtcdctl(c *testbed.Cluster, m *testbed.Member, file string, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(c.Context(), limit)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataClientAPIVersionKey, "3.6")
	stream, err := pb.NewMaintenanceClient(m.Conn()).Snapshot(ctx, &pb.SnapshotRequest{})
	for data := []byte(nil); err == nil; {
		var part *pb.SnapshotResponse
		if part, err = stream.Recv(); err == io.EOF {
			return os.WriteFile(file, data, 0o600)
		}
		data = append(data, part.GetBlob()...)
	}
	return err
}

// Goal: etcd's client gets a snapshot of the last member in either format, which restores with a warning.
func TestBackup_LastMemberServesEtcdsClient(t *testing.T) {
	t.Parallel()
	for _, asEtcd := range []bool{false, true} {
		testbed.Virtual(t, 0, func(c *testbed.Cluster) {
			all := []*testbed.Member{c.Add("n1"), c.Add("n2"), c.Add("n3")}
			for _, m := range all {
				m.Call(func(ctx context.Context, on platform.Platform, log io.Writer) error {
					cmd := serving(&cobra.Command{}, config.Config{AsEtcd: asEtcd, Platform: on})
					cmd.SetErr(log)
					cmd.SetArgs([]string{"--name", m.Name, "--data-dir", m.Dir(), "--initial-cluster", testbed.URLList(all...),
						"--listen-client-urls=http://" + m.ClientAddr(), "--listen-peer-urls=http://" + m.PeerAddr(),
						"--listen-http", m.HTTPAddr()})
					return cmd.ExecuteContext(ctx)
				})
			}
			last, file := c.Follower(), filepath.Join(c.TempDir(), "last")
			loseAllBut(c, last, false)
			testenv.Check(c, saveAsEtcdctl(c, last, file, 10*time.Second)) // which waits for an election
			testenv.Check(c, saveAsEtcdctl(c, last, file, time.Second))
			last.MustLog(mayLack)
			if text := says(c, cli.OK, mayLack, "backup", "--check", file); strings.Contains(text, "etcd's format") != asEtcd {
				c.Error(text)
			}
			heir := c.Add("heir")
			says(c, cli.OK, mayLack, "restore", file, "--name=heir", "--data-dir", heir.Dir())
			heir.Serve()
			heir.MustHave("k", "v")
		})
	}
}

// Goal: a backup waits out a short outage and is not stale then, and a member without data refuses it.
func TestBackup_IsStaleOnlyAsALastResort(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, m, file := c.Leader(), c.Follower(), filepath.Join(c.TempDir(), "saved")
		m.Cut(c.Others(m)...)
		leader.Put("missed", "v", 0)
		c.Pass(2 * time.Second)
		time.AfterFunc(100*time.Millisecond, c.Heal)
		testenv.Check(c, saveAsEtcdctl(c, m, file, 10*time.Second))
		if text := says(c, cli.OK, "1 keys", "backup", "--check", file); strings.Contains(text, mayLack) {
			c.Error(text)
		}
		c.StopAll()
		m.Wipe()
		m.Start()
		c.Pass(10 * time.Second)
		if err := saveAsEtcdctl(c, m, file, 10*time.Second); err == nil || !strings.Contains(err.Error(), "has not loaded") {
			c.Errorf("a member with an empty directory: %v", err)
		}
	})
}
