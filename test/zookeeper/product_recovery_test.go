//go:build system

package zookeeper

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// mustBeginAnew starts the data that a restore or a recovery has made. The tree must be whole, its zxids beyond those that
// an old client has seen, and the old sessions expired. It returns a new client, which has written.
func mustBeginAnew(bed *testbed.Cluster, m *testbed.Member, sample string, old ...client) client {
	bed.Helper()
	c := mustHaveSample(bed, m, sample)
	c.expect(zkwire.OK, set("/", ""))
	for _, o := range old {
		if c.Hello.Zxid <= o.Hello.Zxid {
			bed.Fatalf("the zxid has gone from %d to %d", o.Hello.Zxid, c.Hello.Zxid)
		}
		mustBeExpired(bed, m, "an old client", o.Hello)
		o.Hello.Zxid = 0
		mustBeExpired(bed, m, "an old client that has seen nothing", o.Hello)
	}
	return c
}

// Goal: a restore has the whole tree, tells every old client that its session has expired, and keeps its ephemeral nodes for their
// timeout. Zxids never go back. Method: restore one backup for three members, and then again for one.
func TestRestore_KeepsTheTreeAndEndsTheSessions(t *testing.T) {
	const timeout = 4 * time.Second
	t.Parallel()
	bed := processes(t, 3, testbed.Options{})
	n1, n2, n3 := bed.Members[0], bed.Members[1], bed.Members[2]
	c, file := livelyAt(bed, n1), filepath.Join(t.TempDir(), "backup")
	sample := c.plantSample()
	var short client
	bed.Until("the backup has a short session", func() bool {
		short, _ = ephemeralAt(bed, n2, timeout, "/master", c)
		short.KeepAlive(timeout / 10)
		vecheSays(bed, "it also has ZooKeeper's nodes", "backup", file, "--overwrite", "--endpoints", n2.ClientAddr())
		return slices.Contains(c.children("/"), "master")
	})
	vecheSays(bed, `ZooKeeper 10 nodes and \d+ sessions at zxid`, "backup", file, "--check")
	vecheSays(bed, `"zookeeper": {\s+"nodes": 10,`, "backup", file, "--check", "-o", "json")
	later := open(bed, n3, patient)
	later.expectAll(numbered(100, func(name string) zkwire.Request { return set("/app", name) })...)
	restore := func(m *testbed.Member, flags ...string) {
		m.Wipe()
		vecheSays(bed, "a restore expires the sessions", append([]string{"restore", file, "--name", m.Name, "--data-dir", m.Dir()}, flags...)...)
	}
	bed.StopAll()
	for _, m := range bed.Members {
		restore(m, "--keep-members")
	}
	began := time.Now()
	bed.StartAll()
	first := mustBeginAnew(bed, n1, sample, c, short, later)
	bed.Until("the ephemeral node goes", func() bool { return !slices.Contains(first.children("/"), "master") })
	if lasted := time.Since(began); lasted < timeout*2/3 { // for which its client may go on trusting it
		t.Errorf("it has gone after %v", lasted)
	}
	mustHaveSample(bed, n3, sample)

	bed.StopAll()
	restore(n1)
	n1.Start()
	mustBeginAnew(bed, n1, sample, c, first)
}

// Goal: veche recover and --force-new-cluster keep the tree, say so, and end the sessions. Method: the survivor has the tree in
// its log, or in a snapshot, and lacks the last writes.
func TestRecover_KeepsTheTreeAndEndsTheSessions(t *testing.T) {
	const says = `ZooKeeper's tree +its nodes are kept; all sessions expire`
	t.Parallel()
	for _, how := range []string{"recover", "force"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			var opts testbed.Options
			if how == "force" {
				opts.Flags = []string{"--snapshot-bytes=64KiB"}
			}
			bed := processes(t, 3, opts)
			n1, n2, n3 := bed.Members[0], bed.Members[1], bed.Members[2]
			c := open(bed, n1, patient)
			sample := c.plantSample()
			c.expect(zkwire.OK, create("/master", "", zkwire.Ephemeral))
			bed.Until("there is a snapshot", func() bool {
				c.expect(zkwire.OK, set("/", strings.Repeat("x", 100_000)))
				return how == "recover" || n1.Status().Snapshot > 0
			})
			n1.Stop()
			c = resumeAt(bed, n2, c)
			c.expectAll(numbered(100, func(name string) zkwire.Request { return set("/app", name) })...)
			n2.Kill()
			n3.Kill()
			if how == "recover" {
				vecheSays(bed, says, "recover", "--yes", "--data-dir", n1.Dir())
			} else {
				n1.Flags = append(n1.Flags, "--force-new-cluster")
			}
			n1.Start()
			mustBeginAnew(bed, n1, sample, c).expect(zkwire.OK, get("/master"))
			if how == "force" {
				n1.MustLog("its nodes are kept; all sessions expire")
			}
		})
	}
}

// Goal: a backup in etcd's format has neither nodes nor the leases of sessions, and whoever makes one is told so.
func TestExport_SaysThatItLeavesTheTreeOut(t *testing.T) {
	const warns = "warning: .* lacks ZooKeeper's nodes and sessions"
	t.Parallel()
	bed, dir := processes(t, 1, testbed.Options{}), t.TempDir()
	n1 := bed.Members[0]
	own, direct, converted, endpoints := filepath.Join(dir, "own"), filepath.Join(dir, "direct"), filepath.Join(dir, "converted"), "--endpoints="+n1.ClientAddr()
	vecheSays(bed, "", "put", "key", "value", endpoints)
	if out := vecheSays(bed, "all keys", "backup", direct, "--format=etcd", endpoints); strings.Contains(out, "ZooKeeper") {
		t.Errorf("without a tree it says: %s", out)
	}
	livelyAt(bed, n1).plantSample()
	vecheSays(bed, "all keys", "backup", own, endpoints)
	vecheSays(bed, warns, "backup", direct, "--format=etcd", "--overwrite", endpoints)
	vecheSays(bed, warns, "backup", converted, "--format=etcd", "--from", own)
	for _, file := range []string{direct, converted} {
		if vecheSays(bed, `(?s)1 keys.*leases +0\n`, "backup", file, "--check"); bytes.Contains(must(os.ReadFile(file)), []byte("protected data")) {
			t.Errorf("%s has a node", file)
		}
	}
}

// Goal: a server that sends etcd's format to etcdctl, which it cannot warn, says in its log and its status that the tree is left out.
func TestExport_WarnsWhenCalledAsEtcd(t *testing.T) {
	t.Parallel()
	etcd := filepath.Join(t.TempDir(), "etcd")
	testenv.Check(t, os.Symlink(testenv.Veche(t), etcd))
	bed := processes(t, 0, testbed.Options{})
	n1 := bed.Add("n1")
	clients, peers := "http://"+n1.ClientAddr(), "http://"+n1.PeerAddr()
	n1.Exec(etcd, "--name=n1", "--data-dir", n1.Dir(), "--log-level=warn", "--listen-client-urls", clients, "--advertise-client-urls", clients,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster=n1="+peers, "--listen-zookeeper", n1.ZooKeeperAddr())
	livelyAt(bed, n1)
	ctx := metadata.AppendToOutgoingContext(t.Context(), rpctypes.MetadataClientAPIVersionKey, "3.6")
	must(must(pb.NewMaintenanceClient(n1.Conn()).Snapshot(ctx, &pb.SnapshotRequest{})).Recv())
	n1.MustLog("leaves out ZooKeeper's nodes")
	if warnings := n1.Status().Warnings; !strings.Contains(strings.Join(warnings, " "), "leaves out ZooKeeper's nodes") {
		t.Errorf("the status warns of %q", warnings)
	}
}

// Goal: a member whose tree differs is noticed. Method: change a node's data in its log by the polynomial of CRC-32C, which no such checksum sees.
func TestDigests_NoticeADifferentTree(t *testing.T) {
	const data = "the true data"
	t.Parallel()
	bed := processes(t, 3, testbed.Options{})
	n1, n3 := bed.Members[0], bed.Members[2]
	livelyAt(bed, n3).expect(zkwire.OK, create("/node", data, 0))
	n3.Stop()
	forged := []byte(data)
	for i, b := range []byte{0xf1, 0x76, 0xec, 0x05, 0x01} {
		forged[i] ^= b
	}
	for _, file := range must(filepath.Glob(filepath.Join(n3.Dir(), "*.wal"))) {
		if b := must(os.ReadFile(file)); bytes.Contains(b, []byte(data)) {
			testenv.Check(t, os.WriteFile(file, bytes.ReplaceAll(b, []byte(data), forged), 0o600))
		}
	}
	n3.Start()
	bed.Until("the difference is found", func() bool { return len(n1.Status().Differences) > 0 })
	vecheSays(bed, "replace n3: its data differ", "status", "--endpoints", n1.ClientAddr())
}
