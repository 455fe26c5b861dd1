package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/repair"
	"veche/internal/protocols/etcdfile"
	"veche/internal/rules/founding/restored"
	"veche/raft"
	"veche/store"
)

// awaitAdmitted waits until some nodes follow one leader, and vote.
func (w *town) awaitAdmitted(nodes ...int) []view.Member {
	w.t.Helper()
	return w.until("they vote", func(all []view.Member) bool {
		var some []view.Member
		for _, i := range nodes {
			some = append(some, all[i])
		}
		return view.AllFollow(some)
	})
}

// savedWith returns a file in etcd's format of a cluster with the town's members, and the keys k0 up to some number.
func (w *town) savedWith(origin uint64, keys int) string {
	w.t.Helper()
	st, of := store.New(), etcdfile.Origin{Cluster: origin}
	for n := range keys {
		st.Execute(&store.Command{Put: &store.Put{Key: fmt.Append(nil, "k", n)}})
	}
	for _, n := range w.Nodes {
		of.Members = append(of.Members, etcdfile.Member{Name: n.Name, PeerURLs: []string{n.Front}})
	}
	var b bytes.Buffer
	s, err := etcdfile.New(st, of)
	if err == nil {
		err = s.Write(&b)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return writeFile(w.t, filepath.Join(w.t.TempDir(), "saved.db"), b.Bytes())
}

// restoreAnew kills a node, replaces its data directory by a restore, and starts it.
func (w *town) restoreAnew(i int, file string) {
	w.t.Helper()
	if w.Up(i) {
		w.Kill(i)
	}
	if err := os.RemoveAll(w.Nodes[i].Dir); err != nil {
		w.t.Fatal(err)
	}
	says(w.t, cli.OK, "has the backup", "restore", file, "--name", w.Nodes[i].Name, "--data-dir", w.Nodes[i].Dir, "--keep-members")
	w.launch(i)
}

// Goal: a member whose restored data are damaged offers them to no one, so the others keep theirs. Method: flip a bit
// in the snapshot from the newest file.
func TestRestore_OffersNoDamagedData(t *testing.T) {
	t.Parallel()
	w := idleTown(t, 3, 3)
	newest := w.savedWith(7, 20)
	says(t, cli.OK, "has the backup", "restore", newest, "--name", "n1", "--data-dir", w.Nodes[0].Dir, "--keep-members")
	names, _ := filepath.Glob(filepath.Join(w.Nodes[0].Dir, "*.snap"))
	info, err := os.Stat(names[0])
	if err == nil {
		err = flipBit(names[0], info.Size()/2, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.restoreAnew(1, w.savedWith(7, 10))
	w.launch(0)
	if code, last := w.ended(0); code != cli.Failed || !strings.Contains(last, "the restored data cannot be read") {
		t.Fatalf("it ends with %d: %s", code, last)
	}
	says(t, cli.OK, "has the backup", "restore", newest, "--name", "n1", "--data-dir", w.Nodes[0].Dir, "--keep-members")
	w.launch(0)
	w.awaitAdmitted(0, 1)
	w.eventually("the newest file is served", func() bool {
		r, _ := w.clients.KV[1].Range(w.ctx, &pb.RangeRequest{Key: []byte("k19")})
		return r.GetCount() == 1
	})
}

// Goal: the first majority serves its newest file, and a newer one of a latecomer is kept, reported
// and usable, but never served. Method: three backups of a cluster with TLS, users and values on disk.
func TestRestore_TakesTheNewestOfTheFirstMajority(t *testing.T) {
	t.Parallel()
	c := testCluster(t, cluster.Options{Nodes: 3, Founders: 3, TLS: true, Serve: valuesOnDisk})
	w := townOf(t, c)
	admin := []string{"--tls", filepath.Join(c.Dir, "certs", "admin")}
	for i := range 3 {
		w.launch(i)
	}
	w.awaitAdmitted(0, 1, 2)
	var files []string
	for i := range 3 {
		w.putLarge(0, 10*i, 10*i+10)
		if i == 1 {
			w.enableUsers(0)
		}
		files = append(files, filepath.Join(t.TempDir(), "backup"))
		w.must(0, append([]string{"backup", files[i]}, admin...)...)
	}
	lost := w.putLarge(0, 30, 31)
	for i := range 3 {
		w.Kill(i)
	}

	w.restoreAnew(0, files[0])
	w.restoreAnew(1, files[1])
	w.awaitAdmitted(0, 1)
	w.restoreAnew(2, files[2])
	w.awaitAdmitted(0, 1, 2)
	w.Kill(1) // the only one whose file had the data
	w.Kill(2)
	w.launch(2)
	w.awaitAdmitted(0, 2)
	for _, i := range []int{0, 2} {
		got, err := cluster.RetryRead(w.ctx, func(ctx context.Context) (*pb.RangeResponse, error) {
			return w.clients.KV[i].Range(ctx, &pb.RangeRequest{Key: []byte("k19"), RangeEnd: []byte("k21")})
		})
		if err != nil || len(got.Kvs) != 2 || string(got.Kvs[0].Value) != valueNumber(19) || got.Header.Revision <= lost { // k19 and k2, but not k20
			t.Fatalf("n%d has %d keys at revision %d: %v", i+1, len(got.GetKvs()), got.GetHeader().GetRevision(), err)
		}
		if !w.usersEnabled(i) {
			t.Errorf("n%d has no users", i+1)
		}
		w.eventually("the values are on disk", func() bool { return w.blobBytes(i) > 0 || w.pad(i) })
	}
	kept, _ := filepath.Glob(filepath.Join(c.Dir, "*", "not-adopted-*"))
	if len(kept) != 1 || filepath.Dir(kept[0]) != w.Nodes[2].Dir {
		t.Fatalf("the kept data are %q", kept)
	}
	if _, status := w.veche(0, append([]string{"status"}, admin...)...); !strings.Contains(status, "warning from n3: this server was restored from "+files[2]) || !w.said(2, kept[0]) {
		t.Errorf("the newer file is not reported:\n%s", status)
	}

	w.Kill(0)
	w.Kill(2)
	w.Nodes[2].Dir = filepath.Join(t.TempDir(), "n3")
	says(t, cli.OK, "and with "+cli.FlagText("data-dir", w.Nodes[2].Dir), "recover", "--yes", "--data-dir", kept[0], "--to", w.Nodes[2].Dir)
	w.launch(2)
	w.eventually("the kept data are served", func() bool { return w.has(2, "k29") })
}

// Goal: members that are restored again give no second cluster, and files of two clusters are refused.
// Method: real servers behind a proxy. One founder is restored again while the cluster serves, and
// then another one while the third is cut off.
func TestRestore_AgainGivesNoSecondCluster(t *testing.T) {
	t.Parallel()
	w := townOf(t, testCluster(t, cluster.Options{Nodes: 3}))
	first, second := w.savedWith(7, 1), w.savedWith(7, 2)
	w.restoreAnew(0, first)
	w.restoreAnew(1, w.savedWith(8, 3))
	w.eventually("they refuse", func() bool {
		return w.said(0, "refuse to serve") && w.said(1, "n2 has revision 4 of cluster 0000000000000008")
	})
	w.restoreAnew(1, first)
	w.restoreAnew(2, first)
	old := w.awaitAdmitted(0, 1, 2)[0].Cluster()

	w.restoreAnew(1, second)
	w.eventually("n2 waits", func() bool { return w.said(1, "does not start a second cluster") })
	w.put(0, "before")
	before := w.putLarge(0, 0, 0)
	w.Split([]int{0})
	w.restoreAnew(2, first)
	now := w.awaitAdmitted(1, 2)[1].Cluster()
	w.Heal()
	if now == old || now[8:16] != old[8:16] || !w.has(2, "k1") || w.has(2, "before") || w.putLarge(2, 0, 0) <= before {
		t.Errorf("the cluster %s, after %s, is not a later one with the second file", now, old)
	}
	w.until("the first cluster has no leader", func(v []view.Member) bool { return v[0].Cluster() == old && v[0].Report.Leader.ID == 0 })
	says(t, statusNoLeader, "belong to 2 clusters", "status", "--endpoints", strings.Join(w.Endpoints(), ","))
	if got, err := w.clients.KV[0].Range(w.ctx, &pb.RangeRequest{Key: []byte("before"), Serializable: true}); err != nil || got.Count != 1 {
		t.Errorf("the member of the first cluster has lost its newer data: %v", err)
	}
	brief, cancel := context.WithTimeout(w.ctx, time.Second)
	defer cancel()
	if _, err := w.clients.KV[0].Put(brief, &pb.PutRequest{Key: []byte("second")}); err == nil {
		t.Error("the first cluster takes a write")
	}
	w.restoreAnew(0, first)
	w.awaitAdmitted(0, 1, 2)
}

// Goal: a member that waits for the newest file answers no read from its empty store, which has no users
// either. Method: record a plan with another member's file, as a crash leaves it, and start only this member.
func TestRestore_ServesNoEmptyStore(t *testing.T) {
	t.Parallel()
	w := idleTown(t, 3, 3)
	var records []*repair.Restored
	for i, n := range w.Nodes[:2] {
		says(t, cli.OK, "has the backup", "restore", w.savedWith(7, 1+i), "--name", n.Name, "--data-dir", n.Dir, "--keep-members")
		r, err := repair.ReadRestored(n.Dir)
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, r)
	}
	own, source := records[0], records[1].Offer
	own.Begun, own.Plan = true, &restored.Plan{Cluster: raft.ClusterID{1}, Source: source, Holders: []restored.Seat{source.Seat}, Receivers: []restored.Seat{own.Offer.Seat}, Term: 2}
	if err := own.Save(w.Nodes[0].Dir); err != nil {
		t.Fatal(err)
	}
	w.launch(0)
	w.until("n1 answers", func(v []view.Member) bool { return v[0].Report != nil })
	brief, cancel := context.WithTimeout(w.ctx, time.Second)
	defer cancel()
	if got, err := w.clients.KV[0].Range(brief, &pb.RangeRequest{Key: []byte("k0"), Serializable: true}); err == nil {
		t.Errorf("it answers %v", got)
	}
	w.launch(1)
	w.eventually("it has the newest file", func() bool { return w.has(0, "k1") })
}

// Goal: a snapshot may be compressed, and may lie in the data directory, where it stays. Method: both
// formats, with a server on the result; then a compressed file that is cut short.
func TestRestore_TakesFilesAsOperatorsKeepThem(t *testing.T) {
	t.Parallel()
	w := newTown(t, 1, 1)
	w.put(0, "k0")
	own, converted, dir := filepath.Join(t.TempDir(), "own"), filepath.Join(t.TempDir(), "converted"), w.Nodes[0].Dir
	w.must(0, "backup", own)
	w.must(0, "backup", converted, "--format", "etcd")
	var packed bytes.Buffer
	for _, file := range []string{own, converted} {
		plain, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		packed.Reset()
		z := gzip.NewWriter(&packed)
		_, _ = z.Write(plain)
		z.Close()
		for _, data := range [][]byte{plain, packed.Bytes()} {
			w.Kill(0)
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
			inside := writeFile(t, filepath.Join(dir, "snapshot.db"), data)
			says(t, cli.OK, "1 keys", "backup", "--check", inside)
			if file == own {
				says(t, cli.OK, "all keys of "+inside, "backup", filepath.Join(t.TempDir(), "again"), "--format", "etcd", "--from", inside)
			}
			says(t, cli.OK, "1 keys", "restore", inside, "--name", "n1", "--data-dir", dir, "--keep-members")
			w.launch(0)
			w.eventually("it serves", func() bool { return w.has(0, "k0") })
			temporary, _ := filepath.Glob(filepath.Join(dir, ".*"))
			if after, err := os.ReadFile(inside); err != nil || !bytes.Equal(after, data) || len(temporary) > 0 {
				t.Fatalf("the file has changed, or %q are left: %v", temporary, err)
			}
		}
	}
	dir = t.TempDir()
	cut := writeFile(t, filepath.Join(dir, "cut.gz"), packed.Bytes()[:packed.Len()-9])
	says(t, cli.Failed, "cut.gz cannot be used: it is compressed with gzip, and damaged or incomplete", "restore", cut, "--name", "n1", "--data-dir", dir)
	says(t, cli.Failed, "cut.gz cannot be used: it is compressed with gzip", "backup", "--check", cut)
	if left := tree(t, dir); len(left) != 2 {
		t.Errorf("it leaves %v", left)
	}
}

// enableUsers adds root, and turns authentication on.
func (w *town) enableUsers(i int) {
	w.t.Helper()
	users := w.users(i)
	_, added := users.UserAdd(w.ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	_, granted := users.UserGrantRole(w.ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	_, enabled := users.AuthEnable(w.ctx, &pb.AuthEnableRequest{})
	if added != nil || granted != nil || enabled != nil {
		w.t.Fatal(added, granted, enabled)
	}
}

func (w *town) usersEnabled(i int) bool {
	s, err := w.users(i).AuthStatus(w.ctx, &pb.AuthStatusRequest{})
	return err == nil && s.Enabled
}

func (w *town) users(i int) pb.AuthClient {
	conn, err := cli.Dial(w.ctx, w.Nodes[i].Client)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { conn.Close() })
	return pb.NewAuthClient(conn)
}
