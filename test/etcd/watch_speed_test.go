package etcd

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	crowd        = 10_000 // watchers of one key
	crowdStreams = 100
	crowdPuts    = 15
)

// Goal: ten thousand watchers of one key are told no later than by etcd, and as many idle
// ones delay no write. Method: measure on a cluster of each, in turn, how long a put takes
// and until the last watcher has its event. Every watcher must get every put; only make bench
// compares the times.
func TestWatch_TellsACrowd(t *testing.T) {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintf(w, "median of %d puts beside %d watchers on %d streams\tput ms\tlast of the key's watchers ms\tput of another key ms\n", crowdPuts, crowd, crowdStreams)
	told := map[string]time.Duration{}
	for _, kind := range measured() {
		put, last, idle := start(t, kind).tellCrowd(t)
		told[kind] = last
		fmt.Fprintf(w, "%s, %d members\t%.1f\t%.1f\t%.1f\n", kind, members, ms(put), ms(last), ms(idle))
	}
	if bench && told["veche"] > told["etcd"]*3/2 { // half is for a busy machine
		t.Errorf("the last watcher is told after %v, by etcd after %v", told["veche"], told["etcd"])
	}
}

func (c *cluster) tellCrowd(t *testing.T) (put, last, idle time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	writer := pb.NewKVClient(c.dial(c.n1))
	var streams []pb.Watch_WatchClient
	var opening sync.WaitGroup
	for range crowdStreams {
		st, err := pb.NewWatchClient(c.dial(c.n1)).Watch(ctx)
		if err != nil {
			t.Fatal(err)
		}
		streams = append(streams, st)
		opening.Go(func() {
			for range crowd / crowdStreams {
				q := &pb.WatchCreateRequest{Key: []byte("crowd")}
				if err := st.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}}); err != nil {
					t.Error(err)
				}
				if _, err := st.Recv(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	opening.Wait()
	var puts, lasts, idles []time.Duration
	for range crowdPuts {
		var all sync.WaitGroup
		for _, st := range streams {
			all.Go(func() {
				for range crowd / crowdStreams {
					if res, err := st.Recv(); err != nil || len(res.Events) != 1 || string(res.Events[0].Kv.Key) != "crowd" {
						t.Error(res, err)
						return
					}
				}
			})
		}
		for _, x := range []struct {
			key  string
			took *[]time.Duration
		}{{"another", &idles}, {"crowd", &puts}} {
			begin := time.Now()
			if _, err := writer.Put(ctx, &pb.PutRequest{Key: []byte(x.key), Value: make([]byte, 256)}); err != nil {
				t.Fatal(err)
			}
			*x.took = append(*x.took, time.Since(begin))
			if x.key == "crowd" {
				all.Wait()
				lasts = append(lasts, time.Since(begin))
			}
		}
	}
	median := func(d []time.Duration) time.Duration { slices.Sort(d); return d[len(d)/2] }
	return median(puts), median(lasts), median(idles)
}
