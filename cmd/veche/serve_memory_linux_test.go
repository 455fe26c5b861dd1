//go:build system

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/consensus/capacity"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var memoryMatrix = flag.Bool("memory-matrix", false, "fill servers of 256 MiB and 1 GiB with every shape of data")

// A shape is a kind of data, and how it is written.
type shape struct {
	name              string
	key, value, batch int // batch is the number of puts in a request
	leased            bool
}

var shapes = []shape{
	{"large-keys", 250 << 10, 0, 1, false},
	{"tiny", 8, 1, 128, false},
	{"256B", 32, 256, 64, false},
	{"tiny-leased", 8, 0, 128, true},
	{"long-leased-keys", 1025, 0, 32, true},
	{"257B-on-disk", 32, 257, 64, false},
}

// Servers that are told to take everything are filled until they refuse. While a client keeps a
// backup open and a full member is down, all is deleted and written anew; then that member
// replaces its store with a snapshot. None ever has more memory than its limit.
func TestMemory_FilledUntilItRefuses(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	limits, shapes := []int64{256 << 20, 1 << 30}, shapes
	if !*memoryMatrix {
		limits, shapes = []int64{96 << 20}, shapes[:2]
	}
	for _, limit := range limits {
		for _, s := range shapes {
			t.Run(fmt.Sprintf("%dMiB/%s", limit>>20, s.name), func(t *testing.T) {
				w := newFiller(testbed.Options{Flags: []string{"--quota-backend-bytes=-1", "--auto-compaction-retention=0", "--max-log-bytes=4GiB", "--snapshot-bytes=2GiB"}}.Processes(t, 0), 3, 3)
				n1, n2, n3 := w.Members[0], w.Members[1], w.Members[2]
				for _, m := range w.Members {
					w.limit(m, limit, m.Serve)
				}
				w.Settle()
				w.fill(n1, s, quotaFor(limit))
				w.caughtUp(n3)
				warning := regexp.MustCompile(`the store has (reached [89]\d % of|no room within) its memory limit`)
				w.Until("n1 warns", func() bool { return warning.MatchString(n1.Log()) })
				n3.Kill()
				w.openBackup(n1)
				w.empty(n1)
				w.fill(n2, s, quotaFor(limit))
				for _, m := range w.Members[:2] { // so that no log reaches back to the absent member
					w.lengthenLog(m, limit/10)
				}
				w.limit(n3, limit, n3.Serve)
				w.caughtUp(n3)
				n3.MustLog("loads the snapshot of")
				w.empty(n3)
				n3.Put("again", "1", 0)
			})
		}
	}
}

// The quota follows a small learner, also while that is down, until it is removed. The learner
// catches up on a log that is larger than its memory. If a restarted leader lets the store outgrow it, it pauses.
func TestMemory_SmallestMemberCounts(t *testing.T) {
	t.Parallel()
	const small, large = 96 << 20, 8 << 30
	w := newFiller(testbed.Options{Flags: []string{"--auto-compaction-retention=0"}}.Processes(t, 0), 1, 2)
	n1, n2 := w.Members[0], w.Members[1]
	n2.Flags = append(n2.Flags, "--learner")
	w.limit(n1, large, n1.Found)
	n1.Put("first", "1", 0)
	w.limit(n2, small, n2.Serve)
	w.Until("the limit falls", func() bool { return w.metric(n1, "veche_store_resident_bytes_max") == quotaFor(small) })
	w.fill(n1, shapes[0], quotaFor(small))
	n1.MustLog(`has limited the size of the store" bytes=`, ` origin="the memory of n2"`)
	w.caughtUp(n2)
	n2.Kill()
	w.lengthenLog(n1, small)
	w.limit(n2, small, n2.Serve)
	w.caughtUp(n2)
	n2.Kill()
	w.fill(n1, shapes[0], quotaFor(small))

	n1.Kill()
	w.limit(n1, 3*small, n1.Serve)
	w.fill(n1, shapes[0], quotaFor(3*small))
	w.limit(n2, small, n2.Serve)
	n1.MustLog(`a member lacks room for the store and has paused`, `member=n2`)
	w.empty(n1) // snapshots keep the deleted keys until the next compaction, so the learner must take none yet
	w.lengthenLog(n1, small/4)
	if w.metric(n1, "veche_store_resident_bytes_max") == quotaFor(small) {
		t.Fatal("the learner counts as having room")
	}
	n1.Put("later", "1", 0)
	w.empty(n1)
	w.caughtUp(n2)
	w.Until("the limit falls again", func() bool { return w.metric(n1, "veche_store_resident_bytes_max") == quotaFor(small) })
	mustRunAt(w.Cluster, n1, "member", "remove", "n2")
	w.Until("the quota rises", func() bool { return w.metric(n1, "etcd_server_quota_backend_bytes") > quotaFor(small) })
	n1.Put("again", "1", 0)
}

// A server whose data exceed its quota refuses puts, and takes the deletes that bring them back.
// If the data exceed its memory it says how much it needs, and that is enough.
func TestMemory_DirectoryIsTooLarge(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	large, shapes := int64(1<<30), shapes[:2]
	if !*memoryMatrix {
		large, shapes = 256<<20, shapes[:1]
	}
	for _, s := range shapes {
		t.Run(s.name, func(t *testing.T) {
			w := newFiller(testbed.Options{Flags: []string{"--auto-compaction-retention=0"}}.Processes(t, 0), 1, 1)
			n1 := w.Members[0]
			w.limit(n1, large, n1.Found)
			w.fill(n1, s, quotaFor(large))
			n1.Kill()
			limit := large / 2
			if w.MemoryGroup().Limiter() == "cgroup" { // GOMEMLIMIT kills no process, so it stops none
				w.limit(n1, large/6, n1.Serve)
				n1.MustExitWith(cli.Failed)
				need := regexp.MustCompile(`give it about (\d+) MiB`).FindStringSubmatch(lastLine(n1.Exit()))
				if need == nil {
					t.Fatal("it does not say how much memory it needs")
				}
				limit, _ = strconv.ParseInt(need[1], 10, 64)
				limit <<= 20
			}
			w.limit(n1, limit, n1.Serve)
			w.fill(n1, s, quotaFor(large))
			for part := range int64(8) { // there may be no memory to delete all at once
				w.deleteUpTo(n1, fmt.Appendf(nil, "%0*x", s.key, w.keys.Load()*part/8))
			}
			w.empty(n1)
			n1.Put("again", "1", 0)
		})
	}
}

// quotaFor returns the capacity in a container of a size.
func quotaFor(limit int64) int64 { return capacity.Divide(limit / 10 * 9).Quota }

// fillMax ends a test that hangs. The largest ones take minutes.
const fillMax = 15 * time.Minute

// A filler fills servers that have limits of memory: control groups if the test may make them,
// and otherwise GOMEMLIMIT.
type filler struct {
	*testbed.Cluster
	ctx    context.Context
	keys   atomic.Int64
	leases atomic.Int64
}

// newFiller adds founders, and further members that join them. It starts none.
func newFiller(c *testbed.Cluster, founders, members int) *filler {
	join := "--join=" + testbed.Endpoints(addFounders(c, founders)...)
	for k := founders; k < members; k++ {
		m := c.Add(fmt.Sprint("n", k+1))
		m.Flags = append(m.Flags, join)
	}
	for _, m := range c.Members {
		m.Conn() // concurrent clients only look it up
	}
	ctx, cancel := context.WithTimeout(c.Context(), fillMax)
	c.Cleanup(cancel)
	return &filler{Cluster: c, ctx: ctx}
}

// limit calls Serve or Found of a member with a limit, and checks the server's anonymous memory until it ends.
func (w *filler) limit(m *testbed.Member, limit int64, start func(...string)) {
	kind := w.MemoryGroup().Limiter()
	m.Memory = limit
	start()
	pid, every, peak := m.Process().Process.Pid, 2*time.Millisecond, make(chan int64)
	if kind == "cgroup" { // the kernel keeps the limit at every moment
		every = 50 * time.Millisecond
	}
	go func() { peak <- peakMemory(w.T.Context(), pid, every) }()
	w.Cleanup(func() {
		most := <-peak
		w.Logf("%s: at most %d of %d MiB (%s)", m, most>>20, limit>>20, kind)
		if most > limit {
			w.Errorf("%s has exceeded its limit", m)
		}
	})
}

// peakMemory samples the anonymous memory of a process until it or ctx ends, and returns the most.
func peakMemory(ctx context.Context, pid int, every time.Duration) (most int64) {
	statm, err := os.Open(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	defer statm.Close()
	ticker, line := time.NewTicker(every), make([]byte, 128)
	defer ticker.Stop()
	for ; ctx.Err() == nil; <-ticker.C {
		var size, resident, shared int64 // in pages
		n, _ := statm.ReadAt(line, 0)
		if _, _ = fmt.Sscan(string(line[:n]), &size, &resident, &shared); size == 0 { // it has ended
			break
		}
		most = max(most, (resident-shared)*int64(os.Getpagesize()))
	}
	return most
}

// insist repeats a request to a server until it succeeds or the quota refuses it, since the
// leader may change on a busy machine. It returns the error if the server has exited.
func (w *filler) insist(m *testbed.Member, request func() error) error {
	for {
		err := request()
		if err == nil || errors.Is(err, rpctypes.ErrGRPCNoSpace) || w.ctx.Err() != nil || !m.Runs() {
			return err
		}
		<-time.After(10 * time.Millisecond)
	}
}

// fill writes through a server with eight clients until they are refused, which must be when
// the part in memory is near a size.
func (w *filler) fill(m *testbed.Member, s shape, size int64) {
	w.Helper()
	var lease int64
	if s.leased {
		testenv.Check(w, w.insist(m, func() error {
			lease = w.leases.Add(1)
			_, err := pb.NewLeaseClient(m.Conn()).LeaseGrant(w.ctx, &pb.LeaseGrantRequest{ID: lease, TTL: 3600})
			return err
		}))
	}
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			var err error
			for value := make([]byte, s.value); err == nil; {
				txn := &pb.TxnRequest{}
				for range s.batch {
					put := &pb.PutRequest{Key: fmt.Appendf(nil, "%0*x", s.key, w.keys.Add(1)), Value: value, Lease: lease}
					txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
				}
				err = w.insist(m, func() error { _, err := kvOf(m).Txn(w.ctx, txn); return err })
			}
			if !errors.Is(err, rpctypes.ErrGRPCNoSpace) {
				w.Errorf("a put ends with %v", err)
			}
		})
	}
	clients.Wait()
	if w.metric(m, "veche_store_large_bytes") > 0 { // some of them are in memory, beside their engine
		most := w.metric(m, "veche_store_resident_bytes_max")
		size = min(size, max(most, size/4*3))
	}
	if has := w.metric(m, "veche_store_resident_bytes"); w.Failed() || has > size || has < size-1<<20 {
		w.Fatalf("puts are refused at %d bytes, want %d", has, size)
	}
}

// empty deletes all keys and the history.
func (w *filler) empty(m *testbed.Member) { w.deleteUpTo(m, []byte{0}) }

// deleteUpTo deletes the keys before end, and the history.
func (w *filler) deleteUpTo(m *testbed.Member, end []byte) {
	w.Helper()
	testenv.Check(w, w.insist(m, func() error {
		res, err := kvOf(m).DeleteRange(w.ctx, &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: end})
		if err == nil {
			_, err = kvOf(m).Compact(w.ctx, &pb.CompactionRequest{Revision: res.Header.Revision})
		}
		if errors.Is(err, rpctypes.ErrGRPCCompacted) { // by an earlier attempt
			return nil
		}
		return err
	}))
}

// lengthenLog adds commands to the log that change nothing.
func (w *filler) lengthenLog(m *testbed.Member, bytes int64) {
	w.Helper()
	none := &pb.DeleteRangeRequest{Key: make([]byte, 256<<10)}
	for ; bytes > 0; bytes -= int64(len(none.Key)) {
		testenv.Check(w, w.insist(m, func() error { _, err := kvOf(m).DeleteRange(w.ctx, none); return err }))
	}
}

// openBackup begins a backup, and reads only its first piece.
func (w *filler) openBackup(m *testbed.Member) {
	w.Helper()
	conn, err := cli.Dial(w.ctx, m.ClientAddr())
	testenv.Check(w, err)
	w.Cleanup(func() { _ = conn.Close() })
	testenv.Check(w, w.insist(m, func() error {
		stream, err := pb.NewMaintenanceClient(conn).Snapshot(w.ctx, &pb.SnapshotRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		return err
	}))
}

// caughtUp waits until a server has applied all that is committed.
func (w *filler) caughtUp(m *testbed.Member) {
	w.Helper()
	testenv.Check(w, w.insist(m, func() error {
		first, err := view.FetchReport(w.ctx, w.Members[0].ClientAddr())
		if err != nil {
			return err
		}
		if r, err := view.FetchReport(w.ctx, m.ClientAddr()); err != nil || r.Applied < first.Commit {
			return errors.Join(err, errors.New("it is behind"))
		}
		return nil
	}))
}

// metric returns the value of a metric without labels.
func (w *filler) metric(m *testbed.Member, name string) int64 {
	w.Helper()
	_, line, _ := strings.Cut(fetch(w.Cluster, "GET", m.ClientAddr()+"/metrics", ""), "\n"+name+" ")
	var value float64
	_, err := fmt.Sscan(line, &value)
	testenv.Check(w, err)
	return int64(value)
}
