package etcd

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

var leases = flag.Int("leases", 10_000, "how many leases end at once")

const (
	leaseWorkers = 64
	writePause   = 10 * time.Millisecond
)

// leaseTTL returns a time to live within which all leases are usually granted.
func leaseTTL() time.Duration { return 10*time.Second + time.Duration(*leases)*2*time.Millisecond }

// Goal: leases that end together are gone soon, and writes go on meanwhile. Method: grant
// many with a key each, renew all at once, and then write every 10 ms until no key is left;
// make bench does the same with etcd, which ends 1,000 a second.
func TestLeases_ManyEndAtOnce(t *testing.T) {
	t.Parallel()
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "leases that end at once\tleases\tlast one ms too late\twrites: median ms\tlongest ms")
	late := map[string]time.Duration{}
	for _, kind := range measured() {
		c := start(t, kind)
		var writes []time.Duration
		late[kind], writes = c.endLeases(t)
		slices.Sort(writes)
		fmt.Fprintf(w, "%s\t%d\t%.0f\t%.1f\t%.1f\n", kind, *leases, ms(late[kind]), ms(writes[len(writes)/2]), ms(writes[len(writes)-1]))
		for _, n := range c.Members {
			n.Kill()
		}
	}
	w.Flush()
	if late["veche"] < -time.Second || bench && late["veche"] > late["etcd"] {
		t.Errorf("the last lease ended %v too late, etcd's %v", late["veche"], late["etcd"])
	}
}

// endLeases returns how much too late the last lease has ended, and how long writes took
// while leases ended.
func (c *cluster) endLeases(t *testing.T) (late time.Duration, writes []time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	conn := c.dial(c.statusLeader())
	kv, lease := pb.NewKVClient(conn), pb.NewLeaseClient(conn)
	var all sync.WaitGroup
	for worker := range leaseWorkers {
		all.Go(func() {
			for id := int64(worker + 1); id <= int64(*leases); id += leaseWorkers {
				_, err := lease.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: int64(leaseTTL().Seconds())})
				if err == nil {
					_, err = kv.Put(ctx, &pb.PutRequest{Key: fmt.Appendf(nil, "leased/%d", id), Lease: id})
				}
				if err != nil {
					t.Errorf("%s: lease %d: %v", c.kind, id, err)
					return
				}
			}
		})
	}
	granted := make(chan struct{})
	go func() { defer close(granted); all.Wait() }()
	for granting := true; granting; {
		select {
		case <-granted:
			granting = false
		case <-time.After(leaseTTL() / 3): // on a busy machine the first ones would end before the last are granted
			c.renewLeases(ctx, t, lease)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
	if missing := c.renewLeases(ctx, t, lease); missing > 0 {
		t.Fatalf("%s: %d leases have ended early", c.kind, missing)
	}
	renewed := time.Now()
	<-time.After(time.Until(renewed.Add(leaseTTL() - time.Second)))
	for {
		begin := time.Now()
		if _, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("meanwhile")}); err != nil {
			t.Fatal(err)
		}
		writes = append(writes, time.Since(begin))
		res, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("leased/"), RangeEnd: []byte("leased0"), CountOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		if res.Count == 0 {
			return time.Since(renewed) - leaseTTL(), writes
		}
		<-time.After(writePause)
	}
}

// renewLeases renews all leases, and returns how many do not exist.
func (c *cluster) renewLeases(ctx context.Context, t *testing.T, lease pb.LeaseClient) (missing int) {
	t.Helper()
	stream, err := lease.LeaseKeepAlive(ctx)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for id := range int64(*leases) {
			_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: id + 1})
		}
		_ = stream.CloseSend()
	}()
	for range *leases {
		if res, err := stream.Recv(); err != nil {
			t.Fatalf("%s: renew a lease: %v, %v", c.kind, res, err)
		} else if res.TTL == 0 {
			missing++
		}
	}
	return missing
}
