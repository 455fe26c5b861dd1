package etcd

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// startAsEtcd returns a cluster of Veche that is called as etcd.
func startAsEtcd(t *testing.T, flags ...string) *cluster {
	return newCluster(t, "veche", linkAsEtcd(t), append(flags, "--log-level=info", "--election-timeout=600")).foundAsEtcd()
}

// refuses starts a member, which must end with an error that has a text.
func (c *cluster) refuses(m *testbed.Member, want string) {
	c.Helper()
	if m.Start(); m.Exit() == nil {
		c.Fatalf("%s has ended without an error", m)
	}
	m.MustLog(want)
}

// etcdRefuses checks that the real etcd fails on a member's directory.
func (c *cluster) etcdRefuses(m *testbed.Member) {
	c.Helper()
	defer func(link string) { m.Program = link }(m.Program)
	m.Program = c.etcd
	c.refuses(m, "not a directory")
}

// has reports whether a member's data directory has a file.
func (c *cluster) has(n *testbed.Member, name string) bool {
	_, err := os.Stat(filepath.Join(n.Dir(), name))
	return err == nil
}

// exchangeMemberFolder replaces a server's folder "member" with the one that etcdutl restores from a snapshot.
func (c *cluster) exchangeMemberFolder(file string, n *testbed.Member, more ...string) {
	elsewhere := c.TempDir()
	c.etcdutlRestore(file, n, elsewhere, more...)
	c.removeMemberFolder(n)
	testenv.Check(c, os.Rename(elsewhere+"/member", n.Dir()+"/member"))
}

func (c *cluster) removeMemberFolder(n *testbed.Member) {
	testenv.Check(c, exec.Command("rm", "-rf", n.Dir()+"/member/").Run())
}

// etcdutlRestore restores a snapshot for a n *testbed.Membero dir.
func (c *cluster) etcdutlRestore(file string, n *testbed.Member, dir string, more ...string) {
	c.Helper()
	args := []string{"snapshot", "restore", file, "--data-dir", dir, "--name", n.Name, "--initial-cluster", testbed.URLList(c.Members...), "--initial-advertise-peer-urls", "http://" + n.PeerAddr()}
	if out, err := exec.Command(c.etcdutl, append(args, more...)...).CombinedOutput(); err != nil {
		c.Fatalf("etcdutl: %v\n%s", err, out)
	}
}

// Goal: the real etcd fails on Veche's directories. A member is replaced after rm -rf member, and that alone
// loses nothing. Method: remove the folder and restart, first without the rest of the runbook, then with
// half of it, then with all of it and another name.
func TestRunbook_ReplacesAMember(t *testing.T) {
	t.Parallel()
	s := startAsEtcd(t)
	s.says(s.n1, "OK", "put", "a", "kept")
	n, id := s.n3, s.id(t, "n3")
	s.n3.Kill()
	s.etcdRefuses(s.n3)

	s.removeMemberFolder(s.n3)
	n.Flags = []string{"--initial-cluster-state=existing"}
	s.n3.Start()
	s.says(s.n3, "kept", "get", "a")
	s.n3.MustLog("the folder member was removed")
	if s.id(t, "n3") != id || s.has(s.n3, "set-aside") {
		t.Fatal("n3 has not started with its data")
	}
	s.n3.Kill()
	s.etcdRefuses(s.n3)

	s.says(s.n1, "removed", "member", "remove", id)
	s.refuses(s.n3, "was removed from the cluster") // so that a supervisor starts it again
	s.says(s.n1, "added", "member", "add", "n4", "--peer-urls=http://"+n.PeerAddr())
	n.Flags = append(n.Flags, "--name=n4", "--initial-cluster="+strings.Replace(testbed.URLList(s.Members...), "n3=", "n4=", 1))
	s.n3.Start()
	s.says(s.n3, "kept", "get", "a")
	if s.id(t, "n4") == id || s.has(s.n3, "set-aside") || s.has(s.n3, "member-removed") || !s.has(s.n3, "keep-history") || !s.has(s.n3, "member/snap") {
		t.Error("n4 is not a new member with a clean directory")
	}
}

// Goal: the runbook deletes no files while the cluster has lost a value, since they may have its last copy. Method:
// damage a value on the two other members.
func TestRunbook_KeepsTheLastCopy(t *testing.T) {
	t.Parallel()
	s, value := startAsEtcd(t, "--values-in-memory=1", "--snapshot-bytes=64KiB"), strings.Repeat("precious", 1000)
	n, id := s.n3, s.id(t, "n3")
	s.says(s.n1, "OK", "put", "a", value)
	files := func(m *testbed.Member, pattern string) []string {
		names, _ := filepath.Glob(filepath.Join(m.Dir(), pattern))
		return names
	}
	for _, m := range s.Members {
		s.Until("a snapshot leaves the value out", func() bool {
			s.says(s.n1, "0", "del", strings.Repeat("pad", 20_000))
			names := files(m, "*.snap")
			return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
				info, err := os.Stat(name)
				return err != nil || info.Size() > int64(len(value))
			})
		})
	}
	for _, n := range s.Members {
		n.Kill()
	}
	for _, name := range append(files(s.n1, "values/*.blob"), files(s.n2, "values/*.blob")...) {
		b, err := os.ReadFile(name)
		testenv.Check(t, err)
		testenv.Check(t, os.WriteFile(name, []byte(strings.Replace(string(b), "precious", "Precious", 1)), 0o600))
	}
	s.n1.Start()
	s.n2.Start()
	s.Until("n3 is removed", func() bool {
		return exec.Command(s.veche, "member", "remove", id, "--force", "--endpoints", s.endpoints[0]).Run() == nil
	})
	s.Until("the value is lost", func() bool { return strings.Contains(s.ctl(s.n1, "", "get", "a").err, "is lost") })
	s.removeMemberFolder(s.n3)
	s.says(s.n1, "added", "member", "add", "n3", "--peer-urls=http://"+n.PeerAddr())
	n.Flags = []string{"--initial-cluster-state=existing"}
	s.n3.Start()
	s.says(s.n3, "OK", "put", "b", "other")
	if !s.has(s.n3, "set-aside/values") {
		t.Error("the old values are gone")
	}
}

// Goal: servers start on what etcdutl has restored, and refuse it once etcd has used it. Method: n1 is restored
// into an empty directory, n2 by exchanging its folder member, and n3 is left out. The revision is raised by
// etcdutl. Then n3 is replaced, and keeps its files of the old cluster. At last n1 has only etcd's files left.
func TestRunbook_RestoresWithEtcdutl(t *testing.T) {
	t.Parallel()
	s, file, bump := startAsEtcd(t), filepath.Join(t.TempDir(), "nightly.db"), []string{"--bump-revision=1000", "--mark-compacted"}
	s.says(s.n1, "OK", "put", "a", "saved")
	s.says(s.n1, "", "snapshot", "save", file)
	s.says(s.n1, "OK", "put", "a", "later")
	for _, n := range s.Members {
		n.Kill()
	}
	s.n1.Wipe()
	s.etcdutlRestore(file, s.n2, s.n1.Dir())
	s.refuses(s.n1, "for n2, and this is n1")
	s.n1.Wipe()
	s.etcdutlRestore(file, s.n1, s.n1.Dir(), bump...)
	s.exchangeMemberFolder(file, s.n2, bump...)
	s.n1.Start()
	s.n2.Start()
	s.says(s.n2, "saved", "get", "a")
	s.says(s.n1, `"revision":1003`, "put", "b", "new", "-w", "json")
	if !s.has(s.n2, "set-aside/identity") || !s.has(s.n1, "keep-history") {
		t.Error("n2's old files are not kept, or n1 discards history")
	}

	s.says(s.n1, "removed", "member", "remove", s.id(t, s.n3.PeerAddr()))
	s.says(s.n1, "added", "member", "add", "n3", "--peer-urls=http://"+s.n3.PeerAddr())
	s.removeMemberFolder(s.n3)
	s.n3.Flags = []string{"--initial-cluster-state=existing"}
	s.n3.Start()
	s.says(s.n3, "new", "get", "b")
	if !s.has(s.n3, "set-aside/identity") {
		t.Error("n3's files of the old cluster, with a later write, are not kept")
	}

	s.Until("n1 notes that it has served", func() bool { return s.has(s.n1, "before-veche/outdated") })
	s.n1.Kill()
	elsewhere := t.TempDir()
	testenv.Check(t, os.Rename(s.n1.Dir()+"/before-veche", elsewhere+"/before-veche"))
	s.n1.Wipe()
	testenv.Check(t, os.Rename(elsewhere, s.n1.Dir()))
	s.refuses(s.n1, "are outdated, since Veche has served")
}

// Goal: a directory that etcd has served from is not taken for a restore, since its database may lack writes.
// One with etcdutl's default name starts under the server's own. Method: a cluster of one.
func TestRunbook_TellsRestoredFromUsed(t *testing.T) {
	t.Parallel()
	s, file := startAsEtcd(t), filepath.Join(t.TempDir(), "nightly.db")
	s.says(s.n1, "OK", "put", "a", "saved")
	s.says(s.n1, "", "snapshot", "save", file)
	s.StopAll()
	n, link := s.n1, s.n1.Program
	n.Flags = []string{"--initial-cluster=n1=http://" + n.PeerAddr()}
	for _, program := range []string{link, s.etcd} {
		n.Wipe()
		testenv.Check(t, exec.Command(s.etcdutl, "snapshot", "restore", file, "--data-dir", n.Dir()).Run())
		n.Program = program
		s.n1.Start()
		s.says(s.n1, "saved", "get", "a")
		s.n1.Kill()
	}
	n.Program = link
	s.refuses(s.n1, "is one of etcd; nothing was changed")
}

// Goal: a restore that fails and is given up leaves no server that starts empty, and the printed command brings
// its data back. Method: etcdutl's database is cut short, and its folder is then removed.
func TestRunbook_FailedRestoreLosesNothing(t *testing.T) {
	t.Parallel()
	s, file := startAsEtcd(t), filepath.Join(t.TempDir(), "nightly.db")
	s.says(s.n1, "", "snapshot", "save", file)
	s.says(s.n1, "OK", "put", "a", "later")
	s.n1.Kill()
	s.exchangeMemberFolder(file, s.n1)
	testenv.Check(t, os.Truncate(s.n1.Dir()+"/member/snap/db", 100))
	s.refuses(s.n1, "cannot be used")
	s.removeMemberFolder(s.n1)
	s.refuses(s.n1, "a restore or a replacement that did not finish")
	_, command, _ := strings.Cut(s.n1.Log(), "To start with those files again:\n")
	command, _, _ = strings.Cut(command, "\n")
	testenv.Check(t, exec.Command("sh", "-c", command).Run())
	s.n1.Start()
	s.says(s.n1, "later", "get", "a")
	if !s.has(s.n1, "keep-history") {
		t.Error("n1 discards history now")
	}
}

// Goal: etcdutl removes what tells the newer of two files, so members with different ones do not serve until one
// is chosen. A latecomer's newer file is kept. Method: n1 has the older file, n2 first the newer, n3 comes late.
func TestRunbook_EtcdutlWithDifferentFiles(t *testing.T) {
	t.Parallel()
	s, older, newer := startAsEtcd(t), filepath.Join(t.TempDir(), "older.db"), filepath.Join(t.TempDir(), "newer.db")
	for _, file := range []string{older, newer} {
		s.says(s.n1, "OK", "put", "a", filepath.Base(file))
		s.says(s.n1, "", "snapshot", "save", file)
	}
	for i, file := range []string{older, newer, newer} {
		s.Members[i].Kill()
		s.exchangeMemberFolder(file, s.Members[i])
	}
	s.n1.Start()
	s.n2.Start()
	s.n2.MustLog("refuse to serve")
	s.n2.Kill()
	s.exchangeMemberFolder(older, s.n2)
	s.n2.Start()
	s.says(s.n2, "older.db", "get", "a")
	s.n3.Start()
	s.says(s.n3, "older.db", "get", "a")
	s.n3.MustLog("may have writes that the cluster lacks")
}
