package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/etcdfile"
	"veche/store"
)

// etcdSnapshot returns a snapshot in etcd's format with the key a at revision 3 and a short lock, and its file.
func etcdSnapshot(t *testing.T) (file string, data []byte) {
	t.Helper()
	st := store.New()
	for range 2 {
		st.Execute(&store.Command{Put: &store.Put{Key: []byte("a")}})
	}
	st.Execute(&store.Command{LeaseGrant: &store.LeaseGrant{ID: 7}})
	st.Execute(&store.Command{Put: &store.Put{Key: []byte("lock"), Lease: 7}})
	s, err := etcdfile.New(st, etcdfile.Origin{})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := s.Write(&b); err != nil {
		t.Fatal(err)
	}
	return writeFile(t, filepath.Join(t.TempDir(), "etcd.db"), b.Bytes()), b.Bytes()
}

// usedByEtcd returns the file of etcdSnapshot as etcd would leave it.
func usedByEtcd(t *testing.T) string {
	t.Helper()
	file, data := etcdSnapshot(t)
	db, err := bolt.Open(writeFile(t, file, data[:len(data)-sha256.Size]), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte(etcdfile.MetaBucket)).Put([]byte(etcdfile.ConsistentIndexKey), make([]byte, 8))
	})
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// Goal: a file in etcd's format is raised to the date if Veche wrote it, also without the cluster's
// id, as a98f0ad does. One of etcd keeps its revision.
func TestRestore_RaisesOwnDataInEtcdsFormat(t *testing.T) {
	own, _ := etcdSnapshot(t)
	restore := func(want string, args ...string) string {
		return says(t, cli.OK, want, append([]string{"restore", "--name", "n1", "--data-dir", t.TempDir()}, args...)...)
	}
	before := time.Now().UnixMicro()
	to, _ := strconv.ParseInt(regexp.MustCompile(`rises to (\d+)`).FindStringSubmatch(restore("rises to", own, "--bump-revision=5"))[1], 10, 64)
	if to < before || to > time.Now().UnixMicro() {
		t.Errorf("the revision rises to %d, and the date was %d", to, before)
	}
	restore("is kept", own, "--bump-revision=0")
	restore("is kept", usedByEtcd(t))
	restore("rises to 9,", usedByEtcd(t), "--bump-revision=5")
}

func writeFile(t *testing.T, path string, data []byte) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// says runs a command that must end with a code and say something, and returns all that it said.
func says(t *testing.T, code int, want string, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if got := run(t.Context(), args, &out, &out); got != code || !strings.Contains(out.String(), want) {
		t.Fatalf("veche %q ended with %d, want %d and %q:\n%s", args, got, code, want, out.String())
	}
	return out.String()
}

// tree returns the mode, time and contents of everything in a directory.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			data, _ := os.ReadFile(path) // none for a directory
			all[path] = fmt.Sprint(info.Mode(), info.ModTime(), sha256.Sum256(data))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// lostTown returns a town of three whose servers are down and have no data, and its list of members.
func lostTown(t *testing.T) (*town, string) {
	w := idleTown(t, 3, 3)
	var list []string
	for _, n := range w.Nodes {
		list = append(list, n.Name+"=http://"+n.Peer)
	}
	slices.Reverse(list)
	return w, strings.Join(list, ",")
}

// Goal: the same restore on each machine, and the old command lines, form one cluster of three
// voters; none forms with a minority, or if a restore names no members. Method: real servers, which
// are first started after each mistake. The first by name comes last, and then another is killed.
func TestRestore_OnEachMachine(t *testing.T) {
	t.Parallel()
	w, list := lostTown(t)
	file := usedByEtcd(t)
	restore := func(i int, want string, more ...string) {
		t.Helper()
		says(t, cli.OK, want, append([]string{"restore", file, "--name", w.Nodes[i].Name, "--data-dir", w.Nodes[i].Dir}, more...)...)
	}
	restore(0, "cluster of one")
	w.launch(0)
	if code, last := w.ended(0); code != cli.Usage || !strings.Contains(last, "restored as a cluster of one") {
		t.Fatalf("a server that was restored alone ended with %d and %q", code, last)
	}
	if err := os.RemoveAll(w.Nodes[0].Dir); err != nil {
		t.Fatal(err)
	}

	listed := []string{"--initial-cluster", list, "--initial-cluster-token", cluster.Token, "--bump-revision", "1000", "--mark-compacted"}
	restore(1, "once 2 of the 3 voters run", listed...)
	w.launch(0)
	w.launch(1)
	w.eventually("one restored server and one with an empty directory wait", func() bool {
		return w.said(0, "n2 was restored from a backup") && w.said(1, "was not restored with this list")
	})
	w.Kill(0)
	restore(2, "verified", listed...)
	w.launch(2)
	w.eventually("two of three serve", func() bool { return w.has(1, "a") })

	restore(0, "verified", listed...)
	w.launch(0)
	w.awaitAdmitted(0, 1, 2)
	w.Kill(1)
	if !w.has(2, "a") {
		t.Fatal("the key is lost")
	}
	w.until("the lock of a dead client ends", func([]view.Member) bool {
		lock, err := w.clients.KV[2].Range(w.ctx, &pb.RangeRequest{Key: []byte("lock"), Serializable: true})
		return err == nil && lock.Count == 0
	})
	got, err := w.clients.KV[2].Range(w.ctx, &pb.RangeRequest{Key: []byte("a"), Serializable: true})
	if err != nil || got.Header.Revision != 4+1000+1 || got.Kvs[0].ModRevision != 3 || got.Kvs[0].Version != 2 {
		t.Errorf("%v, %v", got, err)
	}
}

// Goal: a restore that fails says why and leaves nothing. Method: wrong files and flags, with a
// data directory that is missing together with its parent, and one that is empty.
func TestRestore_FailureLeavesNothing(t *testing.T) {
	file, data := etcdSnapshot(t)
	files, dir := t.TempDir(), t.TempDir()
	changed := slices.Clone(data)
	changed[len(data)/2]++
	for _, c := range []struct {
		want string
		code int
		args []string
	}{
		{"its hash is wrong", cli.Failed, []string{writeFile(t, files+"/changed", changed)}},
		{"it is incomplete", cli.Failed, []string{writeFile(t, files+"/cut", data[:5*4096])}},
		{"is a directory", cli.Usage, []string{files}},
		{"not one of the members n2", cli.Usage, []string{file, "--initial-cluster", "n2=127.0.0.1:1"}},
		{"names no members", cli.Usage, []string{file, "--keep-members"}},
		{"make them equal", cli.Usage, []string{file, "--initial-cluster", "n1=127.0.0.1:1", "--initial-advertise-peer-urls", "http://127.0.0.1:2"}},
		{"token has 257 bytes; at most 256", cli.Usage, []string{file, "--cluster-token", strings.Repeat("t", 257)}},
		{"has 260 bytes; at most 259", cli.Usage, []string{file, "--initial-advertise-peer-urls", strings.Repeat("a.", 127) + "a:2380"}},
		{"--initial-cluster cannot be used: the address of n2 has 260 bytes", cli.Usage, []string{file, "--initial-cluster", "n1=127.0.0.1:1,n2=" + strings.Repeat("a.", 127) + "a:2380"}},
		{"goes with --bump-revision", cli.Usage, []string{file, "--mark-compacted"}},
		{"it must be from 0", cli.Usage, []string{file, "--bump-revision", "-1"}},
	} {
		for _, to := range []string{dir, dir + "/new/n1"} {
			says(t, c.code, c.want, append([]string{"restore", "--name", "n1", "--data-dir", to}, c.args...)...)
			if left := tree(t, dir); len(left) != 1 {
				t.Fatalf("%q leaves %v", c.args, left)
			}
		}
	}
}

// Goal: on etcd's data a server changes nothing, and prints commands that move them. Method: start
// it on each part of a directory whose name a shell would take apart, and run the commands in a shell.
func TestServe_PrintsTheMoveFromEtcd(t *testing.T) {
	data, err := os.ReadFile("../../internal/protocols/etcdimport/testdata/etcd-3.4.db")
	if err != nil {
		t.Fatal(err)
	}
	top := t.TempDir()
	dir := filepath.Join(top, `it's $HOME; "etcd"`)
	writeFile(t, dir+"/member/snap/db", data[:len(data)-sha256.Size])
	writeFile(t, dir+"/member/wal/0000000000000000-0000000000000000.wal", nil)
	writeFile(t, dir+"/fixtures/client/cert.pem", nil)
	writeFile(t, top+"/log/0000000000000001-00000000000000ff.wal", nil)
	t.Setenv("PATH", filepath.Dir(testenv.Veche(t))+string(os.PathListSeparator)+os.Getenv("PATH"))
	before := tree(t, top)
	serve := func(want, dir string, more ...string) string {
		t.Helper()
		return says(t, cli.Usage, want, append([]string{"etcd", "--name", "old", "--data-dir", dir, "--auto-tls",
			"--listen-client-urls", "https://127.0.0.1:0", "--advertise-client-urls", "https://127.0.0.1:1",
			"--listen-peer-urls", "http://127.0.0.1:0", "--initial-advertise-peer-urls", "http://127.0.0.1:2"}, more...)...)
	}
	serve("SNAPSHOT is its member/snap/db", top+"/log")
	serve("has the log of etcd", top+"/unmounted", "--wal-dir", top+"/log")
	for _, part := range []string{"/member", "/member/snap", "/member/wal"} {
		serve("start the servers with "+cli.FlagText("data-dir", dir), dir+part)
	}
	says(t, cli.Usage, "is one of etcd", "restore", dir+"/member/snap/db", "--name", "old", "--data-dir", dir, "--keep-members")
	commands := regexp.MustCompile(`(?m)^  (mv|veche) .*`).FindAllString(serve("start the servers as before", dir, "--wal-dir", top+"/log"), -1)
	if after := tree(t, top); !maps.Equal(before, after) {
		t.Fatalf("before: %v\nafter:  %v", before, after)
	}

	shell := func(script string) string {
		t.Helper()
		out, err := exec.Command("sh", "-c", script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	shell(commands[0] + " true")
	serve("not restored yet", dir)
	if out := shell(commands[1]); !strings.Contains(out, "3 keys at revision 7") || !strings.Contains(out, "A copy of member/snap/db lacks") {
		t.Error(out)
	}
	if kept, err := os.ReadFile(dir + "/before-veche/snap/db"); err != nil || !bytes.HasPrefix(data, kept) {
		t.Errorf("etcd's database has changed: %v", err)
	}
	noError(t, os.Remove(dir+"/member/snap")) // the file at which etcd fails
	writeFile(t, dir+"/member/snap/db", nil)  // as if etcd were started once more
	if said := serve("data of both", dir); strings.Contains(said, " restore ") || !strings.Contains(said, "before-veche-2") {
		t.Errorf("the advice would replace the current data: %s", said)
	}
}
