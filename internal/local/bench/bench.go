package bench

import (
	"context"
	"runtime"

	"github.com/spf13/cobra"

	"veche/internal/local/cluster"
)

// Command returns veche bench.
func Command() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure how a cluster of real processes behaves",
	}
	cmd.AddCommand(failoverCommand(), electionCommand(), kvCommand(), kvEchoCommand(),
		storeCommand(), historyCommand(), largeCommand(), zooKeeperCommand())
	return cmd
}

// startTrial starts a cluster, and waits until all servers follow one leader. The caller must
// close the trial.
func startTrial(ctx context.Context, opts cluster.Options, load bool) (*cluster.Trial, error) {
	t, err := cluster.NewTrial(ctx, opts, "bench/")
	if err != nil {
		return nil, err
	}
	if load {
		for range runtime.NumCPU() {
			if err := t.Cluster.StartBurner(burnMax); err != nil {
				t.Close()
				return nil, err
			}
		}
	}
	if err = t.Cluster.StartAll(); err == nil {
		first, cancel := context.WithTimeout(ctx, cluster.SettleMax)
		defer cancel()
		_, _, err = t.Cluster.AwaitAll(first, "all servers follow one leader")
	}
	if err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// readBack returns how many writes of the trial were acknowledged, how many of them are
// lost, and what is wrong with the first one.
func readBack(ctx context.Context, t *cluster.Trial) (acked, lost int, what string, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.SettleMax)
	defer cancel()
	return t.Writer.Verify(ctx, t.Cluster.AnyUp(), false)
}

// quantile returns the smallest of sorted that at least percent of them do not
// exceed.
func quantile(sorted []float64, percent int) float64 {
	rank := (len(sorted)*percent + 99) / 100
	return sorted[max(1, rank)-1]
}
