package zookeeper

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/zkapi"
	"veche/internal/state/zkwire"
)

// recorded has what TestRecord_Files has kept of real ZooKeepers.
const recorded = "../../internal/protocols/zkfile/testdata"

// A recording is what a client has seen of such a ZooKeeper.
type recording struct {
	Tree  []string     // the lines of treeText
	Owner zkwire.Hello // of the session that has /master
}

func recordingOf(name string) (r recording) {
	testenv.Must(json.Unmarshal(must(os.ReadFile(filepath.Join(recorded, name+".json"))), &r))
	return r
}

const superCredentials = "super:test"

// movedOptions are those of a cluster that takes over from one of these tests' ZooKeepers.
func movedOptions(nodes int) cluster.Options {
	return cluster.Options{Nodes: nodes, Serve: []string{"--zookeeper-super-digest", zkapi.Digest(superCredentials), "--zookeeper-session-timeout=2s-10m"}}
}

// superAt opens a session that passes every ACL.
func superAt(t testing.TB, address string) client {
	t.Helper()
	c := must(connect(t, address, zkwire.Hello{Timeout: int32(patient.Milliseconds())}))
	c.KeepAlive(20 * time.Millisecond) // ZooKeeper 3.8.0 may hold a reply until the next request
	c.expect(zkwire.OK, digestLogin(superCredentials))
	return c
}

// treeText returns a line for each node but /zookeeper/config, which each server writes by itself.
func treeText(t testing.TB, address string) []string {
	t.Helper()
	c := superAt(t, address)
	defer c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	return slices.DeleteFunc(slices.Collect(strings.Lines(c.subtreeText("/"))), func(line string) bool { return strings.HasPrefix(line, "/zookeeper/config ") })
}

func mustHaveTree(t testing.TB, address string, want []string) {
	t.Helper()
	got := treeText(t, address)
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s has\n%sin place of\n%s", address, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%s has %d nodes in place of %d", address, len(got), len(want))
	}
}

// importAt imports a directory of ZooKeeper for a member, and returns what the command says.
func (s *stage) importAt(member int, dir string, flags ...string) string {
	s.Helper()
	var peers []string
	for _, n := range s.Nodes {
		peers = append(peers, n.Name+"="+n.Front)
	}
	n := s.Nodes[member]
	return s.vecheSays("ZooKeeper's data in", append([]string{"restore", dir, "--name", n.Name, "--data-dir", n.Dir, "--initial-cluster", strings.Join(peers, ",")}, flags...)...)
}

// Goal: members that each import their own ZooKeeper all serve the newest tree, and its sessions go on, also after a restart.
// Method: the third ZooKeeper had died early. The sessions have negative ids.
func TestImport_EachMemberItsOwn(t *testing.T) {
	s, want := plannedProductStage(t, movedOptions(3)), recordingOf("ensemble")
	for i, name := range []string{"lagging", "snappy", "gzip"} {
		s.importAt(i, filepath.Join(recorded, name))
	}
	s.startAll()
	for _, port := range s.ports {
		mustHaveTree(t, port, want.Tree)
	}
	owner := must(connect(t, s.ports[0], want.Owner))
	if owner.Hello.Session >= 0 {
		t.Fatalf("the session %#x is not negative", owner.Hello.Session)
	}
	forged := want.Owner
	forged.Password = make([]byte, zkwire.PasswordBytes)
	s.mustBeExpired(1, "a client with another password", forged)
	if data := owner.expect(zkwire.OK, get("/zookeeper/config")).Buffer(); len(data) > 0 {
		t.Errorf("Curator would be sent to %q", data)
	}
	if data := owner.expect(zkwire.OK, get("/app/null")).Buffer(); data != nil {
		t.Errorf("null has become %q", data)
	}
	owner.expect(zkwire.NoAuth, get("/app/secret"))
	r := owner.expect(zkwire.OK, create("/app/box/n", "", zkwire.Sequential))
	if name := r.Text(); name != "/app/box/n0000000002" || r.Zxid <= want.Owner.Zxid {
		t.Errorf("the next node is %s, at the zxid %#x after %#x", name, r.Zxid, want.Owner.Zxid)
	}
	testenv.Check(t, s.StopAll())
	s.startAll()
	s.resumeAt(2, owner).expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	if slices.Contains(s.livelyAt(0).children("/"), "master") {
		t.Error("the ephemeral node has outlived its session")
	}
}

// memberCopy returns a copy of a recorded dataDir, with a myid.
func memberCopy(t *testing.T, name string, myID int) string {
	dir := t.TempDir()
	testenv.Check(t, os.CopyFS(dir, os.DirFS(filepath.Join(recorded, name))))
	testenv.Check(t, os.WriteFile(filepath.Join(dir, "myid"), fmt.Appendln(nil, myID), 0o600))
	return dir
}

// Goal: two members that have imported the same lagging ZooKeeper wait and say why, so that no write is lost.
// Meanwhile they turn clients away. Method: the second import has the same myid, or none.
func TestImport_CountsAMemberOnce(t *testing.T) {
	lagging, nameless := memberCopy(t, "lagging", 201), memberCopy(t, "lagging", 201)
	testenv.Check(t, os.Remove(filepath.Join(nameless, "myid")))
	for reason, second := range map[string]string{"n2 has myid 201": lagging, "n2 has no myid": nameless} {
		t.Run(reason, func(t *testing.T) {
			s := plannedProductStage(t, movedOptions(3))
			s.vecheSays("may be LOST: ZooKeeper had 3 voters, and the new cluster has 1", "restore", lagging, "--name=trial", "--data-dir", t.TempDir())
			for i, dir := range []string{lagging, second, memberCopy(t, "gzip", 203)} { // in the last, a reconfig has left two voters
				if out := s.importAt(i, dir); strings.Contains(out, "may be LOST") != (dir != lagging) || !strings.Contains(out, "a different member") ||
					strings.Contains(out, "only once all voters run") != (dir == nameless) {
					t.Errorf("the import says:\n%s", out)
				}
			}
			testenv.Check(t, s.Start(0))
			testenv.Check(t, s.Start(1))
			s.awaitThat("a member says why it waits", func() bool {
				return regexp.MustCompile(`2 different members of ZooKeeper.*` + reason + `.*--zookeeper-other`).MatchString(s.Log(0))
			})
			if answer := fourLetters("tcp", s.ports[0], "ruok"); !strings.Contains(answer, "connection refused") {
				t.Errorf("a member that waits answers %q", answer)
			}
			testenv.Check(t, s.StopAll())
			s.startAll()
			mustHaveTree(t, s.ports[0], recordingOf("ensemble").Tree)
		})
	}
}

// Goal: a log that was cut short is imported with a warning, and so is a comparison with it.
func TestImport_WarnsOfAnInterruptedCopy(t *testing.T) {
	s, cut := plannedProductStage(t, cluster.Options{}), memberCopy(t, "gzip", 203)
	testenv.Check(t, os.Truncate(filepath.Join(cut, "version-2", "log.200000001"), 40))
	for _, args := range [][]string{{cut}, {memberCopy(t, "snappy", 202), "--zookeeper-other", cut}} {
		s.vecheSays(`(?s)cluster of one.*warning: \S+log.200000001 ends within a record.*interrupted copy`, append([]string{"restore", "--name=n1", "--data-dir", t.TempDir()}, args...)...)
	}
}

// Goal: members that were given the trees of two ZooKeepers refuse to serve, and say why.
func TestImport_RefusesToMixEnsembles(t *testing.T) {
	s := plannedProductStage(t, movedOptions(2))
	s.importAt(0, filepath.Join(recorded, "gzip"))
	s.importAt(1, filepath.Join(recorded, "alone"), "--zookeeper-log-dir", filepath.Join(recorded, "alone-logs"))
	testenv.Check(t, s.StartAll())
	s.awaitThat("a member refuses", func() bool { return regexp.MustCompile(`refuse to serve.* n2 has zxid 0x`).MatchString(s.Log(0)) })
}

// Goal: what cannot be imported is refused with its cause, and leaves nothing. No command changes ZooKeeper's directory.
func TestImport_Refusals(t *testing.T) {
	s, zk := plannedProductStage(t, cluster.Options{}), t.TempDir()
	testenv.Check(t, os.CopyFS(zk, os.DirFS(recorded)))
	at, before := func(name string) string { return filepath.Join(zk, name) }, filesIn(zk)
	both := at("alone") + string(filepath.ListSeparator) + at("alone-logs")
	link := filepath.Join(t.TempDir(), "link")
	testenv.Check(t, os.Symlink(at("alone-logs/version-2"), link))
	for says, args := range map[string][]string{
		"lagging lags behind .*gzip.* it ends at zxid 0x":    {at("lagging"), "--zookeeper-other", at("gzip")},
		"version-2 is the member that is imported":           {at("gzip"), "--zookeeper-other", at("gzip/version-2")},
		"is the member that is imported, by":                 {memberCopy(t, "gzip", 203), "--zookeeper-other", memberCopy(t, "gzip", 203)},
		"no transaction log.*--zookeeper-log-dir":            {at("alone")},
		"no transaction log; name that member as":            {at("gzip"), "--zookeeper-other", at("alone")},
		"has transaction logs itself":                        {at("gzip"), "--zookeeper-log-dir", at("snappy")},
		"--zookeeper-other .*missing cannot be used":         {at("gzip"), "--zookeeper-other", at("missing")},
		"cannot read .*nope: no such file":                   {at("alone"), "--zookeeper-log-dir", at("nope")},
		"cannot read .*gone: no such file":                   {at("gzip"), "--zookeeper-other", at("alone") + string(filepath.ListSeparator) + at("gone")},
		"within ZooKeeper's directory .*gzip,":               {at("gzip"), "--data-dir", at("gzip/new/n1")},
		"within ZooKeeper's directory .*alone-logs,":         {at("alone"), "--zookeeper-log-dir", at("alone-logs"), "--data-dir", filepath.Join(link, "n1")},
		"only a part of ZooKeeper's data":                    {at("alone/version-2/snapshot.0")},
		"would end ZooKeeper's sessions":                     {at("gzip"), "--bump-revision=5"},
		"names no members":                                   {at("gzip"), "--keep-members"},
		"go with a directory of ZooKeeper":                   {at("alone.json"), "--zookeeper-log-dir", zk},
		"cannot load the data .* --server-memory=":           {at("gzip"), "--server-memory=8MiB"},
		"gzip is one of ZooKeeper; nothing was changed":      {at("gzip"), "--data-dir", at("gzip")},
		"version-2 is one of ZooKeeper; nothing was changed": {at("gzip"), "--data-dir", at("gzip/version-2")},
	} {
		s.vecheSays(says, append([]string{"restore", "--name=n1", "--data-dir", s.Nodes[0].Dir}, args...)...)
		if _, err := os.Stat(s.Nodes[0].Dir); err == nil {
			t.Fatalf("%q has left a data directory", args)
		}
	}
	n := s.Nodes[0]
	s.vecheSays(`is one of ZooKeeper; nothing was changed.*\n  veche restore .*gzip.* --name n1 --data-dir .*gzip.veche`,
		"serve", "--name=n1", "--data-dir", at("gzip"), "--listen-client", n.Client, "--listen-peer", n.Peer, "--listen-http", n.HTTP)
	s.vecheSays("each time with the same directory", "restore", memberCopy(t, "gzip", 203), "--zookeeper-other", memberCopy(t, "snappy", 202), "--name=n1", "--data-dir", t.TempDir(),
		"--initial-cluster=n1=127.0.0.1:1,n2=127.0.0.1:2")
	if out := s.importAt(0, at("gzip/version-2"), "--zookeeper-other", at("lagging"), "--zookeeper-other", at("snappy"), "--zookeeper-other", both); !strings.Contains(out, "none is ahead") {
		t.Errorf("the import says:\n%s", out)
	}
	if !slices.Equal(before, filesIn(zk)) {
		t.Error("ZooKeeper's files have changed")
	}
}

// filesIn describes everything in a directory.
func filesIn(dir string) (files []string) {
	testenv.Must(filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil {
			files = append(files, fmt.Sprint(path, info.Size(), info.Mode(), info.ModTime()))
		}
		return err
	}))
	return files
}

// Goal: an export has the whole tree, and says what it lacks. An imported session whose client stays away ends by its timeout.
// Method: import a recording, export it, and import that.
func TestExport_ComesBack(t *testing.T) {
	s, dir := plannedProductStage(t, movedOptions(1)), t.TempDir()
	s.importAt(0, filepath.Join(recorded, "alone"), "--zookeeper-log-dir", filepath.Join(recorded, "alone-logs"))
	s.startAll()
	want, endpoints := recordingOf("alone"), "--endpoints="+s.Nodes[0].Client
	mustHaveTree(t, s.ports[0], want.Tree)
	must(connect(t, s.ports[0], want.Owner))
	if leases := must(pb.NewLeaseClient(s.etcdConn(0)).LeaseLeases(t.Context(), &pb.LeaseLeasesRequest{})).Leases; len(leases) > 0 {
		t.Errorf("etcd's clients see the sessions: %v", leases)
	}
	s.vecheSays("", "put", "key", "value", endpoints)
	direct, backup, converted := filepath.Join(dir, "direct"), filepath.Join(dir, "backup"), filepath.Join(dir, "converted")
	s.vecheSays(`(?s)a dataDir for ZooKeeper.*lacks the keys of etcd's clients.*extendedTypesEnabled`, "backup", direct, "--format=zookeeper", endpoints)
	s.vecheSays("exists; with --format zookeeper, name a new directory", "backup", direct, "--format=zookeeper", endpoints)
	c := s.livelyAt(0)
	s.awaitThat("the backup has a short session", func() bool {
		short, _ := s.ephemeralAt(0, 2*time.Second, "/short", c)
		short.KeepAlive(200 * time.Millisecond)
		s.vecheSays("all keys", "backup", backup, "--overwrite", endpoints)
		return slices.Contains(c.children("/"), "short")
	})
	s.vecheSays(fmt.Sprintf("holds +%d nodes", len(want.Tree)+2), "backup", converted, "--format=zookeeper", "--from", backup)
	if left := must(os.ReadDir(dir)); len(left) != 3 {
		t.Errorf("the exports have left %v", left)
	}
	reimport := func(from string) {
		testenv.Check(t, s.StopAll())
		testenv.Check(t, os.RemoveAll(s.Nodes[0].Dir))
		s.importAt(0, from, "--zookeeper-log-dir", from)
		s.startAll()
	}
	reimport(direct)
	mustHaveTree(t, s.ports[0], want.Tree)
	reimport(converted)
	c = s.livelyAt(0)
	s.awaitThat("the short session ends", func() bool { return !slices.Contains(c.children("/"), "short") })
	c.expect(zkwire.OK, get("/master"))
}
