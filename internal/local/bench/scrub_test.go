//go:build system

package bench

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
	"veche/internal/local/cluster"
	"veche/internal/sys/sleep"
)

const (
	scrubIdle  = 2 * time.Minute // for which the idle servers are measured; Go collects garbage once in that time
	scrubTurns = 41
	scrubPuts  = 10_000 // of 1 KiB in a turn
)

// BenchmarkScrub compares a server that scrubs without a pause with one that never does. It reports the
// share of a core that the scrub takes on an idle server, and the median ratio of their rates of puts.
func BenchmarkScrub(b *testing.B) {
	if !testenv.Bench() {
		b.Skip("it takes minutes; run make bench-scrub")
	}
	for _, data := range []dataSet{{100_000, 1 << 10}, {1_000_000, 1 << 10}, {16_000, 64 << 10}} {
		b.Run(fmt.Sprintf("%d_values_of_%s", data.keys, data.valueBytes.String()), func(b *testing.B) {
			with, without := filledServer(b, data, "1s"), filledServer(b, data, "0")
			read, cpu := scrubbed(b, with), cpuOf(b, with)-cpuOf(b, without)
			sleep.For(b.Context(), scrubIdle)
			read, cpu = scrubbed(b, with)-read, cpuOf(b, with)-cpuOf(b, without)-cpu
			if read == 0 || scrubbed(b, without) != 0 {
				b.Fatal("the wrong server scrubs")
			}
			b.ReportMetric(100*cpu.Seconds()/scrubIdle.Seconds(), "%core")
			b.ReportMetric(read/(1<<20)/scrubIdle.Seconds(), "MiB/s")
			var ratios []float64
			for turn := range scrubTurns {
				pair, took := []*kvCluster{with, without}, [2]time.Duration{}
				for _, i := range []int{turn % 2, 1 - turn%2} {
					took[i] = timeOfPuts(b, pair[i], data.keys+turn*scrubPuts)
				}
				ratios = append(ratios, took[1].Seconds()/took[0].Seconds())
			}
			b.ReportMetric(median(ratios), "put-ratio")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// filledServer returns an idle server with the data on its disk.
func filledServer(b *testing.B, data dataSet, scrubEvery string) *kvCluster {
	c, err := startKVCluster(b.Context(), cluster.Options{Program: testenv.Veche(b), Nodes: 1, Founders: 1,
		Serve: []string{noQuota, "--values-in-memory=1", "--scrub-every=" + scrubEvery}})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(c.close)
	if err = data.fill(b.Context(), c, data.shuffled(), new(putCounts), b.Output()); err == nil {
		_, err = c.settle(b.Context(), storeSettleMax)
	}
	if err != nil {
		b.Fatal(err)
	}
	return c
}

// timeOfPuts writes scrubPuts new keys.
func timeOfPuts(b *testing.B, c *kvCluster, first int) time.Duration {
	keys := make([]int, scrubPuts)
	for i := range keys {
		keys[i] = first + i
	}
	begin := time.Now()
	if err := (dataSet{valueBytes: 1 << 10}).fill(b.Context(), c, keys, new(putCounts), io.Discard); err != nil {
		b.Fatal(err)
	}
	return time.Since(begin)
}

func cpuOf(b *testing.B, c *kvCluster) time.Duration {
	u, err := usageOf(c.pids())
	if err != nil {
		b.Fatal(err)
	}
	return u.cpu
}

// scrubbed returns the bytes that the scrubs of a server have read.
func scrubbed(b *testing.B, c *kvCluster) float64 {
	ctx, cancel := context.WithTimeout(c.Context(b.Context()), cluster.SettleMax)
	defer cancel()
	r, err := view.FetchReport(ctx, c.Nodes[0].Client)
	if err != nil {
		b.Fatal(err)
	}
	if r.Values == nil {
		return 0
	}
	return float64(r.Values.Scrubbed)
}
