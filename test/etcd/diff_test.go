package etcd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

var (
	diffCount = flag.Int("diff", diffDefault, "random requests that Veche and etcd are sent")
	diffSeed  = flag.Uint64("diffseed", 1, "the seed of all random requests")
)

const (
	diffDefault = 5000
	diffWatches = 100       // requests between two comparisons of what the watches got
	diffTTL     = 1_000_000 // of leases, in seconds: none ends by itself
)

// seedOf returns the seed. If the test fails, it logs the command that replays it.
func seedOf(t *testing.T) uint64 {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("replay: go test -C test/etcd -run '^%s$' -diffseed %d -diff %d", t.Name(), *diffSeed, *diffCount)
		}
	})
	return *diffSeed
}

// Goal: Veche answers every request about keys, transactions, leases and watches as etcd
// does. Method: send both the same random requests, invalid ones among them, and compare all
// fields and errors but ids, terms and remaining times.
func TestRandomRequests_AreAnsweredAsByEtcd(t *testing.T) {
	compareRandomRequests(t, start(t, "veche"), *diffCount, "")
}

// Goal: the same with values on disk. Method: values on both sides of the length that may go there. CI
// sends fewer requests; any other -diff is taken as it is.
func TestRandomRequests_WithValuesOnDisk(t *testing.T) {
	count := *diffCount
	if count == diffDefault {
		count /= 4
	}
	veche := start(t, "veche", "--values-in-memory", "1")
	compareRandomRequests(t, veche, count, strings.Repeat("v", 256))
	for _, n := range veche.Members {
		if files, err := os.ReadDir(filepath.Join(n.Dir(), "values")); len(files) == 0 { // it is made for the first one
			t.Errorf("%s has no values on disk: %v", n.Name, err)
		}
	}
}

// compareRandomRequests compares a cluster with one of etcd. Most values begin with padding.
func compareRandomRequests(t *testing.T, veche *cluster, count int, padding string) {
	seed := seedOf(t)
	g := &requests{Rand: rand.New(rand.NewPCG(seed, 2)), rev: 1, padding: padding}
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	var sides [2]*diffSide
	for i, c := range []*cluster{veche, start(t, "etcd")} {
		conn := c.dial(c.n1)
		stream, err := pb.NewWatchClient(conn).Watch(ctx)
		if err != nil {
			t.Fatal(err)
		}
		kv := pb.NewKVClient(conn)
		sides[i] = &diffSide{kv: kv, lease: pb.NewLeaseClient(conn), maintenance: pb.NewMaintenanceClient(conn),
			watch: &side{kv: kv, stream: stream, seen: map[int64][]string{}, lost: map[int64]bool{}}}
	}
	sent, refused, differences := 0, 0, 0
	both := func(what any, f func(*diffSide) string) string {
		t.Helper()
		first := make(chan string, 1)
		go func() { first <- f(sides[0]) }()
		b := f(sides[1])
		a := <-first
		g.answered(what, sides[0].rev)
		if a != b {
			for line, rest, more := strings.Cut(a, "\n"); more && strings.HasPrefix(b, line+"\n"); line, rest, more = strings.Cut(a, "\n") {
				a, b = rest, b[len(line)+1:]
			}
			t.Errorf("seed %d, request %d: %v\nveche: %s\netcd:  %s", seed, sent, what, a, b)
			if differences++; differences == 10 {
				t.FailNow()
			}
		}
		return a
	}
	// settle compares what the watches got. It writes first, since etcd tells no progress to a
	// watch that begins after the present.
	settle := func() {
		t.Helper()
		mark := &pb.PutRequest{Key: []byte("a")}
		both(mark, func(s *diffSide) string { return s.send(ctx, mark, g) })
		both("what the watches got", func(s *diffSide) string {
			var out []string
			if err := s.watch.settle(s.rev); err != nil {
				out = append(out, err.Error())
			}
			for id, got := range s.watch.seen {
				for _, event := range netEvents(got) {
					out = append(out, fmt.Sprintf("%d: %s", id, event))
				}
			}
			clear(s.watch.seen)
			slices.SortStableFunc(out, func(a, b string) int { // by watcher
				id := func(s string) string { id, _, _ := strings.Cut(s, ":"); return id }
				return strings.Compare(id(a), id(b))
			})
			s.events += len(out)
			return strings.Join(out, "\n")
		})
	}
	// Without any watcher there is no progress.
	all := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{}}}
	both(all, func(s *diffSide) string { return s.watch.ask(all) })
	for sent = 1; sent <= count; sent++ {
		if sent%diffWatches == 0 {
			settle()
			q := g.watch()
			both(q, func(s *diffSide) string { return s.watch.ask(q) })
			continue
		}
		q := g.request()
		if _, is := q.(*pb.CompactionRequest); is {
			settle() // etcd may drop what a watch has not got yet
		}
		if strings.HasPrefix(both(q, func(s *diffSide) string { return s.send(ctx, q, g) }), "error") {
			refused++
		}
	}
	settle()
	t.Logf("seed %d: %d requests, %d of them refused, %d events", seed, count, refused, sides[0].events)
}

// diffSide is one of the two clusters.
type diffSide struct {
	kv          pb.KVClient
	lease       pb.LeaseClient
	maintenance pb.MaintenanceClient
	watch       *side
	rev         int64 // the present revision
	compacted   int64
	events      int // that its watches got
}

// send sends a request, and returns the answer as text.
func (s *diffSide) send(ctx context.Context, q proto.Message, g *requests) string {
	q = proto.Clone(q) // each is encoded by itself
	var m proto.Message
	var err error
	switch q := q.(type) {
	case *pb.RangeRequest:
		if g.stream {
			m, err = s.readStream(ctx, q)
		} else {
			m, err = s.kv.Range(ctx, q)
		}
	case *pb.PutRequest:
		m, err = s.kv.Put(ctx, q)
	case *pb.DeleteRangeRequest:
		m, err = s.kv.DeleteRange(ctx, q)
	case *pb.TxnRequest:
		m, err = s.kv.Txn(ctx, q)
	case *pb.CompactionRequest:
		if m, err = s.kv.Compact(ctx, q); err == nil {
			s.compacted = q.Revision
		}
	case *pb.LeaseGrantRequest:
		m, err = s.lease.LeaseGrant(ctx, q)
	case *pb.LeaseRevokeRequest:
		m, err = s.lease.LeaseRevoke(ctx, q)
	case *pb.LeaseTimeToLiveRequest:
		var r *pb.LeaseTimeToLiveResponse
		r, err = s.lease.LeaseTimeToLive(ctx, q)
		if r.GetTTL() > diffTTL/2 {
			r.TTL = diffTTL
		}
		slices.SortFunc(r.GetKeys(), slices.Compare)
		m = r
	case *pb.LeaseLeasesRequest:
		var r *pb.LeaseLeasesResponse
		r, err = s.lease.LeaseLeases(ctx, q)
		slices.SortFunc(r.GetLeases(), func(a, b *pb.LeaseStatus) int { return int(a.ID - b.ID) })
		m = r
	case *pb.LeaseKeepAliveRequest:
		m, err = s.keepAlive(ctx, q)
	case *pb.HashKVRequest:
		var r *pb.HashKVResponse
		if r, err = s.maintenance.HashKV(ctx, q); err == nil {
			if max(r.HashRevision, r.CompactRevision) < s.compacted { // etcd keeps the hashes of its last ten compactions
				err = rpctypes.ErrGRPCCompacted
			}
			r.Hash, r.CompactRevision = 0, 0 // etcd keeps some answers, with what was compacted then
		}
		m = r
	}
	if err != nil {
		return "error " + err.Error()
	}
	if h, ok := m.(interface{ GetHeader() *pb.ResponseHeader }); ok {
		s.rev = max(s.rev, h.GetHeader().GetRevision())
	}
	clearIDs(m.ProtoReflect())
	// The text of package prototext has random spaces, so that programs do not compare it.
	return strings.Join(strings.Fields(prototext.Format(m)), " ")
}

func (s *diffSide) keepAlive(ctx context.Context, q *pb.LeaseKeepAliveRequest) (proto.Message, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := s.lease.LeaseKeepAlive(ctx)
	if err == nil {
		err = stream.Send(q)
	}
	if err != nil {
		return nil, err
	}
	return stream.Recv()
}

// readStream returns the answer of a RangeStream as one.
func (s *diffSide) readStream(ctx context.Context, q *pb.RangeRequest) (proto.Message, error) {
	stream, err := s.kv.RangeStream(ctx, q)
	if err != nil {
		return nil, err
	}
	all := &pb.RangeResponse{}
	for {
		m, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return all, nil
		case err != nil:
			return nil, err
		case all.Header != nil:
			return nil, errors.New("there is more after the last part")
		}
		proto.Merge(all, m.RangeResponse)
	}
}

// clearIDs removes what differs between two clusters from all headers in a message. It also
// removes the lease of a key without its value: etcd 3.7 omits it, unless it sorts by value.
func clearIDs(m protoreflect.Message) {
	switch m := m.Interface().(type) {
	case *pb.ResponseHeader:
		m.ClusterId, m.MemberId, m.RaftTerm = 0, 0, 0
		return
	case *mvccpb.KeyValue:
		if len(m.Value) == 0 {
			m.Lease = 0
		}
		return
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				clearIDs(v.List().Get(i).Message())
			}
		default:
			clearIDs(v.Message())
		}
		return true
	})
}

// netEvents removes what etcd tells of keys that one transaction has changed more than once,
// except for the result: Veche tells only that. Each event is a line that side.note made.
func netEvents(lines []string) (net []string) {
	type change struct{ revision, key string }
	first, last := map[change]string{}, map[change]int{}
	changeOf := func(line string) (c change, created bool) {
		var what, kv, create string
		if n, _ := fmt.Sscan(line, &what, &kv, &create, &c.revision); n < 4 || what != "PUT" && what != "DELETE" {
			return c, false
		}
		c.key, _, _ = strings.Cut(kv, "=")
		return c, what == "PUT" && create == c.revision
	}
	for i, line := range lines {
		c, _ := changeOf(line)
		if _, seen := first[c]; !seen {
			first[c] = line
		}
		last[c] = i
	}
	for i, line := range lines {
		c, _ := changeOf(line)
		_, created := changeOf(first[c])
		if c.key != "" && (last[c] != i || created && strings.HasPrefix(line, "DELETE")) {
			continue
		}
		net = append(net, line)
	}
	return net
}

// requests makes random requests.
type requests struct {
	*rand.Rand
	rev     int64 // the present revision
	stream  bool  // the last Range is sent as a RangeStream
	padding string
	// recreated are the revisions in which a key may have been deleted and put again.
	recreated []int64
}

// answered notes the revision after a request.
func (g *requests) answered(q any, revision int64) {
	if txn, is := q.(*pb.TxnRequest); is && revision > g.rev && deletesAll(txn) {
		g.recreated = append(g.recreated, revision)
	}
	g.rev = max(g.rev, revision)
}

// oneIn returns true once in n times.
func (g *requests) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *requests) key() []byte {
	keys := []string{"a", "aa", "ab", "b", "b\x00", "c", "d", "e", "\x00", "\xff", "\xff\xff"}
	if g.oneIn(100) {
		return nil
	}
	return []byte(keys[g.IntN(len(keys))])
}

func (g *requests) end() []byte {
	ends := []string{"", "", "", "", "\x00", "a", "b", "c", "e", "\xff"}
	return []byte(ends[g.IntN(len(ends))])
}

func (g *requests) value() []byte {
	n := g.IntN(10)
	return fmt.Appendf(nil, "%s%d", g.padding[:min(len(g.padding), 253+n)], n)
}

func (g *requests) revision() int64 { return g.rev + 1 - g.Int64N(30) }

// compactable returns a revision for a compaction. etcd 3.7 loses a key that was deleted and put again in that
// very revision, and exits when the key is read.
func (g *requests) compactable() int64 {
	revision := g.rev + 1 - g.Int64N(80)
	for slices.Contains(g.recreated, revision) {
		revision--
	}
	return revision
}

func (g *requests) leaseID() int64 { return 1 + g.Int64N(6) }

func (g *requests) request() proto.Message {
	g.stream = false
	switch n := g.IntN(100); {
	case n < 25:
		q := g.rangeRequest()
		if g.stream = g.oneIn(3); q.SortOrder == pb.RangeRequest_NONE {
			// Veche refuses a stream that is sorted by another field, with or without a direction.
			q.SortTarget = pb.RangeRequest_KEY
		}
		return q
	case n < 45:
		return g.put()
	case n < 52:
		return g.deleteRange()
	case n < 84:
		return g.txn(0)
	case n < 85:
		return &pb.CompactionRequest{Revision: g.compactable(), Physical: g.oneIn(2)}
	case n < 90:
		ttl := int64(diffTTL)
		if g.oneIn(10) {
			ttl = 9_000_000_001
		}
		return &pb.LeaseGrantRequest{ID: g.leaseID(), TTL: ttl}
	case n < 92:
		return &pb.LeaseRevokeRequest{ID: g.leaseID()}
	case n < 96:
		return &pb.LeaseTimeToLiveRequest{ID: g.leaseID(), Keys: g.oneIn(2)}
	case n < 97:
		return &pb.LeaseLeasesRequest{}
	case n < 98:
		return &pb.HashKVRequest{Revision: max(0, g.revision())}
	}
	return &pb.LeaseKeepAliveRequest{ID: g.leaseID()}
}

func (g *requests) rangeRequest() *pb.RangeRequest {
	q := &pb.RangeRequest{Key: g.key(), RangeEnd: g.end(), Limit: g.Int64N(8) - 1, Serializable: g.oneIn(3),
		KeysOnly: g.oneIn(6), CountOnly: g.oneIn(6)}
	if g.oneIn(3) {
		q.Revision = g.revision()
	}
	if g.oneIn(3) {
		q.SortOrder, q.SortTarget = pb.RangeRequest_SortOrder(g.IntN(3)), pb.RangeRequest_SortTarget(g.IntN(5))
	}
	if g.oneIn(50) {
		q.SortTarget = 7
	}
	for _, bound := range []*int64{&q.MinModRevision, &q.MaxModRevision, &q.MinCreateRevision, &q.MaxCreateRevision} {
		if g.oneIn(12) {
			*bound = g.revision()
		}
	}
	return q
}

func (g *requests) put() *pb.PutRequest {
	p := &pb.PutRequest{Key: g.key(), PrevKv: g.oneIn(2), IgnoreValue: g.oneIn(10), IgnoreLease: g.oneIn(10)}
	if !p.IgnoreValue || g.oneIn(20) {
		p.Value = g.value()
	}
	if !p.IgnoreLease && g.oneIn(3) || g.oneIn(50) {
		p.Lease = g.leaseID()
	}
	return p
}

func (g *requests) deleteRange() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: g.key(), RangeEnd: g.end(), PrevKv: g.oneIn(2)}
}

func (g *requests) txn(depth int) *pb.TxnRequest {
	q := &pb.TxnRequest{}
	for range g.IntN(3) {
		q.Compare = append(q.Compare, g.compare())
	}
	for _, ops := range []*[]*pb.RequestOp{&q.Success, &q.Failure} {
		for range g.IntN(4) {
			*ops = append(*ops, g.op(depth))
		}
	}
	if depth == 0 && g.oneIn(50) { // about as long and as deep as is allowed
		for left := 128 + g.IntN(4); left > 0; {
			n := min(left, 1+g.IntN(g.IntN(60)+1))
			left -= n
			outer := &pb.TxnRequest{}
			for range n {
				outer.Success = append(outer.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("a")}}})
			}
			outer.Success[g.IntN(n)] = &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: q}}
			q = outer
		}
	}
	if depth == 0 && deletesAll(q) {
		keepNothing(q)
	}
	return q
}

func (g *requests) compare() *pb.Compare {
	c := &pb.Compare{Key: g.key(), RangeEnd: g.end(), Result: pb.Compare_CompareResult(g.IntN(4)), Target: pb.Compare_CompareTarget(g.IntN(5))}
	switch target := c.Target; {
	case g.oneIn(20): // none
	case target == pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: g.Int64N(4)}
	case target == pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: max(0, g.revision())}
	case target == pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: max(0, g.revision())}
	case target == pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: g.value()}
	case target == pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: g.leaseID() - 1}
	}
	return c
}

func (g *requests) op(depth int) *pb.RequestOp {
	switch n := g.IntN(100); {
	case n < 1:
		return &pb.RequestOp{}
	case n < 30:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: g.rangeRequest()}}
	case n < 60:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: g.put()}}
	case n < 80 || depth == 5:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: g.deleteRange()}}
	}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: g.txn(depth + 1)}}
}

func (g *requests) watch() *pb.WatchRequest {
	if g.oneIn(2) {
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: 1 + g.Int64N(40)}}}
	}
	q := &pb.WatchCreateRequest{Key: g.key(), RangeEnd: g.end(), PrevKv: g.oneIn(2), Fragment: g.oneIn(2)}
	if g.oneIn(2) {
		q.StartRevision = max(-1, g.revision())
	}
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}}
}

// deletesAll reports whether a transaction may delete all keys from one on.
func deletesAll(q *pb.TxnRequest) bool {
	return slices.ContainsFunc(slices.Concat(q.Success, q.Failure), func(o *pb.RequestOp) bool {
		return string(o.GetRequestDeleteRange().GetRangeEnd()) == "\x00" || o.GetRequestTxn() != nil && deletesAll(o.GetRequestTxn())
	})
}

// keepNothing changes the puts that keep a value or a lease, which Veche refuses if the
// transaction has deleted it.
func keepNothing(q *pb.TxnRequest) {
	for _, o := range slices.Concat(q.Success, q.Failure) {
		if p := o.GetRequestPut(); p != nil {
			p.IgnoreValue, p.IgnoreLease = false, false
		}
		if o.GetRequestTxn() != nil {
			keepNothing(o.GetRequestTxn())
		}
	}
}
