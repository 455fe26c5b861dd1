package etcd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testbed"
)

var (
	crowdSize = flag.Int("crowd", 150, "clients with a connection, a watch and a lease each")
	crowdTTL  = flag.Duration("crowd-ttl", 6*time.Second, "the time to live of their leases")
)

const (
	crowdEvents = 30 // a third each before, during and after the failure
	crowdPause  = 100 * time.Millisecond
	crowdMax    = 10 * time.Minute // then the test hangs
)

// A multitude is many clients that watch one key, and keep a key of their own alive.
type multitude struct {
	t         *testing.T
	endpoints []string
	seen      []atomic.Int64 // of each client: the version of its last event
	moved     atomic.Int64   // clients that have changed their member
	killed    atomic.Bool
	renewed   atomic.Int64 // clients that have renewed since the kill
}

// Goal: a crowd loses no lease and no event when the leader dies. Method: each client has a connection
// of its own, and changes its member if that fails. The leader gets SIGKILL while the watched key
// changes; every client must see every version once and in order, and all keys must outlast a
// further time to live. make crowd runs 15,000 clients.
func TestCrowd_OutlastsTheLeader(t *testing.T) {
	t.Parallel()
	c := start(t, "veche")
	ctx, cancel := context.WithTimeout(t.Context(), crowdMax)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	w := &multitude{t: t, endpoints: c.endpoints, seen: make([]atomic.Int64, *crowdSize)}
	await := func(what string, reached func() bool) {
		t.Helper()
		began := time.Now()
		for !reached() {
			if <-time.After(crowdPause); ctx.Err() != nil || t.Failed() {
				t.Fatalf("never happened: %s", what)
			}
		}
		t.Logf("%s after %v", what, time.Since(began).Round(time.Millisecond))
	}
	// change brings the key to a version, once, also if the outcome of an attempt is unknown.
	change := func(at pb.KVClient, from, to int64) {
		for version := from; version <= to && ctx.Err() == nil; {
			_, err := at.Txn(ctx, &pb.TxnRequest{
				Compare: []*pb.Compare{{Key: []byte("news"), Target: pb.Compare_VERSION, TargetUnion: &pb.Compare_Version{Version: version - 1}}},
				Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("news")}}}},
			})
			if err == nil {
				version++
			}
			<-time.After(crowdPause)
		}
	}
	allSee := func(version int64) func() bool {
		return func() bool {
			for i := range w.seen {
				if w.seen[i].Load() < version {
					return false
				}
			}
			return true
		}
	}

	change(pb.NewKVClient(c.n1.Conn()), 1, 1)
	joining := make(chan struct{}, leaseWorkers)
	for id := range *crowdSize {
		joining <- struct{}{}
		clients.Go(func() { w.run(ctx, id, sync.OnceFunc(func() { <-joining })) })
	}
	change(pb.NewKVClient(c.n1.Conn()), 2, crowdEvents/3)
	await("all have joined", allSee(crowdEvents/3))
	leader := c.Leader()
	survivor := c.Others(leader)[0]
	kv := pb.NewKVClient(survivor.Conn())
	if n := c.metric(t, leader, "veche_client_connections"); n < float64(*crowdSize/members/2) { // an election moves some
		t.Fatalf("the leader has only %v connections", n)
	}
	clients.Go(func() { change(kv, crowdEvents/3+1, crowdEvents) })
	await("the changes continue", func() bool { return w.seen[slices.Index(c.Members, leader)].Load() > crowdEvents/3 })
	leader.Kill()
	w.killed.Store(true)
	outlasted := time.After(*crowdTTL + time.Second)
	await("all have renewed", func() bool { return w.renewed.Load() == int64(*crowdSize) })
	await("all have all events", allSee(crowdEvents))
	<-outlasted
	res, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("alive/"), RangeEnd: []byte("alive0"), CountOnly: true})
	if res.GetCount() != int64(*crowdSize) || w.moved.Load() < int64(*crowdSize/members) {
		t.Errorf("%d of %d keys are left (%v), and %d clients have moved", res.GetCount(), *crowdSize, err, w.moved.Load())
	}
	if n := c.logged("limit reached"); n > 0 {
		t.Errorf("the servers have reported a limit %d times", n)
	}
	t.Logf("%d clients with leases of %v, of which %d have moved", *crowdSize, *crowdTTL, w.moved.Load())
	for _, name := range []string{"veche_client_connections", "veche_client_open_bytes", "process_resident_memory_bytes", "go_memstats_stack_inuse_bytes", "go_memstats_next_gc_bytes", "go_goroutines"} {
		t.Logf("a survivor has %s %.0f", name, c.metric(t, survivor, name))
	}
}

func (w *multitude) dial(member int) *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///"+w.endpoints[member], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		panic(err) // the options are fixed
	}
	return conn
}

// A crowdClient is what a client keeps from one member to the next.
type crowdClient struct {
	id       int
	next     int64 // revision
	joined   func()
	granted  bool
	survived bool // it has renewed since the kill
}

// run is one client until ctx ends. It calls joined when it has its lease, or has failed.
func (w *multitude) run(ctx context.Context, id int, joined func()) {
	defer joined()
	me := &crowdClient{id: id, next: 1, joined: joined}
	for member, moved := id%members, false; ; member = (member + 1 + id/members%2) % members {
		err := w.serve(ctx, me, member)
		if ctx.Err() != nil {
			return
		}
		if code := status.Code(err); code != codes.Unavailable {
			w.t.Errorf("client %d at member %d: %v", id, member, err)
			return
		}
		if !moved {
			moved = true
			w.moved.Add(1)
		}
		<-time.After(crowdPause)
	}
}

// serve renews and watches at one member, until either fails.
func (w *multitude) serve(ctx context.Context, me *crowdClient, member int) error {
	conn := w.dial(member)
	defer conn.Close()
	if lease := int64(me.id + 1); !me.granted {
		_, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: lease, TTL: int64(crowdTTL.Seconds())})
		if err == nil || status.Code(err) == codes.FailedPrecondition { // it exists from an attempt whose outcome was unknown
			_, err = pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: fmt.Appendf(nil, "alive/%d", me.id), Lease: lease})
		}
		if err != nil {
			return err
		}
		me.granted = true
		me.joined()
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var both sync.WaitGroup
	both.Go(func() { cancel(w.watch(ctx, me, conn)) })
	cancel(w.renew(ctx, me, conn))
	both.Wait()
	return context.Cause(ctx)
}

// renew renews the lease three times in its time to live, as etcd's clients do.
func (w *multitude) renew(ctx context.Context, me *crowdClient, conn *grpc.ClientConn) error {
	stream, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
	for err == nil {
		after := w.killed.Load()
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(me.id + 1)}) // Recv has the error
		var res *pb.LeaseKeepAliveResponse
		switch res, err = stream.Recv(); {
		case err != nil:
			return err
		case res.TTL == 0:
			return errors.New("the lease is lost")
		case after && !me.survived:
			me.survived = true
			w.renewed.Add(1)
		}
		select {
		case <-time.After(*crowdTTL / 3):
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

// watch checks that the versions of the key arrive one after the other.
func (w *multitude) watch(ctx context.Context, me *crowdClient, conn *grpc.ClientConn) error {
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		return err
	}
	_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{ // Recv has the error
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("news"), StartRevision: me.next}}})
	for {
		res, err := stream.Recv()
		if err != nil {
			return err
		}
		if res.Canceled {
			return fmt.Errorf("the watch was canceled: %v", res)
		}
		for _, e := range res.Events {
			if want := w.seen[me.id].Add(1); e.Kv.Version != want {
				return fmt.Errorf("got version %d, want %d", e.Kv.Version, want)
			}
			me.next = e.Kv.ModRevision + 1
		}
	}
}

// metric returns a metric of a member that has no labels.
func (c *cluster) metric(t *testing.T, m *testbed.Member, name string) float64 {
	t.Helper()
	res, err := http.Get("http://" + m.ClientAddr() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(res.Body) // a part of it fails below
	found := regexp.MustCompile(`(?m)^` + name + ` (.*)$`).FindSubmatch(text)
	if found == nil {
		t.Fatalf("there is no metric %s in %.200s", name, text)
	}
	n, err := strconv.ParseFloat(string(found[1]), 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
