package etcd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"veche/internal/dev/testbed"
)

const (
	moveRequests = 200 // random ones, before each move
	moveRoot     = "root:secret"
)

// A mover is a cluster with authentication, which changes its program and keeps its command lines.
type mover struct {
	*cluster
	t      *testing.T
	random *requests
	oldest int64 // the revision of the last compaction
}

// Goal: three servers move from etcd to Veche and back by the documented commands, and answer the
// same after each move. Method: random requests and users before each; compare all keys at every
// revision, a watch of the history, leases, users and roles. etcdutl checks what Veche writes.
func TestMove_ToVecheAndBack(t *testing.T) {
	t.Parallel()
	p, dir := built(t), t.TempDir()
	m := &mover{cluster: start(t, "etcd", "--bcrypt-cost", "4"), t: t, random: &requests{Rand: rand.New(rand.NewPCG(seedOf(t), 2))}}
	for _, command := range []string{"user add " + moveRoot, "role add root", "user grant-role root root", "user add ann:hers", "role add app", "user grant-role ann app",
		"role grant-permission app read --prefix app/", "role grant-permission app write app/one", "auth enable"} {
		m.must(strings.Fields(command)...)
	}
	m.change()
	want, out := m.contents(), filepath.Join(dir, "out.db")
	m.must("snapshot", "save", out)
	etcdID := m.clusterID()
	m.move(linkAsEtcd(t), func(name, data, _ string) {
		if err := os.Rename(filepath.Join(data, "member"), filepath.Join(data, "before-veche")); err != nil {
			t.Fatal(err)
		}
		m.program(p.veche, "restore", out, "--name", name, "--data-dir", data, "--keep-members")
	})
	m.expect("on Veche", want)
	if id := m.clusterID(); id == etcdID || uint32(id) != uint32(etcdID) {
		t.Errorf("the cluster %x is not known as a successor of %x, so stewards would not follow it", id, etcdID)
	}

	m.must("user", "add", "certified", "--no-password")
	m.change()
	m.must("auth", "disable")
	m.compareExports(p, dir)
	m.must("auth", "enable")
	want = m.contents()
	back := filepath.Join(dir, "back.db")
	m.must("snapshot", "save", back)
	m.move(p.etcd, func(name, data, peer string) {
		if err := os.RemoveAll(data); err != nil {
			t.Fatal(err)
		}
		m.program(p.etcdutl, "snapshot", "restore", back, "--name", name, "--data-dir", data, "--initial-cluster", testbed.URLList(m.Members...), "--initial-advertise-peer-urls", "http://"+peer)
	})
	m.expect("on etcd again", want)
	m.must("put", "\xff\xff\xff", "")
	if text := m.must("get", "\xff\xff\xff", "-w", "json"); !strings.Contains(text, `"version":2`) {
		t.Errorf("etcd does not count the versions of a key from its last creation: %s", text)
	}
}

// clusterID returns the id in the headers of answers.
func (m *mover) clusterID() (id uint64) {
	m.t.Helper()
	_, header, _ := strings.Cut(m.must("get", "none", "-w", "json"), `"cluster_id":`)
	if _, err := fmt.Sscanf(header, "%d", &id); err != nil {
		m.t.Fatal(err)
	}
	return id
}

// compareExports checks that etcdutl finds the same in all files that Veche writes for it.
func (m *mover) compareExports(p programs, dir string) {
	m.t.Helper()
	saved, own, converted, direct := filepath.Join(dir, "saved.db"), filepath.Join(dir, "own"), filepath.Join(dir, "converted.db"), filepath.Join(dir, "direct.db")
	m.must("snapshot", "save", saved)
	m.program(p.veche, "backup", own, "--endpoints", m.endpoints[1])
	m.program(p.veche, "backup", converted, "--format", "etcd", "--from", own)
	m.program(p.veche, "backup", direct, "--format", "etcd", "--endpoints", m.endpoints[2])
	status := m.program(p.etcdutl, "snapshot", "status", "-w", "json", saved)
	if !strings.Contains(status, fmt.Sprintf(`"revision":%d,`, m.random.rev)) {
		m.t.Errorf("at revision %d, etcdutl says %s", m.random.rev, status)
	}
	for _, file := range []string{direct, converted} {
		if other := m.program(p.etcdutl, "snapshot", "status", "-w", "json", file); other != status {
			m.t.Errorf("%s: %s, but %s: %s", file, other, saved, status)
		}
	}
}

// must runs etcdctl as root, once there is one.
func (m *mover) must(args ...string) string {
	m.t.Helper()
	if m.oldest > 0 {
		args = append(args, "--user", moveRoot)
	}
	a := m.ctl(m.n1, "", args...)
	if a.code != 0 {
		m.t.Fatalf("etcdctl %q: %s%s", args, a.out, a.err)
	}
	return a.out
}

func (m *mover) program(path string, args ...string) string {
	m.t.Helper()
	var errs strings.Builder
	cmd := exec.CommandContext(m.t.Context(), path, args...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		m.t.Fatalf("%s %q: %v\n%s%s", path, args, err, out, &errs)
	}
	return string(out)
}

// move kills the servers, restores each, and starts them with another program.
func (m *mover) move(program string, restore func(name, data, peer string)) {
	m.t.Helper()
	for _, n := range m.Members {
		n.Kill()
	}
	for _, n := range m.Members {
		restore(n.Name, n.Dir(), n.PeerAddr())
	}
	for _, n := range m.Members {
		n.Program = program
		n.Start()
	}
	for _, n := range m.Members { // a learner refuses this read
		m.says(n, "", "get", "app/one", "--user", "ann:hers")
	}
}

// connect returns a connection to a member, and a context of root.
func (m *mover) connect(member *testbed.Member) (*diffSide, context.Context) {
	m.t.Helper()
	conn := m.dial(member)
	ctx, cancel := context.WithTimeout(m.t.Context(), 5*time.Minute)
	m.t.Cleanup(cancel)
	name, password, _ := strings.Cut(moveRoot, ":")
	login, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: name, Password: password})
	if err != nil {
		m.t.Fatal(err)
	}
	ctx = metadata.AppendToOutgoingContext(ctx, "token", login.Token)
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		m.t.Fatal(err)
	}
	return &diffSide{kv: pb.NewKVClient(conn), lease: pb.NewLeaseClient(conn), maintenance: pb.NewMaintenanceClient(conn),
		watch: &side{stream: stream, seen: map[int64][]string{}, lost: map[int64]bool{}}}, ctx
}

// change sends random requests with a compaction in their middle. It ends with transactions that
// create a key again, and that change nothing in the end.
func (m *mover) change() {
	m.t.Helper()
	s, ctx := m.connect(m.n1)
	send := func(q *pb.TxnRequest) {
		if answer := s.send(ctx, q, m.random); strings.HasPrefix(answer, "error") {
			m.t.Fatal(answer)
		}
	}
	put := func(key string, lease int64) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key), Lease: lease}}}
	}
	drop := func(from string) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(from), RangeEnd: []byte{0}}}}
	}
	for n := range moveRequests {
		q := m.random.request()
		if _, compacts := q.(*pb.CompactionRequest); !compacts {
			s.send(ctx, q, m.random)
		}
		if n == moveRequests/2 {
			send(&pb.TxnRequest{Success: []*pb.RequestOp{put("\x00", 0)}})
			m.oldest = s.rev
			m.must("compact", fmt.Sprint(m.oldest))
		}
		m.random.rev = s.rev
	}
	s.send(ctx, &pb.LeaseGrantRequest{ID: m.oldest + 100, TTL: diffTTL}, m.random)
	send(&pb.TxnRequest{Success: []*pb.RequestOp{put("lock", m.oldest+100), put("\xff\xff\xff", 0)}})
	send(&pb.TxnRequest{Success: []*pb.RequestOp{drop("\xff\xff\xff"), put("\xff\xff\xff", 0)}})
	send(&pb.TxnRequest{Success: []*pb.RequestOp{put("\xff\xff\xff\xff", 0), drop("\xff\xff\xff\xff")}})
	m.random.rev, m.random.stream = s.rev, false
}

// contents returns the answers of the last member about all that the cluster has.
func (m *mover) contents() (lines []string) {
	m.t.Helper()
	s, ctx := m.connect(m.n3)
	for rev := m.oldest - 1; rev <= m.random.rev+1; rev++ {
		lines = append(lines, s.send(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: rev}, m.random))
	}
	lines = append(lines, s.send(ctx, &pb.LeaseLeasesRequest{}, m.random))
	leases, err := s.lease.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
	if err != nil || len(leases.Leases) == 0 {
		m.t.Fatalf("leases: %v, %v", leases, err)
	}
	slices.SortFunc(leases.Leases, func(a, b *pb.LeaseStatus) int { return int(a.ID - b.ID) })
	for _, l := range leases.Leases {
		lines = append(lines, s.send(ctx, &pb.LeaseTimeToLiveRequest{ID: l.ID, Keys: true}, m.random))
	}
	s.watch.ask(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: m.oldest}}})
	if err := s.watch.settle(m.random.rev); err != nil || len(s.watch.seen[0]) < moveRequests/20 {
		m.t.Fatalf("the watch has %q: %v", s.watch.seen[0], err)
	}
	lines = append(lines, netEvents(s.watch.seen[0])...)
	for _, command := range []string{"auth status", "user list", "user get ann", "role list", "role get app"} {
		lines = append(lines, m.must(strings.Fields(command)...))
	}
	return append(lines, fmt.Sprint("ann may write elsewhere: ", m.ctl(m.n1, "", "put", "app/two", "x", "--user", "ann:hers").code == 0))
}

func (m *mover) expect(where string, want []string) {
	m.t.Helper()
	got := m.contents()
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			m.t.Fatalf("%s, answer %d is\n%s\nand was\n%s", where, i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		m.t.Fatalf("%s there are %d answers, not %d", where, len(got), len(want))
	}
}
