package compat

import (
	"archive/zip"
	"context"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// timeout only catches what hangs.
const timeout = 3 * time.Minute

// compacted is the revision at which the fixtures of three servers were compacted.
const compacted = 5

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

var check = testenv.Check

func equal(t testing.TB, what, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("%s:\n%s\nwant:\n%s", what, got, want)
	}
}

func deadline(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func fixture(t testing.TB, name string) fs.FS {
	z, err := zip.OpenReader("testdata/" + name + ".zip")
	check(t, err)
	t.Cleanup(func() { check(t, z.Close()) })
	return z
}

func text(t testing.TB, files fs.FS, name string) string {
	t.Helper()
	b, err := fs.ReadFile(files, name)
	check(t, err)
	return string(b)
}

// site is a directory with the files of a fixture, and the machines of its servers, whose addresses are in their data.
type site struct {
	*testbed.Cluster
	dir        string
	a, b, c, d *testbed.Member
}

func siteOn(c *testbed.Cluster) *site {
	return &site{c, c.TempDir(), c.AddAt("a", "127.0.0.1:22410"), c.AddAt("b", "127.0.0.1:22420"), c.AddAt("c", "127.0.0.1:22430"), c.AddAt("d", "127.0.0.1:22440")}
}

// flags returns the stored flags of a server.
func (s *site) flags(m *testbed.Member) []string { return strings.Fields(s.read(m.Name + ".flags")) }

func (s *site) read(name string) string { return text(s, os.DirFS(s.dir), name) }

// keys returns all keys at a revision, or the present ones for 0.
func (s *site) keys(kv pb.KVClient, revision int64) (string, *pb.ResponseHeader) {
	r, err := kv.Range(deadline(s.T), &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision, Serializable: revision != 0})
	if status.Code(err) == codes.OutOfRange {
		return "compacted\n", nil
	}
	check(s, err)
	var b strings.Builder
	for _, x := range r.Kvs {
		fmt.Fprintf(&b, "  %s=%.20q crc %x created %d modified %d version %d lease %d\n",
			x.Key, x.Value, crc32.ChecksumIEEE(x.Value), x.CreateRevision, x.ModRevision, x.Version, x.Lease)
	}
	return b.String(), r.Header
}

// everything returns what a server knows: its cluster, the members, and the keys at every
// revision.
func (s *site) everything(m *testbed.Member) string {
	c := m.Conn()
	_, header := s.keys(pb.NewKVClient(c), 0)
	list, err := pb.NewClusterClient(c).MemberList(deadline(s.T), &pb.MemberListRequest{})
	check(s, err)
	all := fmt.Sprintf("cluster %x\n", header.ClusterId)
	for _, m := range list.Members {
		all += fmt.Sprintf("member %x %s %v %v learner %v\n", m.ID, m.Name, m.PeerURLs, m.ClientURLs, m.IsLearner)
	}
	for revision := int64(1); revision <= header.Revision; revision++ {
		keys, _ := s.keys(pb.NewKVClient(c), revision)
		all += fmt.Sprintf("revision %d\n%s", revision, keys)
	}
	return all
}

// snapshot returns the name of a server's newest snapshot, or "".
func (s *site) snapshot(m *testbed.Member) string {
	all, err := filepath.Glob(filepath.Join(s.dir, m.Name+".veche", "*.snap"))
	check(s, err)
	if len(all) == 0 {
		return ""
	}
	return filepath.Base(all[len(all)-1])
}
