package etcd

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

const (
	writeEvery = 2 * time.Millisecond  // how finely the gap is seen
	writeMax   = 10 * time.Second      // etcd's own bound on a request is 7 s
	inflight   = 2000                  // writes that wait for a leader: 4 s of them
	failMax    = 20 * time.Second      // then there is no new leader
	quickest   = 50 * time.Millisecond // what Veche promises for the median on an idle machine
)

var (
	failures = flag.Int("failures", 5, "how often the leader fails in the test of fail-over")
	frozen   = flag.Bool("frozen", false, "freeze the leader in the test of fail-over, instead of killing it")
)

// Goal: when the leader's process dies, a write is acknowledged again in less
// time than with etcd. Method: kill the leaders of a cluster of each, with their
// defaults, in turn on the same machine, while a client writes to the others.
// Only make bench compares the times; the cause, that no timeout is awaited, is always checked.
// With -frozen the leaders get SIGSTOP, and the cause must be the timeout.
func TestFailover_SoonerThanEtcd(t *testing.T) {
	kills, failure, cause := max(1, *failures), "kill -9", "the leader's process closed its connections"
	if *frozen {
		failure, cause = "SIGSTOP", "its election timeout passed"
	}
	took := map[string][]time.Duration{}
	var clusters []*cluster
	for _, kind := range measured() {
		clusters = append(clusters, start(t, kind))
	}
	for range kills {
		for _, c := range clusters {
			took[c.kind] = append(took[c.kind], c.failOver(t))
		}
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, failure+" of the leader to the first acknowledged write\tfailures\tmin ms\tmedian ms\tmax ms")
	for _, c := range clusters {
		d := took[c.kind]
		slices.Sort(d)
		fmt.Fprintf(w, "%s, %d members, its defaults\t%d\t%.1f\t%.1f\t%.1f\n", c.kind, members, len(d), ms(d[0]), ms(d[len(d)/2]), ms(d[len(d)-1]))
	}
	w.Flush()
	clusters[0].Await(func(context.Context) error { // the log is written in the background
		if n := clusters[0].logged(cause); n < kills {
			return fmt.Errorf("%q was logged %d times in %d failures", cause, n, kills)
		}
		return nil
	})
	if !bench {
		return
	}
	if v, e := took["veche"][kills/2], took["etcd"][kills/2]; v >= e {
		t.Errorf("the median of Veche is %v, etcd's %v", v, e)
	}
	if v := took["veche"][kills/2]; v > quickest && !*frozen {
		t.Logf("the median of %v is above %v: the machine was busy, or something has become slower", v, quickest)
	}
}

// logged returns how often a text occurs in the members' logs.
func (c *cluster) logged(text string) (n int) {
	for _, m := range c.Members {
		n += strings.Count(m.Logs(), text)
	}
	return n
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// failOver kills or freezes the leader, measures until the first write that was begun
// after that is acknowledged by one of the others, and starts it again.
func (c *cluster) failOver(t *testing.T) time.Duration {
	t.Helper()
	leader := c.healthy().statusLeader()
	var kvs []pb.KVClient
	for _, m := range c.Others(leader) {
		conn := c.dial(m, grpc.WithDisableRetry())
		defer conn.Close()
		kvs = append(kvs, pb.NewKVClient(conn))
	}
	ctx, cancel := context.WithTimeout(context.Background(), writeMax)
	var writes sync.WaitGroup
	defer writes.Wait()
	defer cancel()
	put := func(n int) error {
		_, err := kvs[n%len(kvs)].Put(ctx, &pb.PutRequest{Key: fmt.Appendf(nil, "failover/%d", n), Value: []byte("x")})
		return err
	}
	for n := range kvs { // the connections are there before
		if err := put(n); err != nil {
			t.Fatalf("%s before the kill: %v", c.kind, err)
		}
	}
	acked := make(chan time.Time, inflight)
	at := time.Now()
	if *frozen {
		leader.Pause()
	} else {
		leader.Kill()
	}
	every := time.NewTicker(writeEvery)
	defer every.Stop()
	late := time.After(failMax)
	for n := 0; ; n++ {
		if n < inflight {
			writes.Go(func() {
				if put(n) == nil {
					acked <- time.Now()
				}
			})
		}
		select {
		case first := <-acked:
			if *frozen {
				leader.Kill()
			}
			leader.Start()
			return first.Sub(at)
		case <-late:
			t.Fatalf("%s acknowledged nothing within %v of the kill", c.kind, failMax)
		case <-every.C:
		}
	}
}
