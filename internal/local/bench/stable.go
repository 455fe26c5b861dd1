package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/local/cluster"
	"veche/internal/sys/sleep"
)

// stability is what veche bench stable saw.
type stability struct {
	Minutes   float64 `json:"minutes"`
	Busy      bool    `json:"busy"`
	Realtime  bool    `json:"realtime"` // the servers had real-time priority
	Leader    string  `json:"leader"`
	Term      uint64  `json:"term"`
	Changes   int     `json:"changes"`   // of leader or term
	Elections uint64  `json:"elections"` // all that were started, also those without a vote
	Samples   int     `json:"samples"`
	Acked     int     `json:"acked"`
	Failed    uint64  `json:"failed"`
	LongestMs float64 `json:"longest_pause_ms"` // between two acknowledgements
	Lost      int     `json:"lost"`
	// StallMs is the longest time that this program itself, which only sleeps and looks,
	// was kept from running by the machine.
	StallMs float64 `json:"longest_stall_ms"`
}

func stableCommand() *cobra.Command {
	var opts cluster.Options
	var minutes float64
	var busy, realtime bool
	var output string
	cmd := &cobra.Command{
		Use:   "stable",
		Short: "Leave a cluster alone, and count unnecessary changes of leader",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case output != "text" && output != "json":
				return cli.Usagef("-o is %q; it must be text or json", output)
			case minutes <= 0 || minutes > burnMax.Minutes()-1:
				return cli.Usagef("--minutes is %v; it must be above 0 and below %v", minutes, burnMax.Minutes()-1)
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, os.Interrupt)
			defer stop()
			opts.Founders = opts.Nodes // without a proxy between the servers, which could be late
			all, err := measureTurns(ctx, opts, minutes, busy, realtime, cmd.ErrOrStderr())
			if err != nil {
				return cli.Failf("%v", err)
			}
			for _, r := range all {
				if err := r.write(cmd.OutOrStdout(), output == "json"); err != nil {
					return err
				}
			}
			if last := all[len(all)-1]; last.Lost > 0 || last.Changes > 0 && (!realtime || last.Changes > all[0].Changes) {
				return &cli.Error{Code: cli.Failed}
			}
			return nil
		},
	}
	cmd.Flags().Float64Var(&minutes, "minutes", 10, "how long")
	cmd.Flags().IntVar(&opts.Nodes, "nodes", 5, "how many servers")
	cmd.Flags().BoolVar(&busy, "busy", false, "with full load on every core")
	cmd.Flags().BoolVar(&realtime, "realtime", false, "in turns of 5 minutes with servers that have real-time priority, for as long; needs root or CAP_SYS_NICE")
	cmd.Flags().BoolVar(&opts.NoFast, "no-fast-detection", false, "without fast detection")
	cmd.Flags().BoolVar(&opts.Keep, "keep", false, "keep the data directories and logs")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "text or json")
	return cmd
}

// measureTurns measures once, or in turns with ordinary and with real-time priority.
func measureTurns(ctx context.Context, opts cluster.Options, minutes float64, busy, realtime bool, progress io.Writer) ([]stability, error) {
	starters, turns := [][]string{nil}, 1.0
	if realtime {
		chrt := []string{"chrt", "--rr", "1"}
		if out, err := exec.Command(chrt[0], append(chrt[1:], "true")...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("start a program at real-time priority, which needs root or CAP_SYS_NICE: %w: %s", err, out)
		}
		starters, turns = append(starters, chrt), math.Ceil(minutes/stableTurn.Minutes())
	}
	all := make([]stability, len(starters))
	for range int(turns) {
		for i := range all {
			opts.Starter = starters[i]
			r, err := measureStability(ctx, opts, minutes/turns, busy, progress)
			if err != nil {
				return nil, err
			}
			all[i].add(&r)
		}
	}
	return all, nil
}

// add adds a later measurement of the same setting.
func (r *stability) add(x *stability) {
	sum := *x
	sum.Minutes += r.Minutes
	sum.Changes += r.Changes
	sum.Elections += r.Elections
	sum.Samples += r.Samples
	sum.Acked += r.Acked
	sum.Failed += r.Failed
	sum.Lost += r.Lost
	sum.LongestMs = max(sum.LongestMs, r.LongestMs)
	sum.StallMs = max(sum.StallMs, r.StallMs)
	*r = sum
}

func measureStability(ctx context.Context, opts cluster.Options, minutes float64, busy bool, progress io.Writer) (stability, error) {
	r := stability{Minutes: minutes, Busy: busy}
	t, err := startTrial(ctx, opts, busy)
	if err != nil {
		return r, err
	}
	defer t.Close()
	t.Writer.Run()
	began := time.Now()
	until := began.Add(time.Duration(minutes * float64(time.Minute)))
	first := t.Cluster.Views(ctx)
	t.Referee.Look(ctx) // the leader that we found is no change
	_, known := t.Referee.Seen()
	t.Referee.Run(stableSampleEvery)
	defer t.Referee.Stop()
	watch, unwatch := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer unwatch()
	for i := range t.Cluster.Nodes {
		watching.Go(func() {
			t.Cluster.Follow(watch, i, func(e cluster.Event) {
				if e.At.After(began) && electionEvents[e.Kind] {
					fmt.Fprintf(progress, "%s %s\n", e.At.Format("15:04:05.000"), e.Text)
				}
			})
		})
	}
	var stall stallMeter
	watching.Go(func() { stall.run(watch, progress) })
	for ctx.Err() == nil && time.Now().Before(until) {
		sleep.For(ctx, min(stableProgressEvery, time.Until(until)))
		_, changes := t.Referee.Seen()
		st := t.Writer.Stats()
		fmt.Fprintf(progress, "%4.0f s: %d changes of leader, %d writes acknowledged, %d failed\n",
			time.Since(began).Seconds(), changes-known, st.Acked, st.Failed)
	}
	if ctx.Err() != nil {
		return r, fmt.Errorf("interrupted after %v", time.Since(began).Round(time.Second))
	}
	last := t.Cluster.Views(ctx)
	for i := range last {
		r.Elections += last[i].Elections - min(last[i].Elections, first[i].Elections)
	}
	if i := view.AgreedLeader(last, t.Cluster.Majority()); i >= 0 {
		r.Leader, r.Term = last[i].Name, last[i].Term
	}
	r.Realtime = !slices.ContainsFunc(last, func(v view.Member) bool { return v.Report == nil || !v.Report.Realtime })
	r.LongestMs = float64(t.Writer.LongestGap(began, time.Now()).Microseconds()) / 1000
	r.Failed = t.Writer.Stats().Failed
	r.StallMs = float64(stall.longest().Microseconds()) / 1000
	samples, changes := t.Referee.Seen()
	r.Samples, r.Changes = samples, changes-known
	acked, lost, what, err := readBack(ctx, t)
	if err == nil && lost > 0 {
		err = fmt.Errorf("%d acknowledged writes were lost, first %s", lost, what)
	}
	if foul := t.Referee.Verdict(); err == nil && foul != "" {
		err = fmt.Errorf("broken: %s", foul)
	}
	r.Acked, r.Lost = acked, lost
	return r, err
}

func (r stability) write(w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(r)
	}
	_, err := fmt.Fprintf(w, "%g minutes, busy machine: %v, servers at real-time priority: %v\n%d changes of leader, %d elections started, %s leads in term %d\n"+
		"%d writes acknowledged, %d refused, %d lost, longest pause %s\n"+
		"the machine kept this program itself from running for up to %s\n",
		r.Minutes, r.Busy, r.Realtime, r.Changes, r.Elections, r.Leader, r.Term, r.Acked, r.Failed, r.Lost, cli.LeaderlessText(r.LongestMs), cli.LeaderlessText(r.StallMs))
	return err
}

// electionEvents are those that explain a change of leader.
var electionEvents = map[string]bool{
	"became_pre_candidate": true, "became_candidate": true, "became_leader": true, "leader_gone": true,
	"transfer_started": true, "peer_lost": true, "fault": true,
}

// stallMeter measures how late a sleeper wakes.
type stallMeter struct{ worst atomic.Int64 }

// run sleeps and looks until ctx ends, and reports what could cost an election.
func (m *stallMeter) run(ctx context.Context, progress io.Writer) {
	t := time.NewTimer(stallEvery)
	defer t.Stop()
	for {
		due := time.Now().Add(stallEvery)
		t.Reset(stallEvery)
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		if late := int64(time.Since(due)); late > m.worst.Load() {
			m.worst.Store(late)
		}
		if late := time.Since(due); late > stallShown {
			fmt.Fprintf(progress, "%s the machine kept this program itself from running for %s\n", time.Now().Format("15:04:05.000"), cli.MSText(late))
		}
	}
}

func (m *stallMeter) longest() time.Duration { return time.Duration(m.worst.Load()) }
