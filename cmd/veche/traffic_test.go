package main

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const (
	trafficPause = 100 * time.Millisecond // between two requests of a client
	trafficWait  = 2 * time.Second        // for an answer
	trafficTTL   = 2                      // seconds, which is the shortest
)

// traffic is clients that write, read, watch and keep a lease at some members, and remember what they were promised.
type traffic struct {
	c     *testbed.Cluster
	conns []*grpc.ClientConn
	stop  func()

	mu      sync.Mutex       // guards: the rest
	acked   map[string]int64 // the revision of each acknowledged write
	newest  int64            // see revision
	watched map[string]int64 // the revision of each event
	renewed int
	final   error // the first failure that etcd's clients do not repeat
}

func startTraffic(c *testbed.Cluster, at ...*testbed.Member) *traffic {
	x := &traffic{c: c, acked: map[string]int64{}, watched: map[string]int64{}}
	for _, m := range at {
		x.conns = append(x.conns, m.Conn())
	}
	ctx, cancel := context.WithCancel(c.Context())
	var all sync.WaitGroup
	x.stop = func() { cancel(); all.Wait() }
	c.Cleanup(x.stop)
	for _, step := range []trafficStep{x.write, x.read, x.watcher(), x.lessee()} {
		all.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				once, cancel := context.WithTimeout(ctx, trafficWait)
				step(once, x.conns[n%len(x.conns)], n)
				cancel()
				<-time.After(trafficPause)
			}
		})
	}
	x.awaitWrites()
	return x
}

// A trafficStep is the n-th request of a client. Each goes to the next member.
type trafficStep func(ctx context.Context, conn *grpc.ClientConn, n int)

func (x *traffic) locked(f func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	f()
}

// succeeded reports whether a request has. It keeps a failure that is not to be repeated.
func (x *traffic) succeeded(err error) bool {
	if err != nil && status.Code(err) != codes.Unavailable {
		x.locked(func() {
			if x.final == nil {
				x.final = err
			}
		})
	}
	return err == nil
}

// revision returns the highest revision that an answer has had. A request that begins now must see it.
// The revisions are thus an order of all requests that agrees with real time, which makes them linearizable.
func (x *traffic) revision() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.newest
}

func (x *traffic) write(ctx context.Context, conn *grpc.ClientConn, n int) {
	key, before := fmt.Sprint("own/", n), x.revision()
	res, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(key)})
	if !x.succeeded(err) {
		return
	}
	if res.Header.Revision <= before {
		x.c.Errorf("a write gets revision %d after an answer with %d", res.Header.Revision, before)
	}
	x.locked(func() { x.acked[key], x.newest = res.Header.Revision, max(x.newest, res.Header.Revision) })
}

func (x *traffic) read(ctx context.Context, conn *grpc.ClientConn, _ int) {
	before := x.revision()
	res, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("own/"), RangeEnd: []byte("own0")})
	if !x.succeeded(err) {
		return
	}
	if res.Header.Revision < before {
		x.c.Errorf("a read sees revision %d after an answer with %d", res.Header.Revision, before)
	}
	has := map[string]int64{}
	for _, kv := range res.Kvs {
		has[string(kv.Key)] = kv.ModRevision
	}
	x.locked(func() {
		x.newest = max(x.newest, res.Header.Revision)
		for key, revision := range x.acked {
			if revision <= res.Header.Revision && has[key] != revision {
				x.c.Errorf("a read at revision %d lacks the write of %s at %d", res.Header.Revision, key, revision)
			}
		}
	})
}

// watcher returns a step that goes on watching where the last one has ended.
func (x *traffic) watcher() trafficStep {
	var last int64
	return func(ctx context.Context, conn *grpc.ClientConn, _ int) {
		create := &pb.WatchCreateRequest{Key: []byte("own/"), RangeEnd: []byte("own0"), StartRevision: last + 1}
		stream, err := pb.NewWatchClient(conn).Watch(ctx)
		if err != nil {
			return
		}
		// Recv has the error of Send.
		_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
		for res, err := stream.Recv(); err == nil; res, err = stream.Recv() {
			if res.Canceled {
				last = max(last, res.CompactRevision-1) // finish finds what is missed
				return
			}
			for _, e := range res.Events {
				if e.Kv.ModRevision <= last {
					x.c.Errorf("a watch tells revision %d after %d", e.Kv.ModRevision, last)
				}
				last = e.Kv.ModRevision
				x.locked(func() { x.watched[string(e.Kv.Key)] = last })
			}
		}
	}
}

// lessee returns a step that renews a lease, which must last for its TTL from each request that was answered.
func (x *traffic) lessee() trafficStep {
	var id int64
	var until time.Time
	return func(ctx context.Context, conn *grpc.ClientConn, _ int) {
		leases, sent := pb.NewLeaseClient(conn), time.Now()
		if id == 0 {
			res, _ := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: trafficTTL}) // the next step tries again
			id, until = res.GetID(), sent.Add(trafficTTL*time.Second)
			return
		}
		stream, err := leases.LeaseKeepAlive(ctx)
		if err != nil {
			return
		}
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: id}) // Recv has the error
		switch res, err := stream.Recv(); {
		case err != nil:
		case res.TTL > 0:
			until = sent.Add(trafficTTL * time.Second)
			x.locked(func() { x.renewed++ })
		case time.Now().Before(until):
			x.c.Errorf("a lease has ended %v too early", time.Until(until))
			fallthrough
		default:
			id = 0
		}
	}
}

// awaitWrites waits for as many further writes as there are members, which may take three seconds.
func (x *traffic) awaitWrites() {
	x.c.Helper()
	count := func() (n int) { x.locked(func() { n = len(x.acked) }); return n }
	goal, began := count()+len(x.conns), time.Now()
	x.c.Until("writes are acknowledged", func() bool { return count() >= goal })
	if took := time.Since(began); took > 3*time.Second {
		x.c.Errorf("the writes have taken %v", took)
	}
}

// mustAllBeRepeatable fails the test if a read or a write has failed in a way that etcd's clients do not repeat.
func (x *traffic) mustAllBeRepeatable() {
	x.c.Helper()
	x.locked(func() {
		if x.final != nil {
			x.c.Errorf("a request has failed that no client repeats: %v", x.final)
		}
	})
}

// finish stops the clients. The watch must have told each acknowledged write, and the members must all have it,
// hold the same keys, take a further write, and stop without an error.
func (x *traffic) finish(members ...*testbed.Member) {
	x.c.Helper()
	x.awaitWrites()
	var acked map[string]int64
	x.locked(func() { acked = maps.Clone(x.acked) })
	x.c.Until("the watch has told all writes, and the lease was renewed", func() (done bool) {
		x.locked(func() { done = x.renewed > 0 && firstMissing(acked, x.watched) == "" })
		return done
	})
	x.stop()
	for _, m := range members {
		m.Put("own/last", m.Name, 0)
	}
	var first map[string]int64
	for _, m := range members {
		res, err := kvOf(m).Range(x.c.Context(), &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, KeysOnly: true})
		testenv.Check(x.c, err)
		has := map[string]int64{}
		for _, kv := range res.Kvs {
			has[string(kv.Key)] = kv.ModRevision
		}
		if key := firstMissing(x.acked, has); key != "" {
			x.c.Errorf("%s has %s at revision %d; it was acknowledged at %d", m, key, has[key], x.acked[key])
		}
		if first == nil {
			first = has
		} else if !maps.Equal(has, first) {
			x.c.Errorf("%s has other keys than %s", m, members[0])
		}
	}
	x.c.StopAll()
}

// firstMissing returns a key that has another revision among some keys or is absent there, or else "".
func firstMissing(revisions, among map[string]int64) string {
	for key, revision := range revisions {
		if among[key] != revision {
			return key
		}
	}
	return ""
}

// withShortLogs makes servers whose logs cutLog can cut.
var withShortLogs = testbed.Options{Flags: []string{"--snapshot-bytes=64KiB", "--max-log-bytes=512KiB"}}

// cutLog writes until a member has cut its log, so that a newcomer needs a snapshot.
func cutLog(c *testbed.Cluster, m *testbed.Member) {
	c.Until("the log is cut", func() bool {
		m.Put("filler", strings.Repeat("x", 64<<10), 0)
		return m.Status().Cut > 0
	})
}
