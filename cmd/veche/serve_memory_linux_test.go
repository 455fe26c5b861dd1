package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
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

	"veche/cluster"
	"veche/internal/consensus/capacity"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/secure"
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
	t.Parallel()
	limits, shapes := []int64{256 << 20, 1 << 30}, shapes
	if !*memoryMatrix {
		limits, shapes = []int64{96 << 20}, shapes[:2]
	}
	if testing.Short() {
		shapes = shapes[:1]
	}
	for _, limit := range limits {
		for _, s := range shapes {
			t.Run(fmt.Sprintf("%dMiB/%s", limit>>20, s.name), func(t *testing.T) {
				w := newTight(t, 3, 3, "--quota-backend-bytes=-1", "--auto-compaction-retention=0", "--max-log-bytes=4GiB", "--snapshot-bytes=2GiB")
				for i := range 3 {
					w.launchWith(i, limit)
				}
				w.until("all follow", view.AllFollow)
				w.fill(0, s, quotaFor(limit))
				w.caughtUp(2)
				w.says(0, `the store has reached (80|95) % of its quota`)
				w.Kill(2)
				w.openBackup(0)
				w.empty(0)
				w.fill(1, s, quotaFor(limit))
				for i := range 2 { // so that no log reaches back to the absent member
					w.lengthenLog(i, limit/10)
				}
				w.launchWith(2, limit)
				w.caughtUp(2)
				w.says(2, "loads the snapshot of")
				w.empty(2)
				w.put(2, "again")
			})
		}
	}
}

// The quota follows a small learner, also while that is down, until it is removed. The learner
// catches up on a log that is larger than its memory. If a restarted leader lets the store outgrow it, it pauses.
func TestMemory_SmallestMemberCounts(t *testing.T) {
	t.Parallel()
	const small, large = 96 << 20, 8 << 30
	w := newTight(t, 1, 2, "--auto-compaction-retention=0")
	w.Nodes[1].Args = []string{"--learner"}
	w.launchWith(0, large)
	w.put(0, "first")
	w.launchWith(1, small)
	w.until("the limit falls", func([]view.Member) bool { return w.metric(0, "veche_store_resident_bytes_max") == quotaFor(small) })
	w.fill(0, shapes[0], quotaFor(small))
	w.says(0, `has set the quota of the store" bytes=\d+ origin="the memory of n2"`)
	w.caughtUp(1)
	w.Kill(1)
	w.lengthenLog(0, small)
	w.launchWith(1, small)
	w.caughtUp(1)
	w.Kill(1)
	w.fill(0, shapes[0], quotaFor(small))

	w.Kill(0)
	w.launchWith(0, 3*small)
	w.fill(0, shapes[0], quotaFor(3*small))
	w.launchWith(1, small)
	w.says(0, `a member lacks room for the store and has paused.*member=n2`)
	w.empty(0) // snapshots keep the deleted keys until the next compaction, so the learner must take none yet
	w.lengthenLog(0, small/4)
	if w.metric(0, "veche_store_resident_bytes_max") == quotaFor(small) {
		t.Fatal("the learner counts as having room")
	}
	w.put(0, "later")
	w.empty(0)
	w.caughtUp(1)
	w.until("the limit falls again", func([]view.Member) bool { return w.metric(0, "veche_store_resident_bytes_max") == quotaFor(small) })
	w.must(0, "member", "remove", "n2")
	w.until("the quota rises", func([]view.Member) bool { return w.metric(0, "etcd_server_quota_backend_bytes") > quotaFor(small) })
	w.put(0, "again")
}

// A server whose data exceed its quota refuses puts, and takes the deletes that bring them back.
// If the data exceed its memory it says how much it needs, and that is enough.
func TestMemory_DirectoryIsTooLarge(t *testing.T) {
	t.Parallel()
	large, shapes := int64(1<<30), shapes[:2]
	if !*memoryMatrix {
		large, shapes = 256<<20, shapes[:1]
	}
	for _, s := range shapes {
		t.Run(s.name, func(t *testing.T) {
			w := newTight(t, 1, 1, "--auto-compaction-retention=0")
			w.launchWith(0, large)
			w.fill(0, s, quotaFor(large))
			w.Kill(0)
			limit := large / 2
			if w.MemoryLimiter() == "cgroup" { // GOMEMLIMIT kills no process, so it stops none
				w.launchWith(0, large/6)
				code, last := w.ended(0)
				need := regexp.MustCompile(`give it about (\d+) MiB`).FindStringSubmatch(last)
				if code != cli.Failed || need == nil {
					t.Fatalf("it ends with %d: %s", code, last)
				}
				limit, _ = strconv.ParseInt(need[1], 10, 64)
				limit <<= 20
			}
			w.launchWith(0, limit)
			w.fill(0, s, quotaFor(large))
			for part := range int64(8) { // there may be no memory to delete all at once
				w.deleteUpTo(0, fmt.Appendf(nil, "%0*x", s.key, w.keys.Load()*part/8))
			}
			w.empty(0)
			w.put(0, "again")
		})
	}
}

// quotaFor returns the capacity in a container of a size.
func quotaFor(limit int64) int64 { return capacity.Divide(limit / 10 * 9).Quota }

// tight is a town whose servers have limits of memory: control groups if the test may make them,
// and otherwise GOMEMLIMIT.
type tight struct {
	*town
	keys   atomic.Int64
	leases atomic.Int64
}

func newTight(t *testing.T, founders, nodes int, serve ...string) *tight {
	return newTightCluster(t, cluster.Options{Nodes: nodes, Founders: founders, Serve: serve})
}

func newTightCluster(t *testing.T, opts cluster.Options) *tight {
	c := testCluster(t, opts)
	ctx, cancel := context.WithTimeout(c.Context(t.Context()), 15*time.Minute)
	t.Cleanup(cancel)
	clients, err := cluster.Dial(ctx, c.Endpoints())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(clients.Close)
	return &tight{town: &town{Cluster: c, t: t, ctx: ctx, clients: clients}}
}

// launchWith starts a server with a limit, and checks its anonymous memory until it ends.
func (w *tight) launchWith(i int, limit int64) {
	t, name := w.t, w.Nodes[i].Name
	kind := w.MemoryLimiter()
	w.Opts.Memory = limit
	w.launch(i)
	pid, every, peak := w.PID(i), 2*time.Millisecond, make(chan int64)
	if kind == "cgroup" { // the kernel keeps the limit at every moment
		every = 50 * time.Millisecond
	}
	go func() { peak <- peakMemory(t.Context(), pid, every) }()
	t.Cleanup(func() {
		most := <-peak
		t.Logf("%s: at most %d of %d MiB (%s)", name, most>>20, limit>>20, kind)
		if most > limit {
			t.Errorf("%s has exceeded its limit", name)
		}
	})
}

func (w *tight) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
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
func (w *tight) insist(i int, request func() error) error {
	for {
		err := request()
		if err == nil || errors.Is(err, rpctypes.ErrGRPCNoSpace) || w.ctx.Err() != nil || !w.Up(i) {
			return err
		}
		cluster.Pause(w.ctx, 10*time.Millisecond)
	}
}

// fill writes through a server with eight clients until they are refused, which must be when
// the part in memory is near a size.
func (w *tight) fill(i int, s shape, size int64) {
	w.t.Helper()
	var lease int64
	if s.leased {
		conn, err := cli.Dial(w.ctx, w.Nodes[i].Client)
		w.check(err)
		defer conn.Close()
		w.check(w.insist(i, func() error {
			lease = w.leases.Add(1)
			_, err := pb.NewLeaseClient(conn).LeaseGrant(w.ctx, &pb.LeaseGrantRequest{ID: lease, TTL: 3600})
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
				err = w.insist(i, func() error { _, err := w.clients.KV[i].Txn(w.ctx, txn); return err })
			}
			if !errors.Is(err, rpctypes.ErrGRPCNoSpace) {
				w.t.Errorf("a put ends with %v", err)
			}
		})
	}
	clients.Wait()
	if w.metric(i, "veche_store_large_bytes") > 0 { // some of them are in memory, beside their engine
		most := w.metric(i, "veche_store_resident_bytes_max")
		size = min(size, max(most, size/4*3))
	}
	if has := w.metric(i, "veche_store_resident_bytes"); w.t.Failed() || has > size || has < size-1<<20 {
		w.t.Fatalf("puts are refused at %d bytes, want %d", has, size)
	}
}

// empty deletes all keys and the history.
func (w *tight) empty(i int) { w.deleteUpTo(i, []byte{0}) }

// deleteUpTo deletes the keys before end, and the history.
func (w *tight) deleteUpTo(i int, end []byte) {
	w.t.Helper()
	w.check(w.insist(i, func() error {
		res, err := w.clients.KV[i].DeleteRange(w.ctx, &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: end})
		if err == nil {
			_, err = w.clients.KV[i].Compact(w.ctx, &pb.CompactionRequest{Revision: res.Header.Revision})
		}
		if errors.Is(err, rpctypes.ErrGRPCCompacted) { // by an earlier attempt
			return nil
		}
		return err
	}))
}

// lengthenLog adds commands to the log that change nothing.
func (w *tight) lengthenLog(i int, bytes int64) {
	w.t.Helper()
	none := &pb.DeleteRangeRequest{Key: make([]byte, 256<<10)}
	for ; bytes > 0; bytes -= int64(len(none.Key)) {
		w.check(w.insist(i, func() error { _, err := w.clients.KV[i].DeleteRange(w.ctx, none); return err }))
	}
}

// openBackup begins a backup, and reads only its first piece.
func (w *tight) openBackup(i int) {
	w.t.Helper()
	conn, err := cli.Dial(w.ctx, w.Nodes[i].Client)
	w.check(err)
	w.t.Cleanup(func() { _ = conn.Close() })
	w.check(w.insist(i, func() error {
		stream, err := pb.NewMaintenanceClient(conn).Snapshot(w.ctx, &pb.SnapshotRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		return err
	}))
}

// caughtUp waits until a server has applied all that is committed.
func (w *tight) caughtUp(i int) {
	w.t.Helper()
	w.check(w.insist(i, func() error {
		first, err := view.FetchReport(w.ctx, w.Nodes[0].Client)
		if err != nil {
			return err
		}
		if r, err := view.FetchReport(w.ctx, w.Nodes[i].Client); err != nil || r.Applied < first.Commit {
			return errors.Join(err, errors.New("it is behind"))
		}
		return nil
	}))
}

// says waits for a line in the log of a server.
func (w *tight) says(i int, pattern string) {
	w.t.Helper()
	line := regexp.MustCompile(pattern)
	w.until("the log has "+pattern, func([]view.Member) bool { return line.MatchString(w.Log(i)) })
}

// metric returns the value of a metric without labels.
func (w *tight) metric(i int, name string) int64 {
	w.t.Helper()
	req, err := http.NewRequestWithContext(w.ctx, http.MethodGet, "http://"+w.Nodes[i].Client+"/metrics", nil)
	w.check(err)
	dial := secure.FromContext(w.ctx).URLDialer((&net.Dialer{}).DialContext, "http/1.1")
	res, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
	w.check(err)
	text, err := io.ReadAll(res.Body)
	w.check(errors.Join(err, res.Body.Close()))
	_, line, _ := strings.Cut(string(text), "\n"+name+" ")
	var value float64
	_, err = fmt.Sscan(line, &value)
	w.check(err)
	return int64(value)
}
