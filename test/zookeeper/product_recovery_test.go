package zookeeper

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/dev/testenv"
	"veche/internal/dev/zktest"
	"veche/internal/state/zkwire"
)

// plantSample creates nodes of all lasting kinds below /app, and returns their text.
func (c client) plantSample() string {
	c.t.Helper()
	null := create("/app/null", "", 0)
	null.Data = nil
	c.expect(zkwire.OK, digestLogin(ownerCredentials))
	c.expectAll(create("/app", "a", 0), set("/app", "b"), null, protectedNode("/app/secret"), create("/app/box", "", zkwire.Container),
		create("/app/box/n", "", zkwire.Sequential), create("/app/box/n", strings.Repeat("large", 1000), zkwire.Sequential), remove("/app/box/n0000000000"))
	return c.subtreeText("/app")
}

// mustHaveSample opens a session at a member, whose tree must have the text of plantSample.
func (s *stage) mustHaveSample(member int, want string) client {
	s.Helper()
	c := s.livelyAt(member)
	c.expect(zkwire.NoAuth, get("/app/secret"))
	c.expect(zkwire.OK, digestLogin(ownerCredentials))
	if got := c.subtreeText("/app"); got != want {
		s.Fatalf("the tree is\n%s\nand was\n%s", got, want)
	}
	return c
}

// etcdConn connects to a member's port for etcd's clients.
func (s *stage) etcdConn(member int) *grpc.ClientConn {
	conn := must(cli.Dial(s.keyedContext(), s.Nodes[member].Client))
	s.Cleanup(func() { _ = conn.Close() })
	return conn
}

// mustBeginAnew starts the data that a restore or a recovery has made. The tree must be whole, its zxids beyond those that
// an old client has seen, and the old sessions expired. It returns a new client, which has written.
func (s *stage) mustBeginAnew(sample string, old ...client) client {
	s.Helper()
	c := s.mustHaveSample(0, sample)
	c.expect(zkwire.OK, set("/", ""))
	for _, o := range old {
		if c.Hello.Zxid <= o.Hello.Zxid {
			s.Fatalf("the zxid has gone from %d to %d", o.Hello.Zxid, c.Hello.Zxid)
		}
		s.mustBeExpired(0, "an old client", o.Hello)
		o.Hello.Zxid = 0
		s.mustBeExpired(0, "an old client that has seen nothing", o.Hello)
	}
	return c
}

// Goal: a restore has the whole tree, tells every old client that its session has expired, and keeps its ephemeral nodes for their
// timeout. Zxids never go back. Method: restore one backup for three members, and then again for one.
func TestRestore_KeepsTheTreeAndEndsTheSessions(t *testing.T) {
	const timeout = 3 * time.Second
	s := productStage(t, cluster.Options{Nodes: 3, Founders: 3})
	c, file := s.livelyAt(0), filepath.Join(t.TempDir(), "backup")
	sample := c.plantSample()
	var short client
	s.awaitThat("the backup has a short session", func() bool {
		short, _ = s.ephemeralAt(1, timeout, "/master", c)
		short.KeepAlive(timeout / 10)
		s.vecheSays("it also has ZooKeeper's nodes", "backup", file, "--overwrite", "--endpoints", s.Nodes[1].Client)
		return slices.Contains(c.children("/"), "master")
	})
	s.vecheSays(`ZooKeeper 10 nodes and \d+ sessions at zxid`, "backup", file, "--check")
	s.vecheSays(`"zookeeper": {\s+"nodes": 10,`, "backup", file, "--check", "-o", "json")
	later := s.open(2, patient)
	later.expectAll(numbered(100, func(name string) zkwire.Request { return set("/app", name) })...)
	restore := func(member int, flags ...string) {
		n := s.Nodes[member]
		testenv.Check(t, os.RemoveAll(n.Dir))
		s.vecheSays("a restore expires the sessions", append([]string{"restore", file, "--name", n.Name, "--data-dir", n.Dir}, flags...)...)
	}
	testenv.Check(t, s.StopAll())
	for i := range s.Nodes {
		restore(i, "--keep-members")
	}
	began := time.Now()
	s.startAll()
	first := s.mustBeginAnew(sample, c, short, later)
	s.awaitThat("the ephemeral node goes", func() bool { return !slices.Contains(first.children("/"), "master") })
	if lasted := time.Since(began); lasted < timeout*2/3 { // for which its client may go on trusting it
		t.Errorf("it has gone after %v", lasted)
	}
	s.mustHaveSample(2, sample)

	testenv.Check(t, s.StopAll())
	restore(0)
	testenv.Check(t, s.Start(0))
	s.mustBeginAnew(sample, c, first)
}

// Goal: veche recover and --force-new-cluster keep the tree, say so, and end the sessions. Method: the survivor has the tree in
// its log, or in a snapshot, and lacks the last writes.
func TestRecover_KeepsTheTreeAndEndsTheSessions(t *testing.T) {
	const says = `ZooKeeper's tree +its nodes are kept; all sessions expire`
	t.Parallel()
	for _, how := range []string{"recover", "force"} {
		t.Run(how, func(t *testing.T) {
			opts := cluster.Options{Nodes: 3}
			if how == "force" {
				opts.Serve = []string{"--snapshot-bytes=64KiB"}
			}
			s := productStage(t, opts)
			c := s.open(0, patient)
			sample := c.plantSample()
			c.expect(zkwire.OK, create("/master", "", zkwire.Ephemeral))
			s.awaitThat("there is a snapshot", func() bool {
				c.expect(zkwire.OK, set("/", strings.Repeat("x", 100_000)))
				return how == "recover" || s.statusOf(0).Snapshot > 0
			})
			testenv.Check(t, s.Stop(0))
			c = s.resumeAt(1, c)
			c.expectAll(numbered(100, func(name string) zkwire.Request { return set("/app", name) })...)
			s.Kill(1)
			s.Kill(2)
			if how == "recover" {
				s.vecheSays(says, "recover", "--yes", "--data-dir", s.Nodes[0].Dir)
			} else {
				s.Nodes[0].Args = append(s.Nodes[0].Args, "--force-new-cluster")
			}
			testenv.Check(t, s.Start(0))
			s.mustBeginAnew(sample, c).expect(zkwire.OK, get("/master"))
			if how == "force" && !strings.Contains(s.Log(0), "its nodes are kept; all sessions expire") {
				t.Error("the log does not mention the tree")
			}
		})
	}
}

// Goal: a backup in etcd's format has neither nodes nor the leases of sessions, and whoever makes one is told so.
func TestExport_SaysThatItLeavesTheTreeOut(t *testing.T) {
	const warns = "warning: .* lacks ZooKeeper's nodes and sessions"
	s, dir := productStage(t, cluster.Options{}), t.TempDir()
	own, direct, converted, endpoints := filepath.Join(dir, "own"), filepath.Join(dir, "direct"), filepath.Join(dir, "converted"), "--endpoints="+s.Nodes[0].Client
	s.vecheSays("", "put", "key", "value", endpoints)
	if out := s.vecheSays("all keys", "backup", direct, "--format=etcd", endpoints); strings.Contains(out, "ZooKeeper") {
		t.Errorf("without a tree it says: %s", out)
	}
	s.livelyAt(0).plantSample()
	s.vecheSays("all keys", "backup", own, endpoints)
	s.vecheSays(warns, "backup", direct, "--format=etcd", "--overwrite", endpoints)
	s.vecheSays(warns, "backup", converted, "--format=etcd", "--from", own)
	for _, file := range []string{direct, converted} {
		if s.vecheSays(`(?s)1 keys.*leases +0\n`, "backup", file, "--check"); bytes.Contains(must(os.ReadFile(file)), []byte("protected data")) {
			t.Errorf("%s has a node", file)
		}
	}
}

// Goal: a server that sends etcd's format to etcdctl, which it cannot warn, says in its log and its status that the tree is left out.
func TestExport_WarnsWhenCalledAsEtcd(t *testing.T) {
	etcd := filepath.Join(t.TempDir(), "etcd")
	testenv.Check(t, os.Symlink(testenv.Veche(t), etcd))
	s := plannedProductStage(t, cluster.Options{Founders: 1, Etcd: true, Program: etcd, Serve: []string{"--log-level=warn"}})
	testenv.Check(t, s.StartAll())
	s.livelyAt(0)
	ctx := metadata.AppendToOutgoingContext(t.Context(), rpctypes.MetadataClientAPIVersionKey, "3.6")
	must(must(pb.NewMaintenanceClient(s.etcdConn(0)).Snapshot(ctx, &pb.SnapshotRequest{})).Recv())
	s.awaitThat("the log warns", func() bool { return strings.Contains(s.Log(0), "leaves out ZooKeeper's nodes") })
	if warnings := s.statusOf(0).Warnings; !strings.Contains(strings.Join(warnings, " "), "leaves out ZooKeeper's nodes") {
		t.Errorf("the status warns of %q", warnings)
	}
}

// Goal: beside values on disk, the tree survives checkpoints, a restart, the repair of a value, and the snapshot for a member that
// lags. A snapshot closes the member's connections, and their watches catch up.
func TestSnapshots_CarryTheTreeBesideValuesOnDisk(t *testing.T) {
	s := productStage(t, cluster.Options{Nodes: 3, Serve: []string{"--values-in-memory=1", "--snapshot-bytes=256KiB", "--max-log-bytes=8MiB", "--scrub-every=1s",
		"--zookeeper-session-timeout=5m-5m"}})
	const other, behind = 0, 2
	sample := s.livelyAt(other).plantSample()
	watcher := s.open(behind, patient)
	watcher.expect(zkwire.NoNode, watch("/missed"))
	s.Split([]int{behind})
	for i := range behind { // or the network would keep their entries for it
		s.Kill(i)
		testenv.Check(t, s.Start(i))
	}
	c, kv := s.livelyAt(other), pb.NewKVClient(s.etcdConn(other))
	c.expect(zkwire.OK, create("/missed", "", 0))
	value := func(n int) []byte { return bytes.Repeat(fmt.Appendf(nil, "value %03d ", n), 20_000) }
	puts, last := 0, s.statusOf(other).LastIndex
	s.awaitThat("the log is cut", func() bool {
		for range 5 {
			must(kv.Put(t.Context(), &pb.PutRequest{Key: fmt.Append(nil, puts), Value: value(puts)}))
			puts++
		}
		return s.statusOf(0).Cut > last && s.statusOf(1).Cut > last
	})
	s.Heal()
	watcher.awaitHangUp()
	known := &zkwire.KnownWatches{Zxid: watcher.Hello.Zxid, Absent: []string{"/missed"}}
	watcher = s.resumeAt(behind, watcher)
	if watcher.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpSetWatches, Known: known}); watcher.event() != (zktest.Event{Kind: zkwire.Created, Path: "/missed"}) {
		t.Error("the watch does not report the change that it has missed")
	}

	testenv.Check(t, s.StopAll())
	damaged := false
	for _, file := range must(filepath.Glob(filepath.Join(s.Nodes[other].Dir, "values", "*.blob"))) {
		b := must(os.ReadFile(file))
		if at := bytes.Index(b, value(0)); at >= 0 {
			b[at+100], damaged = 0, true
			testenv.Check(t, os.WriteFile(file, b, 0o600))
		}
	}
	if !damaged {
		t.Fatal("the value is not on disk")
	}
	s.startAll()
	s.awaitThat("the scrub has the value repaired", func() bool { v := s.statusOf(other).Values; return v != nil && v.Repaired > 0 })
	s.resumeAt(behind, watcher)
	for i := range s.Nodes {
		s.mustHaveSample(i, sample)
	}
	s.awaitThat("the digests agree", func() bool {
		var sums []uint32
		for i := range s.Nodes {
			sums = append(sums, must(pb.NewMaintenanceClient(s.etcdConn(i)).Hash(t.Context(), &pb.HashRequest{})).Hash)
		}
		return len(slices.Compact(sums)) == 1
	})
}

// Goal: a member that has lost its disk gets the tree and the sessions by a snapshot, and passes no probe before that.
func TestSnapshots_FillAWipedMember(t *testing.T) {
	s := productStage(t, cluster.Options{Nodes: 3, Founders: 3, Serve: []string{"--snapshot-bytes=256KiB", "--max-log-bytes=8MiB"}})
	c := s.livelyAt(2)
	sample := c.plantSample()
	c.expect(zkwire.OK, create("/mine", "", zkwire.Ephemeral))
	s.awaitThat("the log is cut", func() bool {
		c.expect(zkwire.OK, set("/", strings.Repeat("x", 500_000)))
		return s.statusOf(0).Cut > 0 && s.statusOf(1).Cut > 0
	})
	s.Kill(2)
	testenv.Check(t, os.RemoveAll(s.Nodes[2].Dir))
	s.vecheSays("(?s)n3.*other settings too.*--listen-zookeeper", "member", "replace", "n3", "--detach", "--endpoints", strings.Join(s.Endpoints()[:2], ","))
	s.Opts.Founders = 2 // so it joins
	probed := make(chan string, 1)
	go func() {
		var answer string
		testenv.Await(hang, time.Millisecond, func() bool {
			answer = fourLetters("tcp", s.ports[2], "srvr")
			return strings.Contains(answer, "Mode: ")
		})
		probed <- answer
	}()
	testenv.Check(t, s.Start(2))
	if answer := <-probed; !strings.Contains(answer, "Mode: ") || strings.Contains(answer, "Node count: 0\n") {
		t.Errorf("the member first serves with\n%s", answer)
	}
	s.resumeAt(2, c).expect(zkwire.OK, get("/mine"))
	s.mustHaveSample(2, sample)
}

// Goal: a member whose tree differs is noticed. Method: change a node's data in its log by the polynomial of CRC-32C, which no such checksum sees.
func TestDigests_NoticeADifferentTree(t *testing.T) {
	const data = "the true data"
	s := productStage(t, cluster.Options{Nodes: 3})
	s.livelyAt(2).expect(zkwire.OK, create("/node", data, 0))
	testenv.Check(t, s.Stop(2))
	forged := []byte(data)
	for i, b := range []byte{0xf1, 0x76, 0xec, 0x05, 0x01} {
		forged[i] ^= b
	}
	for _, file := range must(filepath.Glob(filepath.Join(s.Nodes[2].Dir, "*.wal"))) {
		if b := must(os.ReadFile(file)); bytes.Contains(b, []byte(data)) {
			testenv.Check(t, os.WriteFile(file, bytes.ReplaceAll(b, []byte(data), forged), 0o600))
		}
	}
	testenv.Check(t, s.Start(2))
	s.awaitThat("the difference is found", func() bool { return len(s.statusOf(0).Differences) > 0 })
	s.vecheSays("replace n3: its data differ", "status", "--endpoints", s.Nodes[0].Client)
}
