package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/etcdfile"
	"veche/internal/state/store"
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

func writeFile(t testing.TB, path string, data []byte) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// tree returns the mode, time and contents of everything in a directory.
func tree(t testing.TB, dir string) map[string]string {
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

// Goal: the same restore on each machine, and the old command lines, form one cluster of three
// voters; none forms with a minority, or if a restore names no members. Method: the servers
// are first started after each mistake. The first by name comes last, and then another is killed.
func TestRestore_OnEachMachine(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		addFounders(c, 3)
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		list := strings.ReplaceAll(testbed.List(n3, n2, n1), "=", "=http://")
		file := usedByEtcd(c.T)
		restore := func(m *testbed.Member, want string, more ...string) {
			c.Helper()
			says(c, cli.OK, want, append([]string{"restore", file, "--name", m.Name, "--data-dir", m.Dir()}, more...)...)
		}
		restore(n1, "cluster of one")
		n1.Serve()
		n1.MustExitWith(cli.Usage, "restored as a cluster of one")
		n1.Wipe()

		listed := []string{"--initial-cluster", list, "--initial-cluster-token", clusterToken, "--bump-revision", "1000", "--mark-compacted"}
		restore(n2, "once 2 of the 3 voters run", listed...)
		n1.Serve()
		n2.Serve()
		n1.MustLog("n2 was restored from a backup")
		n2.MustLog("was not restored with this list")
		n1.Kill()
		restore(n3, "verified", listed...)
		n3.Serve()
		n2.MustHave("a", "")

		restore(n1, "verified", listed...)
		n1.Serve()
		c.Settle()
		n2.Kill()
		n3.MustHave("a", "")
		c.Until("the lock of a dead client ends", func() bool {
			lock, err := kvOf(n3).Range(c.Context(), &pb.RangeRequest{Key: []byte("lock"), Serializable: true})
			return err == nil && lock.Count == 0
		})
		got, err := kvOf(n3).Range(c.Context(), &pb.RangeRequest{Key: []byte("a"), Serializable: true})
		if err != nil || got.Header.Revision != 4+1000+1 || got.Kvs[0].ModRevision != 3 || got.Kvs[0].Version != 2 {
			c.Errorf("%v, %v", got, err)
		}
	})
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
