package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/local/cluster"
	"veche/raft"
)

const electionLong = `Kill the leader of real processes again and again, and measure each time without a
leader: from just before kill -9 until another server reports that it leads. The
moment of the crash is random within one heartbeat interval, which is half of the
smallest election timeout, as in Figure 16 of the Raft paper. Without --fast the
others notice the crash only by their timeouts, as in the paper.`

// electionOptions are the settings of veche bench election.
type electionOptions struct {
	cluster.Options
	crashes int
	ranges  []cli.TimeRange
	json    bool
}

func electionCommand() *cobra.Command {
	var o electionOptions
	var ranges string
	var fast bool
	cmd := &cobra.Command{
		Use:   "election",
		Short: "Kill the leader again and again, and show how long there is none",
		Long:  electionLong,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case o.crashes < 1 || o.crashes > maxKills:
				return cli.Usagef("--crashes is %d; it must be from 1 to %d", o.crashes, maxKills)
			case o.Nodes < 3:
				return cli.Usagef("--nodes is %d; a cluster that survives the loss of its leader has at least 3", o.Nodes)
			}
			for part := range strings.SplitSeq(ranges, ",") {
				var r cli.TimeRange
				if err := r.Set(part); err != nil {
					return cli.Usagef("--timeout %q: %v", part, err)
				}
				if r.Min/2 < time.Duration(raft.MinHeartbeat) {
					return cli.Usagef("--timeout %q: half of it is the heartbeat, which must be at least %v", part, time.Duration(raft.MinHeartbeat))
				}
				o.ranges = append(o.ranges, r)
			}
			o.NoFast = !fast
			return run(cmd, o, benchElection)
		},
	}
	cmd.Flags().IntVar(&o.crashes, "crashes", 100, "how often to kill the leader, for each range")
	cmd.Flags().StringVar(&ranges, "timeout", "150-300ms", "ranges of the election timeout, comma-separated")
	cmd.Flags().BoolVar(&fast, "fast", false, "with fast detection")
	cmd.Flags().IntVar(&o.Nodes, "nodes", 5, "how many servers")
	cmd.Flags().BoolVar(&o.Keep, "keep", false, "keep the data directories and logs")
	cmd.Flags().BoolVar(&o.json, "json", false, "one line of JSON for each range")
	return cmd
}

// ElectionTimes are the times without a leader of one range.
type ElectionTimes struct {
	Range string    `json:"range"` // in milliseconds: 150-300
	Fast  bool      `json:"fast"`
	Ms    []float64 `json:"ms"` // in the order of the crashes
}

func benchElection(ctx context.Context, o electionOptions, out, progress io.Writer) error {
	t := cli.Table{Header: []string{"TIMEOUT", "FAST", "CRASHES", "MIN", "MEDIAN", "MEAN", "P90", "P99", "MAX"}, Colour: cli.WantsColour(out)}
	for _, r := range o.ranges {
		times, err := measureElections(ctx, o, r, progress)
		if err != nil {
			return cli.Failf("%v", err)
		}
		if o.json {
			if err := json.NewEncoder(out).Encode(times); err != nil {
				return err
			}
			continue
		}
		t.Rows = append(t.Rows, times.row())
	}
	if !o.json {
		io.WriteString(out, t.String())
	}
	return nil
}

func (e *ElectionTimes) row() []cli.Cell {
	sorted := slices.Sorted(slices.Values(e.Ms))
	sum := 0.0
	for _, ms := range sorted {
		sum += ms
	}
	row := []cli.Cell{{Text: e.Range + " ms"}, {Text: strconv.FormatBool(e.Fast)}, {Text: strconv.Itoa(len(sorted)), Right: true}}
	for _, ms := range []float64{sorted[0], quantile(sorted, 50), sum / float64(len(sorted)),
		quantile(sorted, 90), quantile(sorted, 99), sorted[len(sorted)-1]} {
		row = append(row, cli.Cell{Text: cli.LeaderlessText(ms), Right: true})
	}
	return row
}

// measureElections kills the leader of a cluster with that range of election
// timeouts, o.crashes times.
func measureElections(ctx context.Context, o electionOptions, r cli.TimeRange, progress io.Writer) (ElectionTimes, error) {
	e := ElectionTimes{Range: fmt.Sprintf("%g-%g", float64(r.Min)/1e6, float64(r.Max)/1e6), Fast: !o.NoFast}
	heartbeat := r.Min / 2
	opts := o.Options
	opts.Serve = append(slices.Clone(opts.Serve), "--election-timeout", r.String(), "--heartbeat", heartbeat.String())
	c, err := cluster.New(opts)
	if err != nil {
		return e, err
	}
	defer c.Close()
	if err := c.StartAll(); err != nil {
		return e, err
	}
	if err := awaitAllFollow(ctx, c); err != nil {
		return e, err
	}
	reigns := newReigns()
	watch, unwatch := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer unwatch()
	for i := range c.Nodes {
		watching.Go(func() { c.Follow(watch, i, reigns.note) })
	}
	for k := range o.crashes {
		d, err := oneElection(ctx, c, reigns, rand.N(heartbeat))
		if err != nil {
			return e, fmt.Errorf("%s ms, crash %d: %w", e.Range, k+1, err)
		}
		e.Ms = append(e.Ms, float64(d.Microseconds())/1000)
		fmt.Fprintf(progress, "%s ms: crash %d of %d: %s without a leader\n", e.Range, k+1, o.crashes, cli.MSText(d))
	}
	return e, nil
}

// awaitAllFollow waits until every server follows one leader.
func awaitAllFollow(ctx context.Context, c *cluster.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.SettleMax)
	defer cancel()
	_, err := c.Await(ctx, "all servers follow one leader", view.AllFollow)
	return err
}

// oneElection kills the leader after a pause, waits for the next one, and
// brings the dead one back.
func oneElection(ctx context.Context, c *cluster.Cluster, reigns *reigns, pause time.Duration) (time.Duration, error) {
	bounded, cancel := context.WithTimeout(ctx, cluster.SettleMax)
	defer cancel()
	leader, _, err := c.AwaitLeader(bounded)
	if err != nil {
		return 0, err
	}
	t := time.NewTimer(pause)
	defer t.Stop()
	select {
	case <-t.C:
	case <-bounded.Done():
		return 0, bounded.Err()
	}
	at := c.Kill(leader)
	began, err := reigns.after(bounded, at)
	if err != nil {
		return 0, err
	}
	if err := c.Start(leader); err != nil {
		return 0, err
	}
	return began.Sub(at), awaitAllFollow(ctx, c)
}

// reigns remembers when a server last came to lead.
type reigns struct {
	mu   sync.Mutex // guards: all below
	told time.Time  // when that was, by the server, to the millisecond
	came time.Time  // when the event arrived here
	next chan struct{}
}

func newReigns() *reigns { return &reigns{next: make(chan struct{})} }

// note takes an event of any server.
func (r *reigns) note(e cluster.Event) {
	if e.Kind != "became_leader" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !e.At.After(r.told) {
		return // sent again after a connection broke
	}
	r.told, r.came = e.At, time.Now()
	close(r.next)
	r.next = make(chan struct{})
}

// after waits for a server that came to lead after a moment, and returns when the event
// arrived.
func (r *reigns) after(ctx context.Context, at time.Time) (time.Time, error) {
	for {
		r.mu.Lock()
		told, came, next := r.told, r.came, r.next
		r.mu.Unlock()
		if !told.Before(at.Truncate(time.Millisecond)) {
			return came, nil
		}
		select {
		case <-next:
		case <-ctx.Done():
			return time.Time{}, fmt.Errorf("nobody came to lead within %v", cluster.SettleMax)
		}
	}
}
