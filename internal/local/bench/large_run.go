package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/local/cluster"
	"veche/internal/service/api"
	"veche/internal/sys/sleep"
)

// joiner is the position of the server that joins.
const joiner = 2

// A largeRun is one run of veche bench large.
type largeRun struct {
	largeOptions
	largeFigures
	progress io.Writer
}

// measure measures the empty cluster and then the full one.
func (r *largeRun) measure(ctx context.Context) error {
	if err := needSpace(os.TempDir(), 5*r.size()); err != nil {
		return err
	}
	opts := cluster.Options{Program: r.program, Nodes: 3, Founders: 3, Memory: int64(r.memory), Serve: []string{noQuota}}
	empty, err := startTrial(ctx, opts, false)
	if err != nil {
		return err
	}
	r.Limiter = empty.Cluster.MemoryLimiter()
	fmt.Fprintf(r.progress, "each server is limited to %s by %s\n", r.memory.String(), r.Limiter)
	r.Empty, err = r.failOver(ctx, empty, "empty")
	empty.Close()
	if err != nil {
		return err
	}

	opts.Founders = joiner
	full, err := cluster.NewTrial(ctx, opts, "bench/")
	if err != nil {
		return err
	}
	defer full.Close()
	c := &kvCluster{Cluster: full.Cluster}
	defer func() { c.clients.close() }()
	err = during(ctx, dataMemoryEvery, func() error { c.raisePeaks(r.PeakMemory[:]); return nil }, func(ctx context.Context) error {
		return during(ctx, largeDiskEvery, func() error { r.measureDirectories(c); return needSpace(c.Dir, 0) }, func(ctx context.Context) error {
			return r.measureFull(ctx, full, c)
		})
	})
	r.measureDirectories(c)
	return err
}

func (r *largeRun) measureDirectories(c *kvCluster) {
	for i, n := range c.Nodes {
		r.Directory[i] = directoryBytes(n.Dir)
		r.PeakDirectory[i] = max(r.PeakDirectory[i], r.Directory[i])
	}
}

// measureFull fills the founders of a trial, lets the third server join, and kills leaders.
func (r *largeRun) measureFull(ctx context.Context, t *cluster.Trial, c *kvCluster) (err error) {
	for i := range joiner {
		if err := c.Start(i); err != nil {
			return err
		}
	}
	if err := c.findLeader(ctx); err != nil {
		return err
	}
	fmt.Fprintf(r.progress, "filling two servers with %s\n", cli.SizeText(uint64(r.size())))
	r.FillS, r.FillElections, err = timeElections(ctx, c, func() error { return r.fill(ctx, c, r.shuffled(), &r.FillPuts, r.progress) })
	if err != nil {
		return err
	}
	fmt.Fprintf(r.progress, "filled in %.1f s with %d elections; puts: %s\nstarting the third server\n", r.FillS, r.FillElections, &r.FillPuts)
	written := r.dataSet
	r.CatchUpS, r.CatchUpElections, err = timeElections(ctx, c, func() error {
		stop := r.write(ctx, c)
		defer func() { written.keys = stop() }()
		return r.catchUp(ctx, c)
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(r.progress, "caught up in %.1f s with %d elections; puts: %s\n", r.CatchUpS, r.CatchUpElections, &r.CatchUpPuts)
	if r.Full, err = r.failOver(ctx, t, "full"); err != nil {
		return err
	}
	r.Ratio = r.Full.P50Ms / r.Empty.P50Ms
	r.Verified, err = written.verify(ctx, c.Nodes[joiner].Client)
	return err
}

// timeElections returns the seconds that work takes, and by how much the term rises meanwhile.
func timeElections(ctx context.Context, c *kvCluster, work func() error) (seconds float64, elections uint64, err error) {
	term := func() (uint64, error) {
		ctx, cancel := context.WithTimeout(ctx, kvRestartMax)
		defer cancel()
		_, leader, err := c.AwaitLeader(ctx)
		return leader.Term, err
	}
	before, err := term()
	if err != nil {
		return 0, 0, err
	}
	begin := time.Now()
	if err := work(); err != nil {
		return 0, 0, err
	}
	seconds = time.Since(begin).Seconds()
	after, err := term()
	return seconds, after - before, err
}

// write puts further keys at the rate, at least one, until stop is called. Stop waits for the puts
// under way, and returns the number of keys up to the first that was not acknowledged.
func (r *largeRun) write(ctx context.Context, c *kvCluster) (stop func() int) {
	pacing, cancel := context.WithCancel(ctx)
	var writers sync.WaitGroup
	missing, begin := slices.Repeat([]int{math.MaxInt}, kvFillers), time.Now()
	for caller := range kvFillers {
		writers.Go(func() {
			for i := caller; ; i += kvFillers {
				sleep.For(pacing, time.Until(begin.Add(time.Duration(i)*time.Second/time.Duration(r.rate))))
				key, stopped := r.keys+i, i > 0 && pacing.Err() != nil
				if stopped || r.CatchUpPuts.put(ctx, c.clients, caller, kvKey(key), r.value(key)) != nil {
					missing[caller] = min(missing[caller], key)
				}
				if stopped {
					return
				}
			}
		})
	}
	return func() int {
		cancel()
		writers.Wait()
		return slices.Min(missing)
	}
}

// catchUp starts the third server, and waits until it votes and has applied what was committed
// at the look before.
func (r *largeRun) catchUp(ctx context.Context, c *kvCluster) error {
	if err := c.Start(joiner); err != nil {
		return err
	}
	told, goal := time.Now(), uint64(math.MaxUint64)
	for ; ctx.Err() == nil; sleep.For(ctx, lookEvery) {
		if err := stillRun(c.Cluster, len(c.Nodes)); err != nil {
			return err
		}
		views := c.Views(ctx)
		if slices.ContainsFunc(views, func(v view.Member) bool { return v.Report != nil && len(v.Report.Lacking) > 0 }) {
			return errors.New("a server lacks room for the store; choose less data, or more memory or disk")
		}
		late := views[joiner]
		if view.AllFollow(views) && !late.Report.Learner && late.Report.Changing == nil && late.Applied >= goal {
			return nil
		}
		if leader := view.AgreedLeader(views, joiner); leader >= 0 {
			goal = views[leader].Commit
		}
		if time.Since(told) >= dataProgressEvery {
			told = time.Now()
			fmt.Fprintf(r.progress, "  %s; puts: %s\n", catchUpText(late.Report, goal), &r.CatchUpPuts)
		}
	}
	return ctx.Err()
}

// catchUpText describes the progress of a server. Its report is nil if it does not answer.
func catchUpText(r *api.StatusReport, commit uint64) string {
	switch {
	case r == nil:
		return "it does not answer"
	case r.Fetching != nil:
		return fmt.Sprintf("it has received %s of %s", cli.SizeText(r.Fetching.Bytes), cli.SizeText(r.Fetching.Total))
	}
	return fmt.Sprintf("it has applied %d of %d entries", r.Applied, commit)
}

// failOver kills the leader again and again, and checks that no acknowledged write is lost.
func (r *largeRun) failOver(ctx context.Context, t *cluster.Trial, setting string) (failovers, error) {
	f := failovers{Setting: setting}
	for i := range r.kills {
		var times failoverTimes
		err := during(ctx, dataProgressEvery, func() error {
			fmt.Fprintln(r.progress, "  waiting until all servers follow one leader again")
			return nil
		}, func(ctx context.Context) (err error) {
			times, err = oneFailover(ctx, t, "killed", kvRestartMax)
			return err
		})
		if err != nil {
			return f, fmt.Errorf("%s cluster, kill %d: %w", setting, i+1, errors.Join(err, stillRun(t.Cluster, len(t.Cluster.Nodes))))
		}
		f.times = append(f.times, times)
		fmt.Fprintf(r.progress, "  %s cluster, kill %d of %d: %s\n", setting, i+1, r.kills, cli.MSText(times.all()))
	}
	f.summarize()
	acked, lost, what, err := readBack(ctx, t)
	if lost > 0 {
		return f, fmt.Errorf("the %s cluster has lost %d acknowledged writes: %s", setting, lost, what)
	}
	f.Acked = acked
	return f, err
}
