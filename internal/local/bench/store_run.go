package bench

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"veche/internal/local/cluster"
)

// A storeSubject is the servers of one program in one round, and their figures.
type storeSubject struct {
	*kvCluster
	data     dataSet
	progress io.Writer
	step     time.Duration // for which the servers must be idle to count as settled
	figures  [storeRows]float64

	// The fill so far.
	puts    putCounts
	took    time.Duration
	cpu     time.Duration // used before it
	process uint64        // bytes written before it, by the processes' count
	disk    uint64        // bytes written in this subject's turns, by the disk's count
	peaks   []uint64      // of each server's anonymous memory
}

// measureStore runs all rounds.
func measureStore(ctx context.Context, o storeOptions, progress io.Writer) ([]storeRow, error) {
	kinds := []cluster.Options{{Program: o.program, Serve: []string{noQuota}}}
	switch {
	case o.etcd != "":
		quota := fmt.Sprint("--quota-backend-bytes=", 8<<30+8*o.size())
		kinds = append(kinds, cluster.Options{Program: o.etcd, Etcd: true, Serve: []string{quota}})
	case o.veche != "":
		kinds = append(kinds, cluster.Options{Program: o.veche, Serve: []string{noQuota}})
	}
	if err := needSpace(os.TempDir(), o.size()*int64(len(kinds)*o.nodes)); err != nil {
		return nil, err
	}
	rows := make([]storeRow, storeRows)
	for round := range o.rounds {
		fmt.Fprintf(progress, "round %d of %d\n", round+1, o.rounds)
		all, err := storeRound(ctx, o, kinds, round%2 == 1, progress)
		if err != nil {
			return nil, err
		}
		for i := range rows {
			rows[i].Veche = append(rows[i].Veche, all[0].figures[i])
			if len(all) > 1 {
				rows[i].Other = append(rows[i].Other, all[1].figures[i])
			}
		}
	}
	for i := range rows {
		rows[i].What = storeLabels[i]
		rows[i].compare()
	}
	return rows, nil
}

// storeRound measures new servers of each kind. They take turns, in reverse order if reverse is
// set, so that a busy machine disturbs all alike.
func storeRound(ctx context.Context, o storeOptions, kinds []cluster.Options, reverse bool, progress io.Writer) (all []*storeSubject, err error) {
	for _, opts := range kinds {
		opts.Nodes, opts.Founders = o.nodes, o.nodes
		c, err := startKVCluster(ctx, opts)
		if err != nil {
			return nil, err
		}
		defer c.close()
		step := min(max(time.Duration(o.size()>>20)*storeSettlePerMiB, storeSettleMin), storeSettleMax)
		all = append(all, &storeSubject{kvCluster: c, data: o.dataSet, progress: progress, step: step})
	}
	order := slices.Clone(all)
	if reverse {
		slices.Reverse(order)
	}
	for _, do := range o.stages(ctx) {
		for _, s := range order {
			if err := do(s); err != nil {
				return nil, fmt.Errorf("%s: %w", s.Opts.Program, err)
			}
		}
	}
	return all, nil
}

// stages returns the turns that each subject takes in a round.
func (o *storeOptions) stages(ctx context.Context) []func(*storeSubject) error {
	all := []func(*storeSubject) error{func(s *storeSubject) error { return s.beginFill(ctx) }}
	puts := o.keys
	if o.size() <= storeSmall {
		puts = storeTurnPuts
	}
	for keys := range slices.Chunk(o.shuffled(), puts) {
		all = append(all, func(s *storeSubject) error { return s.fill(ctx, keys) })
	}
	for range o.turns {
		all = append(all, func(s *storeSubject) error { return s.read(ctx, 1/float64(o.turns)) })
	}
	return append(all, func(s *storeSubject) error { return s.crash(ctx) })
}

// beginFill notes what the servers have used for their start.
func (s *storeSubject) beginFill(ctx context.Context) error {
	before, err := s.settle(ctx, storeSettleMin)
	syncFiles(s.Dir)
	s.cpu, s.process, s.peaks = before.cpu, processWritten(s.pids()), make([]uint64, len(s.Nodes))
	return err
}

// fill makes one turn of puts. After the last one it waits for the background work, and sets the figures.
func (s *storeSubject) fill(ctx context.Context, order []int) error {
	var after usage
	disk, last := diskWritten(s.Dir), s.puts.Acked+len(order) == s.data.keys
	err := during(ctx, dataMemoryEvery, func() error { s.raisePeaks(s.peaks); return nil }, func(ctx context.Context) error {
		begin := time.Now()
		err := s.data.fill(ctx, s.kvCluster, order, &s.puts, s.progress)
		s.took += time.Since(begin)
		if err == nil && last {
			after, err = s.settle(ctx, s.step)
			syncFiles(s.Dir)
		}
		return err
	})
	s.raisePeaks(s.peaks)
	s.disk += diskWritten(s.Dir) - disk
	if err != nil || !last {
		return err
	}
	f, keys, nodes := &s.figures, float64(s.data.keys), float64(len(s.Nodes))
	f[storePutCPU] = (after.cpu - s.cpu).Seconds() * 1e6 / keys
	f[storePutRate] = keys / s.took.Seconds()
	f[storeDiskBytes] = float64(s.disk) / nodes / float64(s.data.size())
	f[storeProcessBytes] = float64(processWritten(s.pids())-s.process) / nodes / float64(s.data.size())
	f[storeDirectory] = float64(directoryBytes(s.Dir)) / nodes / (1 << 20)
	f[storePeakMemory] = float64(slices.Max(s.peaks)) / (1 << 20)
	fmt.Fprintf(s.progress, "  %s: %.1f µs of CPU time for a put; %s\n", s.Opts.Program, f[storePutCPU], &s.puts)
	return nil
}

// read makes one turn of reads, and adds it to the figures with a weight.
func (s *storeSubject) read(ctx context.Context, weight float64) error {
	cpu, _, err := s.readRandom(ctx, kvCallers, storeTurnReads, 1)
	if err != nil {
		return err
	}
	_, lone, err := s.readRandom(ctx, 1, storeTurnLoneReads, 1)
	if err != nil {
		return err
	}
	pageCPU, page, err := s.readRandom(ctx, 1, storeTurnPages, min(shapePage, s.data.keys))
	s.figures[storeReadCPU] += weight * cpu * 1e6
	s.figures[storeReadTime] += weight * lone * 1e6
	s.figures[storePageCPU] += weight * pageCPU * 1e3
	s.figures[storePageTime] += weight * page * 1e3
	return err
}

// readRandom makes requests for n keys each, at random places. It returns the mean processor time
// and the median time of a request, in seconds.
func (s *storeSubject) readRandom(ctx context.Context, callers, requests, n int) (cpu, took float64, err error) {
	before, err := usageOf(s.pids())
	if err != nil {
		return 0, 0, err
	}
	times := make([]float64, requests)
	err = share(ctx, callers, requests, func(ctx context.Context, caller, i int) error {
		t, err := s.data.read(ctx, s.clients.kv(caller), rand.IntN(s.data.keys-n+1), n)
		times[i] = t.Seconds()
		return err
	})
	if err != nil {
		return 0, 0, err
	}
	after, err := usageOf(s.pids())
	return (after.cpu - before.cpu).Seconds() / float64(requests), median(times), err
}

// crash measures a restart, and verifies the server that has made it.
func (s *storeSubject) crash(ctx context.Context) error {
	took, _, err := s.restart(ctx, kvKey(0), s.data.value(0))
	if err != nil {
		return err
	}
	i := s.follower()
	verified, err := s.data.verify(ctx, s.Nodes[i].Client)
	if err != nil {
		return fmt.Errorf("after the restart: %w", err)
	}
	if _, err := s.settle(ctx, s.step); err != nil {
		return err
	}
	u, err := usageOf([]int{s.PID(i)})
	s.figures[storeRestartTime], s.figures[storeRestartMemory] = took.Seconds()*1e3, float64(u.memory)/(1<<20)
	fmt.Fprintf(s.progress, "  %s: a restart took %.0f ms; %d values verified\n", s.Opts.Program, s.figures[storeRestartTime], verified)
	return err
}
