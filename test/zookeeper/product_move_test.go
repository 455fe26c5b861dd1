//go:build system

package zookeeper

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// Goal: members that each import their own ZooKeeper all serve the newest tree, and its sessions go on, also after a restart.
// Method: the third ZooKeeper had died early. The sessions have negative ids.
func TestImport_EachMemberItsOwn(t *testing.T) {
	t.Parallel()
	bed, want := successors(t, 3), recordingOf("ensemble")
	n1, n2, n3 := bed.Members[0], bed.Members[1], bed.Members[2]
	for i, name := range []string{"lagging", "snappy", "gzip"} {
		importAt(bed, bed.Members[i], filepath.Join(recorded, name))
	}
	bed.Found(n1, n2, n3)
	for _, port := range portsOf(bed) {
		mustHaveTree(t, port, want.Tree)
	}
	owner := must(connect(t, n1.ZooKeeperAddr(), want.Owner))
	if owner.Hello.Session >= 0 {
		t.Fatalf("the session %#x is not negative", owner.Hello.Session)
	}
	forged := want.Owner
	forged.Password = make([]byte, zkwire.PasswordBytes)
	mustBeExpired(bed, n2, "a client with another password", forged)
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
	bed.StopAll()
	bed.StartAll()
	resumeAt(bed, n3, owner).expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	if slices.Contains(livelyAt(bed, n1).children("/"), "master") {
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
			t.Parallel()
			bed := successors(t, 3)
			n1, n2, n3 := bed.Members[0], bed.Members[1], bed.Members[2]
			vecheSays(bed, "may be LOST: ZooKeeper had 3 voters, and the new cluster has 1", "restore", lagging, "--name=trial", "--data-dir", t.TempDir())
			for i, dir := range []string{lagging, second, memberCopy(t, "gzip", 203)} { // in the last, a reconfig has left two voters
				if out := importAt(bed, bed.Members[i], dir); strings.Contains(out, "may be LOST") != (dir != lagging) || !strings.Contains(out, "a different member") ||
					strings.Contains(out, "only once all voters run") != (dir == nameless) {
					t.Errorf("the import says:\n%s", out)
				}
			}
			n1.Serve(listOf(bed))
			n2.Serve(listOf(bed))
			bed.Until("a member says why it waits", func() bool {
				return regexp.MustCompile(`2 different members of ZooKeeper.*` + reason + `.*--zookeeper-other`).MatchString(n1.Logs())
			})
			if answer := fourLetters(bed, "tcp", n1.ZooKeeperAddr(), "ruok"); !strings.Contains(answer, "connection refused") {
				t.Errorf("a member that waits answers %q", answer)
			}
			bed.StopAll()
			bed.Found(n1, n2, n3)
			mustHaveTree(t, n1.ZooKeeperAddr(), recordingOf("ensemble").Tree)
		})
	}
}

// Goal: a log that was cut short is imported with a warning, and so is a comparison with it.
func TestImport_WarnsOfAnInterruptedCopy(t *testing.T) {
	t.Parallel()
	bed, cut := processes(t, 0, testbed.Options{}), memberCopy(t, "gzip", 203)
	testenv.Check(t, os.Truncate(filepath.Join(cut, "version-2", "log.200000001"), 40))
	for _, args := range [][]string{{cut}, {memberCopy(t, "snappy", 202), "--zookeeper-other", cut}} {
		vecheSays(bed, `(?s)cluster of one.*warning: \S+log.200000001 ends within a record.*interrupted copy`, append([]string{"restore", "--name=n1", "--data-dir", t.TempDir()}, args...)...)
	}
}

// Goal: members that were given the trees of two ZooKeepers refuse to serve, and say why.
func TestImport_RefusesToMixEnsembles(t *testing.T) {
	t.Parallel()
	bed := successors(t, 2)
	n1, n2 := bed.Members[0], bed.Members[1]
	importAt(bed, n1, filepath.Join(recorded, "gzip"))
	importAt(bed, n2, filepath.Join(recorded, "alone"), "--zookeeper-log-dir", filepath.Join(recorded, "alone-logs"))
	n1.Serve(listOf(bed))
	n2.Serve(listOf(bed))
	bed.Until("a member refuses", func() bool { return regexp.MustCompile(`refuse to serve.* n2 has zxid 0x`).MatchString(n1.Logs()) })
}

// Goal: what cannot be imported is refused with its cause, and leaves nothing. No command changes ZooKeeper's directory.
func TestImport_Refusals(t *testing.T) {
	t.Parallel()
	bed, zk := processes(t, 0, testbed.Options{}), t.TempDir()
	n1 := bed.Add("n1")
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
		vecheSays(bed, says, append([]string{"restore", "--name=n1", "--data-dir", n1.Dir()}, args...)...)
		if _, err := os.Stat(n1.Dir()); err == nil {
			t.Fatalf("%q has left a data directory", args)
		}
	}
	vecheSays(bed, `is one of ZooKeeper; nothing was changed.*\n  veche restore .*gzip.* --name n1 --data-dir .*gzip.veche`,
		"serve", "--name=n1", "--data-dir", at("gzip"), "--listen-client", n1.ClientAddr(), "--listen-peer", n1.PeerAddr(), "--listen-http", n1.HTTPAddr())
	vecheSays(bed, "each time with the same directory", "restore", memberCopy(t, "gzip", 203), "--zookeeper-other", memberCopy(t, "snappy", 202), "--name=n1", "--data-dir", t.TempDir(),
		"--initial-cluster=n1=127.0.0.1:1,n2=127.0.0.1:2")
	if out := importAt(bed, n1, at("gzip/version-2"), "--zookeeper-other", at("lagging"), "--zookeeper-other", at("snappy"), "--zookeeper-other", both); !strings.Contains(out, "none is ahead") {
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
	t.Parallel()
	bed, dir := successors(t, 1), t.TempDir()
	n1 := bed.Members[0]
	importAt(bed, n1, filepath.Join(recorded, "alone"), "--zookeeper-log-dir", filepath.Join(recorded, "alone-logs"))
	n1.Serve(listOf(bed))
	bed.Settle()
	want, endpoints := recordingOf("alone"), "--endpoints="+n1.ClientAddr()
	mustHaveTree(t, n1.ZooKeeperAddr(), want.Tree)
	must(connect(t, n1.ZooKeeperAddr(), want.Owner))
	if leases := must(pb.NewLeaseClient(n1.Conn()).LeaseLeases(t.Context(), &pb.LeaseLeasesRequest{})).Leases; len(leases) > 0 {
		t.Errorf("etcd's clients see the sessions: %v", leases)
	}
	vecheSays(bed, "", "put", "key", "value", endpoints)
	direct, backup, converted := filepath.Join(dir, "direct"), filepath.Join(dir, "backup"), filepath.Join(dir, "converted")
	vecheSays(bed, `(?s)a dataDir for ZooKeeper.*lacks the keys of etcd's clients.*extendedTypesEnabled`, "backup", direct, "--format=zookeeper", endpoints)
	vecheSays(bed, "exists; with --format zookeeper, name a new directory", "backup", direct, "--format=zookeeper", endpoints)
	c := livelyAt(bed, n1)
	bed.Until("the backup has a short session", func() bool {
		short, _ := ephemeralAt(bed, n1, 4*time.Second, "/short", c)
		short.KeepAlive(200 * time.Millisecond)
		vecheSays(bed, "all keys", "backup", backup, "--overwrite", endpoints)
		return slices.Contains(c.children("/"), "short")
	})
	vecheSays(bed, fmt.Sprintf("holds +%d nodes", len(want.Tree)+2), "backup", converted, "--format=zookeeper", "--from", backup)
	if left := must(os.ReadDir(dir)); len(left) != 3 {
		t.Errorf("the exports have left %v", left)
	}
	reimport := func(from string) {
		bed.StopAll()
		n1.Wipe()
		importAt(bed, n1, from, "--zookeeper-log-dir", from)
		bed.StartAll()
	}
	reimport(direct)
	mustHaveTree(t, n1.ZooKeeperAddr(), want.Tree)
	reimport(converted)
	c = livelyAt(bed, n1)
	bed.Until("the short session ends", func() bool { return !slices.Contains(c.children("/"), "short") })
	c.expect(zkwire.OK, get("/master"))
}
