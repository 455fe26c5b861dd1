package etcd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	launcher "veche/cluster"
)

// A standIn is a cluster of Veche that is called as etcd.
type standIn struct {
	*cluster
	t *testing.T
	programs
	link string
}

func startAsEtcd(t *testing.T, flags ...string) *standIn {
	s := &standIn{t: t, programs: built(t), link: filepath.Join(t.TempDir(), "etcd")}
	s.must(os.Symlink(s.veche, s.link))
	servers, err := launcher.New(launcher.Options{Nodes: members, Founders: members, Dir: t.TempDir(), Program: s.link, Etcd: true,
		Serve: append(flags, "--log-level=info", "--election-timeout=600")})
	s.must(err)
	t.Cleanup(servers.Close)
	s.cluster = &cluster{kind: "veche", etcdctl: s.programs.etcdctl, servers: servers, endpoints: servers.Endpoints()}
	s.must(servers.StartAll())
	s.awaitReady(t)
	return s
}

func (s *standIn) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// says runs etcdctl until it succeeds, and requires a text of it.
func (s *standIn) says(member int, want string, args ...string) {
	s.t.Helper()
	var a answer
	await(s.t, fmt.Sprint("etcdctl ", args), func() bool { a = s.ctl(member, "", args...); return a.code == 0 })
	if !strings.Contains(a.out, want) {
		s.t.Fatalf("etcdctl %q says %q; want %q. The log:\n%s", args, a.out, want, s.servers.Log(member))
	}
}

// fails starts a member with a program, which must end with an error that has a text.
func (s *standIn) fails(member int, program, want string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), readyMax)
	defer cancel()
	before := len(s.servers.Log(member))
	s.servers.Opts.Program = program
	s.run(s.t, member)
	s.servers.Opts.Program = s.link
	code, err := s.servers.Ended(ctx, member)
	if log := s.servers.Log(member)[before:]; err != nil || code == 0 || !strings.Contains(log, want) {
		s.t.Fatalf("%s ends with %d, %v; want an error with %q in:\n%s", program, code, err, want, log)
	}
}

// has reports whether a member's data directory has a file.
func (s *standIn) has(member int, name string) bool {
	_, err := os.Stat(filepath.Join(s.servers.Nodes[member].Dir, name))
	return err == nil
}

// exchangeMemberFolder replaces a server's folder "member" with the one that etcdutl restores from a snapshot.
func (s *standIn) exchangeMemberFolder(file string, member int, more ...string) {
	elsewhere := s.t.TempDir()
	s.etcdutlRestore(file, member, elsewhere, more...)
	s.removeMemberFolder(member)
	s.must(os.Rename(elsewhere+"/member", s.servers.Nodes[member].Dir+"/member"))
}

func (s *standIn) removeMemberFolder(member int) {
	s.must(exec.Command("rm", "-rf", s.servers.Nodes[member].Dir+"/member/").Run())
}

// list returns all members as --initial-cluster has them.
func (s *standIn) list() string {
	var list []string
	for _, n := range s.servers.Nodes {
		list = append(list, n.Name+"=http://"+n.Peer)
	}
	return strings.Join(list, ",")
}

// etcdutlRestore restores a snapshot for a member into dir.
func (s *standIn) etcdutlRestore(file string, member int, dir string, more ...string) {
	s.t.Helper()
	n := s.servers.Nodes[member]
	args := []string{"snapshot", "restore", file, "--data-dir", dir, "--name", n.Name, "--initial-cluster", s.list(), "--initial-advertise-peer-urls", "http://" + n.Peer}
	if out, err := exec.Command(s.etcdutl, append(args, more...)...).CombinedOutput(); err != nil {
		s.t.Fatalf("etcdutl: %v\n%s", err, out)
	}
}

// Goal: the real etcd fails on Veche's directories. A member is replaced after rm -rf member, and that alone
// loses nothing. Method: remove the folder and restart, first without the rest of the runbook, then with
// half of it, then with all of it and another name.
func TestRunbook_ReplacesAMember(t *testing.T) {
	t.Parallel()
	s := startAsEtcd(t)
	s.says(0, "OK", "put", "a", "kept")
	n, id := s.servers.Nodes[2], s.id(t, "n3")
	s.kill(2)
	s.fails(2, s.etcd, "not a directory")

	s.removeMemberFolder(2)
	n.Args = []string{"--initial-cluster-state=existing"}
	s.run(t, 2)
	s.says(2, "kept", "get", "a")
	if s.id(t, "n3") != id || s.has(2, "set-aside") || !strings.Contains(s.servers.Log(2), "the folder member was removed") {
		t.Fatalf("n3 has not started with its data:\n%s", s.servers.Log(2))
	}
	s.kill(2)
	s.fails(2, s.etcd, "not a directory")

	s.says(0, "removed", "member", "remove", id)
	s.fails(2, s.link, "was removed from the cluster") // so that a supervisor starts it again
	s.says(0, "added", "member", "add", "n4", "--peer-urls=http://"+n.Peer)
	n.Args = append(n.Args, "--name=n4", "--initial-cluster="+strings.Replace(s.list(), "n3=", "n4=", 1))
	s.run(t, 2)
	s.says(2, "kept", "get", "a")
	if s.id(t, "n4") == id || s.has(2, "set-aside") || s.has(2, "member-removed") || !s.has(2, "keep-history") || !s.has(2, "member/snap") {
		t.Errorf("n4 is not a new member with a clean directory:\n%s", s.servers.Log(2))
	}
}

// Goal: the runbook deletes no files while the cluster has lost a value, since they may have its last copy. Method:
// damage a value on the two other members.
func TestRunbook_KeepsTheLastCopy(t *testing.T) {
	t.Parallel()
	s, value := startAsEtcd(t, "--values-in-memory=1", "--snapshot-bytes=64KiB"), strings.Repeat("precious", 1000)
	n, id := s.servers.Nodes[2], s.id(t, "n3")
	s.says(0, "OK", "put", "a", value)
	files := func(i int, pattern string) []string {
		names, _ := filepath.Glob(filepath.Join(s.servers.Nodes[i].Dir, pattern))
		return names
	}
	for i := range members {
		await(t, "a snapshot leaves the value out", func() bool {
			s.says(0, "0", "del", strings.Repeat("pad", 20_000))
			names := files(i, "*.snap")
			return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
				info, err := os.Stat(name)
				return err != nil || info.Size() > int64(len(value))
			})
		})
	}
	for i := range members {
		s.kill(i)
	}
	for _, name := range append(files(0, "values/*.blob"), files(1, "values/*.blob")...) {
		b, err := os.ReadFile(name)
		s.must(err)
		s.must(os.WriteFile(name, []byte(strings.Replace(string(b), "precious", "Precious", 1)), 0o600))
	}
	s.run(t, 0)
	s.run(t, 1)
	await(t, "n3 is removed", func() bool {
		return exec.Command(s.veche, "member", "remove", id, "--force", "--endpoints", s.endpoints[0]).Run() == nil
	})
	await(t, "the value is lost", func() bool { return strings.Contains(s.ctl(0, "", "get", "a").err, "is lost") })
	s.removeMemberFolder(2)
	s.says(0, "added", "member", "add", "n3", "--peer-urls=http://"+n.Peer)
	n.Args = []string{"--initial-cluster-state=existing"}
	s.run(t, 2)
	s.says(2, "OK", "put", "b", "other")
	if !s.has(2, "set-aside/values") {
		t.Errorf("the old values are gone:\n%s", s.servers.Log(2))
	}
}

// Goal: servers start on what etcdutl has restored, and refuse it once etcd has used it. Method: n1 is restored
// into an empty directory, n2 by exchanging its folder member, and n3 is left out. The revision is raised by
// etcdutl. Then n3 is replaced, and keeps its files of the old cluster. At last n1 has only etcd's files left.
func TestRunbook_RestoresWithEtcdutl(t *testing.T) {
	t.Parallel()
	s, file, bump := startAsEtcd(t), filepath.Join(t.TempDir(), "nightly.db"), []string{"--bump-revision=1000", "--mark-compacted"}
	nodes := s.servers.Nodes
	s.says(0, "OK", "put", "a", "saved")
	s.says(0, "", "snapshot", "save", file)
	s.says(0, "OK", "put", "a", "later")
	for i := range members {
		s.kill(i)
	}
	s.must(os.RemoveAll(nodes[0].Dir))
	s.etcdutlRestore(file, 1, nodes[0].Dir)
	s.fails(0, s.link, "for n2, and this is n1")
	s.must(os.RemoveAll(nodes[0].Dir))
	s.etcdutlRestore(file, 0, nodes[0].Dir, bump...)
	s.exchangeMemberFolder(file, 1, bump...)
	s.run(t, 0)
	s.run(t, 1)
	s.says(1, "saved", "get", "a")
	s.says(0, `"revision":1003`, "put", "b", "new", "-w", "json")
	if !s.has(1, "set-aside/identity") || !s.has(0, "keep-history") {
		t.Errorf("n2's old files are not kept, or n1 discards history")
	}

	s.says(0, "removed", "member", "remove", s.id(t, nodes[2].Peer))
	s.says(0, "added", "member", "add", "n3", "--peer-urls=http://"+nodes[2].Peer)
	s.removeMemberFolder(2)
	nodes[2].Args = []string{"--initial-cluster-state=existing"}
	s.run(t, 2)
	s.says(2, "new", "get", "b")
	if !s.has(2, "set-aside/identity") {
		t.Errorf("n3's files of the old cluster, with a later write, are not kept")
	}

	await(t, "n1 notes that it has served", func() bool { return s.has(0, "before-veche/outdated") })
	s.kill(0)
	elsewhere := t.TempDir()
	s.must(os.Rename(nodes[0].Dir+"/before-veche", elsewhere+"/before-veche"))
	s.must(os.RemoveAll(nodes[0].Dir))
	s.must(os.Rename(elsewhere, nodes[0].Dir))
	s.fails(0, s.link, "are outdated, since Veche has served")
}

// Goal: a directory that etcd has served from is not taken for a restore, since its database may lack writes.
// One with etcdutl's default name starts under the server's own. Method: a cluster of one.
func TestRunbook_TellsRestoredFromUsed(t *testing.T) {
	t.Parallel()
	s, file := startAsEtcd(t), filepath.Join(t.TempDir(), "nightly.db")
	s.says(0, "OK", "put", "a", "saved")
	s.says(0, "", "snapshot", "save", file)
	s.must(s.servers.StopAll())
	n := s.servers.Nodes[0]
	n.Args = []string{"--initial-cluster=n1=http://" + n.Peer}
	for _, program := range []string{s.link, s.etcd} {
		s.must(os.RemoveAll(n.Dir))
		s.must(exec.Command(s.etcdutl, "snapshot", "restore", file, "--data-dir", n.Dir).Run())
		s.servers.Opts.Program = program
		s.run(t, 0)
		s.says(0, "saved", "get", "a")
		s.kill(0)
	}
	s.fails(0, s.link, "is one of etcd; nothing was changed")
}

// Goal: a restore that fails and is given up leaves no server that starts empty, and the printed command brings
// its data back. Method: etcdutl's database is cut short, and its folder is then removed.
func TestRunbook_FailedRestoreLosesNothing(t *testing.T) {
	t.Parallel()
	s, file := startAsEtcd(t), filepath.Join(t.TempDir(), "nightly.db")
	s.says(0, "", "snapshot", "save", file)
	s.says(0, "OK", "put", "a", "later")
	s.kill(0)
	s.exchangeMemberFolder(file, 0)
	s.must(os.Truncate(s.servers.Nodes[0].Dir+"/member/snap/db", 100))
	s.fails(0, s.link, "cannot be used")
	s.removeMemberFolder(0)
	s.fails(0, s.link, "a restore or a replacement that did not finish")
	_, command, _ := strings.Cut(s.servers.Log(0), "To start with those files again:\n")
	command, _, _ = strings.Cut(command, "\n")
	s.must(exec.Command("sh", "-c", command).Run())
	s.run(t, 0)
	s.says(0, "later", "get", "a")
	if !s.has(0, "keep-history") {
		t.Error("n1 discards history now")
	}
}

// Goal: etcdutl removes what tells the newer of two files, so members with different ones do not serve until one
// is chosen. A latecomer's newer file is kept. Method: n1 has the older file, n2 first the newer, n3 comes late.
func TestRunbook_EtcdutlWithDifferentFiles(t *testing.T) {
	t.Parallel()
	s, older, newer := startAsEtcd(t), filepath.Join(t.TempDir(), "older.db"), filepath.Join(t.TempDir(), "newer.db")
	for _, file := range []string{older, newer} {
		s.says(0, "OK", "put", "a", filepath.Base(file))
		s.says(0, "", "snapshot", "save", file)
	}
	for i, file := range []string{older, newer, newer} {
		s.kill(i)
		s.exchangeMemberFolder(file, i)
	}
	s.run(t, 0)
	s.run(t, 1)
	await(t, "the refusal", func() bool { return strings.Contains(s.servers.Log(1), "refuse to serve") })
	s.kill(1)
	s.exchangeMemberFolder(older, 1)
	s.run(t, 1)
	s.says(1, "older.db", "get", "a")
	s.run(t, 2)
	s.says(2, "older.db", "get", "a")
	if !strings.Contains(s.servers.Log(2), "may have writes that the cluster lacks") {
		t.Errorf("n3 does not report its newer file:\n%s", s.servers.Log(2))
	}
}
