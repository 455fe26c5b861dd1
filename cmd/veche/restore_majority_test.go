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

	"veche/internal/daemon/cli"
	"veche/internal/daemon/repair"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/etcdfile"
	"veche/internal/rules/founding/restored"
	"veche/internal/state/store"
	"veche/internal/sys/secure"
	"veche/raft"
)

// savedWith returns a file in etcd's format of a cluster with all members, and the keys k0 up to some number.
func savedWith(c *testbed.Cluster, origin uint64, keys int) string {
	c.Helper()
	st, of := store.New(), etcdfile.Origin{Cluster: origin}
	for n := range keys {
		st.Execute(&store.Command{Put: &store.Put{Key: fmt.Append(nil, "k", n), Value: []byte("1")}})
	}
	for _, n := range c.Members {
		of.Members = append(of.Members, etcdfile.Member{Name: n.Name, PeerURLs: []string{n.PeerAddr()}})
	}
	var b bytes.Buffer
	s, err := etcdfile.New(st, of)
	if err == nil {
		err = s.Write(&b)
	}
	testenv.Check(c, err)
	return writeFile(c, filepath.Join(c.TempDir(), "saved.db"), b.Bytes())
}

// restoreAnew kills a node, replaces its data directory by a restore, and starts it.
func restoreAnew(c *testbed.Cluster, m *testbed.Member, file string) {
	c.Helper()
	if m.Runs() {
		m.Kill()
	}
	m.Wipe()
	says(c, cli.OK, "has the backup", "restore", file, "--name", m.Name, "--data-dir", m.Dir(), "--keep-members")
	m.Serve()
}

// Goal: a member whose restored data are damaged offers them to no one, so the others keep theirs. Method: flip a bit
// in the snapshot from the newest file.
func TestRestore_OffersNoDamagedData(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		addFounders(c, 3)
		n1, n2 := c.Members[0], c.Members[1]
		newest := savedWith(c, 7, 20)
		says(c, cli.OK, "has the backup", "restore", newest, "--name", "n1", "--data-dir", n1.Dir(), "--keep-members")
		names, _ := filepath.Glob(filepath.Join(n1.Dir(), "*.snap"))
		info, err := os.Stat(names[0])
		if err == nil {
			err = flipBit(names[0], info.Size()/2, 0)
		}
		testenv.Check(c, err)
		restoreAnew(c, n2, savedWith(c, 7, 10))
		n1.Serve()
		n1.MustExitWith(cli.Failed, "the restored data cannot be read")
		says(c, cli.OK, "has the backup", "restore", newest, "--name", "n1", "--data-dir", n1.Dir(), "--keep-members")
		n1.Serve()
		c.Settle(n1, n2)
		n2.MustHave("k19", "1")
	})
}

// Goal: the first majority serves its newest file, and a newer one of a latecomer is kept, reported
// and usable, but never served. Method: three backups of a cluster with TLS, users and values on disk.
func TestRestore_TakesTheNewestOfTheFirstMajority(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Options{Flags: append([]string{"--bcrypt-cost=4"}, valuesOnDisk...)}.Virtual(t, 0, func(c *testbed.Cluster) {
		addFounders(c, 3)
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		admin := []string{"--tls", certify(c).Dir(secure.Operator, "admin")}
		for _, m := range c.Members {
			m.Serve()
		}
		c.Settle()
		var files []string
		for i := range 3 {
			putLarge(c, n1, 10*i, 10*i+10)
			if i == 1 {
				enableUsers(c, n1)
			}
			files = append(files, filepath.Join(c.TempDir(), "backup"))
			mustRunAt(c, n1, append([]string{"backup", files[i]}, admin...)...)
		}
		lost := putLarge(c, n1, 30, 31)
		for _, m := range c.Members {
			m.Kill()
		}

		restoreAnew(c, n1, files[0])
		restoreAnew(c, n2, files[1])
		c.Settle(n1, n2)
		restoreAnew(c, n3, files[2])
		c.Settle()
		n2.Kill() // the only one whose file had the data
		n3.Kill()
		n3.Serve()
		c.Settle(n1, n3)
		for _, m := range c.Others(n2) {
			m.MustHave("k19", valueNumber(19))
			got, err := kvOf(m).Range(c.Context(), &pb.RangeRequest{Key: []byte("k19"), RangeEnd: []byte("k21")})
			if err != nil || len(got.Kvs) != 2 || got.Header.Revision <= lost { // k19 and k2, but not k20
				c.Fatalf("%s has %d keys at revision %d: %v", m, len(got.GetKvs()), got.GetHeader().GetRevision(), err)
			}
			if s, err := pb.NewAuthClient(m.Conn()).AuthStatus(c.Context(), &pb.AuthStatusRequest{}); !s.GetEnabled() {
				c.Errorf("%s has no users: %v", m, err)
			}
			c.Until("the values are on disk", func() bool { return blobBytes(m) > 0 || padLog(c, m) })
		}
		var kept []string
		for _, m := range c.Members {
			names, _ := filepath.Glob(filepath.Join(m.Dir(), "not-adopted-*"))
			kept = append(kept, names...)
		}
		if len(kept) != 1 || filepath.Dir(kept[0]) != n3.Dir() {
			c.Fatalf("the kept data are %q", kept)
		}
		if _, status := runAt(c, n1, append([]string{"status"}, admin...)...); !strings.Contains(status, "warning from n3: this server was restored from "+files[2]) || !strings.Contains(n3.Logs(), kept[0]) {
			c.Errorf("the newer file is not reported:\n%s", status)
		}

		n1.Kill()
		n3.Kill()
		from, to := filepath.Join(n3.Dir(), filepath.Base(kept[0])), filepath.Join(c.TempDir(), "n3")
		says(c, cli.OK, "and with "+cli.FlagText("data-dir", to), "recover", "--yes", "--data-dir", from, "--to", to)
		n3.Serve("--data-dir", to)
		n3.MustHave("k29", valueNumber(29))
	})
}

// Goal: members that are restored again give no second cluster, and files of two clusters are refused.
// Method: one founder is restored again while the cluster serves, and then another one while the third is cut off.
func TestRestore_AgainGivesNoSecondCluster(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		addFounders(c, 3)
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		first, second := savedWith(c, 7, 1), savedWith(c, 7, 2)
		restoreAnew(c, n1, first)
		restoreAnew(c, n2, savedWith(c, 8, 3))
		n1.MustLog("refuse to serve")
		n2.MustLog("n2 has revision 4 of cluster 0000000000000008")
		restoreAnew(c, n2, first)
		restoreAnew(c, n3, first)
		old := c.Settle().Status().Cluster

		restoreAnew(c, n2, second)
		n2.MustLog("does not start a second cluster")
		n1.Put("before", "1", 0)
		before := putLarge(c, n1, 0, 0)
		n1.Cut(n2, n3)
		restoreAnew(c, n3, first)
		now := c.Settle(n2, n3).Status().Cluster
		c.Heal()
		n3.MustHave("k1", "1")
		n3.MustLack("before")
		if now == old || now[8:16] != old[8:16] || putLarge(c, n3, 0, 0) <= before {
			c.Errorf("the cluster %s, after %s, is not a later one", now, old)
		}
		c.Until("the first cluster has no leader", func() bool { r := n1.Status(); return r.Cluster == old && r.Leader.ID == 0 })
		says(c, statusNoLeader, "belong to 2 clusters", "status", "--endpoints", testbed.Endpoints(c.Members...))
		if got, err := kvOf(n1).Range(c.Context(), &pb.RangeRequest{Key: []byte("before"), Serializable: true}); err != nil || got.Count != 1 {
			c.Errorf("the member of the first cluster has lost its newer data: %v", err)
		}
		brief, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if _, err := kvOf(n1).Put(brief, &pb.PutRequest{Key: []byte("second")}); err == nil {
			c.Error("the first cluster takes a write")
		}
		restoreAnew(c, n1, first)
		c.Settle()
	})
}

// Goal: a member that waits for the newest file answers no read from its empty store, which has no users
// either. Method: record a plan with another member's file, as a crash leaves it, and start only this member.
func TestRestore_ServesNoEmptyStore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		addFounders(c, 3)
		n1, n2 := c.Members[0], c.Members[1]
		var records []*repair.Restored
		for i, n := range c.Members[:2] {
			says(c, cli.OK, "has the backup", "restore", savedWith(c, 7, 1+i), "--name", n.Name, "--data-dir", n.Dir(), "--keep-members")
			r, err := repair.ReadRestored(n.Dir())
			testenv.Check(c, err)
			records = append(records, r)
		}
		own, source := records[0], records[1].Offer
		own.Begun, own.Plan = true, &restored.Plan{Cluster: raft.ClusterID{1}, Source: source, Holders: []restored.Seat{source.Seat}, Receivers: []restored.Seat{own.Offer.Seat}, Term: 2}
		testenv.Check(c, own.Save(n1.Dir()))
		n1.Serve()
		n1.Status() // waits until it answers
		brief, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if got, err := kvOf(n1).Range(brief, &pb.RangeRequest{Key: []byte("k0"), Serializable: true}); err == nil {
			c.Errorf("it answers %v", got)
		}
		n2.Serve()
		n1.MustHave("k1", "1")
	})
}

// Goal: a snapshot may be compressed, and may lie in the data directory, where it stays. Method: both
// formats, with a server on the result; then a compressed file that is cut short.
func TestRestore_TakesFilesAsOperatorsKeepThem(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		n1.Put("k0", "1", 0)
		own, converted := filepath.Join(c.TempDir(), "own"), filepath.Join(c.TempDir(), "converted")
		mustRunAt(c, n1, "backup", own)
		mustRunAt(c, n1, "backup", converted, "--format", "etcd")
		var packed bytes.Buffer
		for _, file := range []string{own, converted} {
			plain, err := os.ReadFile(file)
			testenv.Check(c, err)
			packed.Reset()
			z := gzip.NewWriter(&packed)
			_, _ = z.Write(plain)
			z.Close()
			for _, data := range [][]byte{plain, packed.Bytes()} {
				n1.Kill()
				n1.Wipe()
				dir := n1.Dir()
				inside := writeFile(c, filepath.Join(dir, "snapshot.db"), data)
				says(c, cli.OK, "1 keys", "backup", "--check", inside)
				if file == own {
					says(c, cli.OK, "all keys of "+inside, "backup", filepath.Join(c.TempDir(), "again"), "--format", "etcd", "--from", inside)
				}
				says(c, cli.OK, "1 keys", "restore", inside, "--name", "n1", "--data-dir", dir, "--keep-members")
				n1.Start()
				n1.MustHave("k0", "1")
				temporary, _ := filepath.Glob(filepath.Join(dir, ".*"))
				if after, err := os.ReadFile(inside); err != nil || !bytes.Equal(after, data) || len(temporary) > 0 {
					c.Fatalf("the file has changed, or %q are left: %v", temporary, err)
				}
			}
		}
		dir := c.TempDir()
		cut := writeFile(c, filepath.Join(dir, "cut.gz"), packed.Bytes()[:packed.Len()-9])
		says(c, cli.Failed, "cut.gz cannot be used: it is compressed with gzip, and damaged or incomplete", "restore", cut, "--name", "n1", "--data-dir", dir)
		says(c, cli.Failed, "cut.gz cannot be used: it is compressed with gzip", "backup", "--check", cut)
		if left := tree(c, dir); len(left) != 2 {
			c.Errorf("it leaves %v", left)
		}
	})
}
