package bench

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
	"veche/internal/sys/sleep"
)

// A dataSet is the keys from kvKey(0) on. Their values are computed, so the client keeps none.
type dataSet struct {
	keys       int
	valueBytes cli.ByteSize
}

func (d dataSet) value(key int) []byte { return noise(key, int(d.valueBytes)) }

// size returns the bytes of all keys and values.
func (d dataSet) size() int64 { return int64(d.keys) * (int64(d.valueBytes) + int64(len(kvKey(0)))) }

// check returns an error if the flags have described a set that cannot be written.
func (d dataSet) check() error {
	switch {
	case d.valueBytes > dataValueMax:
		return cli.Usagef("--value-bytes is %s; it must be at most %s", d.valueBytes.String(), cli.SizeText(dataValueMax))
	case d.keys < 1 || d.keys > dataKeysMax:
		return cli.Usagef("that is %d keys; there must be from 1 to %d", d.keys, dataKeysMax)
	}
	return nil
}

// shuffled returns all keys, always in the same random order.
func (d dataSet) shuffled() []int { return rand.New(rand.NewPCG(1, 1)).Perm(d.keys) }

// fill puts the keys in order. It repeats puts that fail, and counts them in puts.
func (d dataSet) fill(ctx context.Context, c *kvCluster, order []int, puts *putCounts, progress io.Writer) error {
	begin := time.Now()
	var done atomic.Int64
	return during(ctx, dataProgressEvery, func() error {
		n := done.Load()
		fmt.Fprintf(progress, "  %d of %d keys written, %.0f a second\n", n, len(order), float64(n)/time.Since(begin).Seconds())
		return stillRun(c.Cluster, c.Opts.Founders)
	}, func(ctx context.Context) error {
		return share(ctx, kvFillers, len(order), func(ctx context.Context, caller, i int) error {
			for late := time.Now().Add(cluster.SettleMax); ; sleep.For(ctx, lookEvery) {
				err := puts.put(ctx, c.clients, caller, kvKey(order[i]), d.value(order[i]))
				if err == nil {
					done.Add(1)
					return nil
				}
				if ctx.Err() != nil || time.Now().After(late) {
					return fmt.Errorf("puts fail after %d of %d keys: %w", done.Load(), len(order), err)
				}
			}
		})
	})
}

// read reads n keys from first on in one linearizable request, compares their values, and returns
// how long the request took.
func (d dataSet) read(ctx context.Context, kv pb.KVClient, first, n int) (time.Duration, error) {
	q := &pb.RangeRequest{Key: kvKey(first)}
	if n > 1 {
		q.RangeEnd = kvKey(first + n)
	}
	begin := time.Now()
	r, err := kv.Range(ctx, q, grpc.WaitForReady(true))
	took := time.Since(begin)
	if err := expect(err, "keys", len(r.GetKvs()), n); err != nil {
		return 0, fmt.Errorf("read %s: %w", q.Key, err)
	}
	for i, got := range r.Kvs {
		if !bytes.Equal(got.Value, d.value(first+i)) {
			return 0, fmt.Errorf("%s has another value than was put", kvKey(first+i))
		}
	}
	return took, nil
}

// verify reads keys at even distances from the server at addr, and returns how many.
func (d dataSet) verify(ctx context.Context, addr string) (int, error) {
	clients, err := dialKV(ctx, addr)
	if err != nil {
		return 0, err
	}
	defer clients.close()
	n := min(d.keys, dataSample)
	return n, share(ctx, kvCallers, n, func(ctx context.Context, caller, i int) error {
		_, err := d.read(ctx, clients.kv(caller), d.keys-1-i*d.keys/n, 1)
		return err
	})
}

// putCounts are the outcomes of puts.
type putCounts struct {
	mu         sync.Mutex // guards: all below
	Acked      int        `json:"acked"`
	Failed     int        `json:"failed"` // or refused
	FirstError string     `json:"first_error,omitempty"`
	LongestMs  float64    `json:"longest_ms"`
}

// put makes one put and counts it.
func (p *putCounts) put(ctx context.Context, c kvClients, caller int, key, value []byte) error {
	begin := time.Now()
	err := c.put(ctx, caller, key, value)
	took := time.Since(begin)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.LongestMs = max(p.LongestMs, took.Seconds()*1000)
	if err != nil {
		p.Failed++
		p.FirstError = cmp.Or(p.FirstError, err.Error())
		return err
	}
	p.Acked++
	return nil
}

func (p *putCounts) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return fmt.Sprintf("%d acknowledged, %d refused or failed, the longest took %.0f ms", p.Acked, p.Failed, p.LongestMs)
}

// stillRun returns an error, with the end of its log, if one of the first n servers has ended.
func stillRun(c *cluster.Cluster, n int) error {
	for i := range n {
		if !c.Up(i) {
			log := c.Log(i)
			return fmt.Errorf("%s has ended or was killed; the end of its log:\n%s",
				c.Nodes[i].Name, strings.TrimSpace(log[max(0, len(log)-dataLogBytes):]))
		}
	}
	return nil
}

// share has callers call f with 0 to n-1, each number once. It stops at the first error.
func share(ctx context.Context, callers, n int, f func(ctx context.Context, caller, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := f(ctx, caller, i); err != nil {
					cancel(err)
				}
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// during runs work, and meanwhile calls look at intervals. An error of look cancels the work.
func during(ctx context.Context, every time.Duration, look func() error, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	finished := errors.New("the work has ended")
	var looker sync.WaitGroup
	looker.Go(func() {
		for sleep.For(ctx, every); ctx.Err() == nil; sleep.For(ctx, every) {
			if err := look(); err != nil {
				cancel(err)
			}
		}
	})
	err := work(ctx)
	cancel(finished)
	looker.Wait()
	if cause := context.Cause(ctx); cause != finished {
		return cause
	}
	return err
}
