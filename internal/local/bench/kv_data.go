package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"veche/internal/daemon/cli"
	"veche/internal/sys/sleep"
)

// measureData fills new clusters and measures what the data costs on disk, in memory and at a
// restart.
func (f *kvFigures) measureData(ctx context.Context, o kvOptions, progress io.Writer) error {
	const valueBytes = 1 << 10
	all := map[int]*kvCluster{}
	for column, opts := range o.kinds() {
		c, err := startKVCluster(ctx, opts)
		if err != nil {
			return err
		}
		defer c.close()
		all[column] = c
		before := diskWritten(c.Dir)
		begin := time.Now()
		err = atOnce(kvFillers, func(k int) error {
			for key := k; key < o.keys; key += kvFillers {
				if err := c.clients.put(ctx, k, kvKey(key), noise(key, valueBytes)); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		fmt.Fprintf(progress, "%s: %d keys in %.1f s\n", opts.Program, o.keys, time.Since(begin).Seconds())
		after, err := c.settle(ctx, kvQuiet)
		if err != nil {
			return err
		}
		members := float64(len(c.Nodes))
		f[diskBytes][column] = float64(diskWritten(c.Dir)-before) / members / float64(o.keys*(valueBytes+len(kvKey(0))))
		f[memoryBytes][column] = float64(after.memory) / members / (1 << 20)
	}
	took, cpu := map[int][]float64{}, map[int][]float64{}
	for range kvRestarts {
		for column, c := range all {
			t, u, err := c.restart(ctx, kvKey(o.keys-1), noise(o.keys-1, valueBytes))
			if err != nil {
				return err
			}
			took[column] = append(took[column], float64(t.Microseconds())/1000)
			cpu[column] = append(cpu[column], float64(u.cpu.Milliseconds()))
			fmt.Fprintf(progress, "%s: a restart took %s\n", c.Opts.Program, cli.MSText(t))
		}
	}
	for column := range all {
		f[restartTime][column], f[restartCPU][column] = median(took[column]), median(cpu[column])
	}
	return nil
}

// settle waits until the servers use less than a tenth of a processor for one step, and returns
// what they have used.
func (c *kvCluster) settle(ctx context.Context, step time.Duration) (usage, error) {
	last, err := usageOf(c.pids())
	for late := time.Now().Add(kvQuietMax); err == nil && ctx.Err() == nil && time.Now().Before(late); {
		sleep.For(ctx, step)
		var now usage
		if now, err = usageOf(c.pids()); now.cpu-last.cpu < step/10 {
			return now, err
		}
		last = now
	}
	return last, err
}

// follower returns the position of a follower, or that of the only server.
func (c *kvCluster) follower() int { return (c.leader + 1) % len(c.Nodes) }

// restart kills a follower, and measures from its start until a linearizable read of key
// returns value.
func (c *kvCluster) restart(ctx context.Context, key, value []byte) (time.Duration, usage, error) {
	ctx, cancel := context.WithTimeout(ctx, kvRestartMax)
	defer cancel()
	i := c.follower()
	c.Kill(i)
	redial := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: kvRedial, MaxDelay: kvRedial}, MinConnectTimeout: kvRestartMax}
	conn, err := cli.DialBy(c.Nodes[i].Client, new(net.Dialer).DialContext, grpc.WithConnectParams(redial))
	if err != nil {
		return 0, usage{}, err
	}
	defer conn.Close()
	begin := time.Now()
	if err := c.Start(i); err != nil {
		return 0, usage{}, err
	}
	for {
		r, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: key}, grpc.WaitForReady(true))
		switch {
		case err == nil && len(r.Kvs) == 1 && bytes.Equal(r.Kvs[0].Value, value):
			took := time.Since(begin)
			u, err := usageOf([]int{c.PID(i)})
			return took, u, err
		case err == nil:
			return 0, usage{}, fmt.Errorf("%s has lost the value of %s", c.Nodes[i].Name, key)
		case ctx.Err() != nil:
			return 0, usage{}, fmt.Errorf("%s did not serve after its restart: %w; its log: %s", c.Nodes[i].Name, err, c.Log(i))
		}
		sleep.For(ctx, lookEvery)
	}
}

// noise returns n bytes that cannot be compressed, always the same for a seed.
func noise(seed, n int) []byte {
	r := rand.NewPCG(uint64(seed), 1)
	b := make([]byte, 0, n+7)
	for len(b) < n {
		b = binary.LittleEndian.AppendUint64(b, r.Uint64())
	}
	return b[:n]
}
