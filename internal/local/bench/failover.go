package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
	"veche/internal/sys/sleep"
)

const failoverLong = `Make the leader of real processes fail again and again, and measure how long a client
waits for the next one: from just before the failure until its first write is
acknowledged. The client has written before, so its connections are open. Right after
the failure it writes to each of the other servers.

--leader says how the leader fails:
  killed   by kill -9
  silent   as if it had been killed on another machine: its process uses no processor,
           its life lanes have ended, all other connections stay open; needs Linux 6.9
  frozen   by SIGSTOP, so that no connection closes
  cut-off  no packet passes between it and the others; the connections between all
           servers lead through this program, which costs some 0.1 ms for each message
Before the last two the client writes for 5 s, so that automatic timing has adapted.

--compare adds clusters with other settings, comma-separated. Their leaders fail in turns,
so that a busy machine disturbs all alike:
  plain     without life lanes and heir
  timeouts  without fast detection
  tls       with TLS
--veche adds a cluster of another build in the same way.

The second table has the medians of the parts of that time, from one step to the next.`

// leaderFailures are the values of --leader, and what the time is measured from.
var leaderFailures = map[string]string{
	"killed":  "kill -9 of the leader",
	"silent":  "the end of the life lanes of a leader that stands still",
	"frozen":  "SIGSTOP of the leader",
	"cut-off": "the cut between the leader and the others",
}

// failoverOptions are the settings of veche bench failover.
type failoverOptions struct {
	cluster.Options
	kills   int
	leader  string // how it fails
	compare []string
	builds  []string // other programs
	both    bool
	ballast cli.ByteSize
	load    bool
	json    bool
}

func failoverCommand() *cobra.Command {
	var o failoverOptions
	var output string
	cmd := &cobra.Command{
		Use:   "failover",
		Short: "Make the leader fail again and again, and time how long a client waits for the next one",
		Long:  failoverLong,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case output != "text" && output != "json":
				return cli.Usagef("-o is %q; it must be text or json", output)
			case o.kills < 1 || o.kills > maxKills:
				return cli.Usagef("--kills is %d; it must be from 1 to %d", o.kills, maxKills)
			case o.Nodes < 3:
				return cli.Usagef("--nodes is %d; a cluster that survives the loss of its leader has at least 3", o.Nodes)
			case leaderFailures[o.leader] == "":
				return cli.Usagef("--leader is %q; it must be killed, silent, frozen or cut-off", o.leader)
			case o.leader == "cut-off" && slices.Contains(o.compare, "tls"):
				return cli.Usagef("--leader cut-off does not work with TLS, since this program must know who connects")
			}
			for _, name := range o.compare {
				if failoverSettings[name].title == "" {
					return cli.Usagef("--compare has %q; it must be plain, timeouts or tls", name)
				}
			}
			o.json = output == "json"
			return run(cmd, o, benchFailover)
		},
	}
	cmd.Flags().IntVar(&o.kills, "kills", 20, "how often the leader fails")
	cmd.Flags().IntVar(&o.Nodes, "nodes", 3, "how many servers")
	cmd.Flags().StringVar(&o.leader, "leader", "killed", "killed, silent, frozen or cut-off")
	cmd.Flags().Var(&o.ballast, "ballast", "memory that each server uses, as for that much data")
	cmd.Flags().StringSliceVar(&o.compare, "compare", nil, "other settings in the same run: plain, timeouts, tls")
	cmd.Flags().StringSliceVar(&o.builds, "veche", nil, "other builds of veche in the same run")
	cmd.Flags().BoolVar(&o.NoFast, "no-fast-detection", false, "without fast detection")
	cmd.Flags().BoolVar(&o.both, "both", false, "with and without fast detection, like --compare timeouts")
	cmd.Flags().BoolVar(&o.load, "load", false, "with full load on every core")
	cmd.Flags().BoolVar(&o.Keep, "keep", false, "keep the data directories and logs")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "text or json (one line for each setting)")
	return cmd
}

// failoverSetting is a setting of a cluster.
type failoverSetting struct {
	title string
	args  []string // of every server
	tls   bool
	build string // the program, unless it is this one
}

// failoverSettings are the values of --compare.
var failoverSettings = map[string]failoverSetting{
	"":         {title: "default"},
	"plain":    {title: "no life lanes, no heir", args: []string{"--life-lanes=false", "--level", "2"}},
	"timeouts": {title: "timeouts only", args: []string{"--fast-detection=false"}},
	"tls":      {title: "TLS", tls: true},
}

// settings returns the names of the settings to measure.
func (o *failoverOptions) settings() []string {
	names := []string{""}
	switch {
	case o.both:
		names = []string{"", "timeouts"}
	case o.NoFast:
		names = []string{"timeouts"}
	}
	given := slices.DeleteFunc(slices.Clone(o.compare), func(name string) bool { return name != "" && slices.Contains(names, name) })
	return append(names, given...)
}

// failovers are the times of one setting.
type failovers struct {
	Setting string         `json:"setting"`
	Kills   int            `json:"kills"`
	MinMs   float64        `json:"min_ms"`
	P50Ms   float64        `json:"median_ms"`
	P90Ms   float64        `json:"p90_ms"`
	MaxMs   float64        `json:"max_ms"`
	Acked   int            `json:"acked"`
	Lost    int            `json:"lost"`
	TimesMs []float64      `json:"times_ms"`
	Parts   []failoverPart `json:"parts"`

	trial *cluster.Trial
	times []failoverTimes
}

func benchFailover(ctx context.Context, o failoverOptions, out, progress io.Writer) error {
	all, err := measureFailovers(ctx, o, progress)
	if err != nil {
		return cli.Failf("%v", err)
	}
	lost := 0
	for _, f := range all {
		lost += f.Lost
		if o.json {
			if err := json.NewEncoder(out).Encode(f); err != nil {
				return err
			}
		}
	}
	if !o.json {
		each := ""
		if o.ballast > 0 {
			each = " with " + o.ballast.String() + " each"
		}
		fmt.Fprintf(out, "\n%d servers%s, from %s\nto the first write that the next one acknowledges:\n\n%s\n%s",
			o.Nodes, each, leaderFailures[o.leader], failoverTable(all, cli.WantsColour(out)), partsTable(all, cli.WantsColour(out)))
	}
	if lost > 0 {
		return cli.Failf("%d acknowledged writes were lost", lost)
	}
	return nil
}

func failoverTable(all []*failovers, colour bool) string {
	t := cli.Table{Header: []string{"SETTING", "TIMES", "MIN", "MEDIAN", "P90", "MAX", "ACKED", "LOST"}, Colour: colour}
	for _, f := range all {
		row := []cli.Cell{{Text: f.Setting}}
		for _, s := range []string{strconv.Itoa(f.Kills), cli.LeaderlessText(f.MinMs), cli.LeaderlessText(f.P50Ms),
			cli.LeaderlessText(f.P90Ms), cli.LeaderlessText(f.MaxMs), strconv.Itoa(f.Acked), strconv.Itoa(f.Lost)} {
			row = append(row, cli.Cell{Text: s, Right: true})
		}
		t.Rows = append(t.Rows, row)
	}
	return t.String()
}

// measureFailovers runs a cluster for each setting, all at once, and has their leaders fail in
// turns.
func measureFailovers(ctx context.Context, o failoverOptions, progress io.Writer) (all []*failovers, err error) {
	var settings []failoverSetting
	for _, name := range o.settings() {
		settings = append(settings, failoverSettings[name])
	}
	for _, build := range o.builds {
		settings = append(settings, failoverSetting{title: build, build: build})
	}
	for i, s := range settings {
		opts := o.Options
		opts.Program = cmp.Or(s.build, opts.Program)
		opts.TLS, opts.NoFast = s.tls, o.NoFast && !o.both
		opts.Serve = slices.Concat(opts.Serve, s.args)
		if o.ballast > 0 {
			opts.Serve = append(opts.Serve, "--ballast", o.ballast.String())
		}
		if o.leader != "cut-off" {
			opts.Founders = opts.Nodes // without a proxy between the servers
		}
		t, err := startTrial(ctx, opts, o.load && i == 0)
		if err != nil {
			return nil, err
		}
		defer t.Close()
		all = append(all, &failovers{Setting: s.title, trial: t})
	}
	for i := range o.kills {
		var told []string
		for _, f := range all {
			times, err := oneFailover(ctx, f.trial, o.leader, cluster.SettleMax)
			if err != nil {
				return nil, fmt.Errorf("%s, kill %d: %w", f.Setting, i+1, err)
			}
			f.times = append(f.times, times)
			told = append(told, f.Setting+" "+cli.MSText(times.all()))
		}
		fmt.Fprintf(progress, "%d of %d: %s\n", i+1, o.kills, strings.Join(told, "; "))
	}
	for _, f := range all {
		f.summarize()
		var what string
		if f.Acked, f.Lost, what, err = readBack(ctx, f.trial); err != nil {
			return nil, err
		}
		if f.Lost > 0 {
			fmt.Fprintf(progress, "%s: LOST: %s\n", f.Setting, what)
		}
	}
	return all, nil
}

// oneFailover makes the leader fail, waits for the first write that the next one acknowledges,
// and brings the failed one back, all within limit.
func oneFailover(ctx context.Context, t *cluster.Trial, how string, limit time.Duration) (times failoverTimes, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	before := writeBeforeKill
	if how == "frozen" || how == "cut-off" {
		before = writeBeforeSilence
	}
	t.Writer.Run()
	sleep.For(ctx, before)
	t.Writer.Stop()
	leader, status, err := t.Cluster.AwaitLeader(ctx)
	if err != nil {
		return times, err
	}
	var others []int
	for i := range t.Cluster.Nodes {
		if i != leader {
			others = append(others, i)
		}
	}
	at := time.Now()
	switch how {
	case "killed":
		t.Cluster.Signal(leader, syscall.SIGKILL)
	case "silent":
		at, err = t.Cluster.Silence(leader)
	case "frozen":
		t.Cluster.Signal(leader, syscall.SIGSTOP)
	case "cut-off":
		t.Cluster.Split([]int{leader})
	}
	if err != nil {
		return times, err
	}
	a, err := t.Writer.Insist(ctx, others, status.Term)
	if err != nil {
		return times, err
	}
	if times, err = timesOf(ctx, t.Cluster, others, at, a); err != nil {
		return times, err
	}
	switch how {
	case "frozen":
		t.Cluster.Signal(leader, syscall.SIGCONT)
	case "cut-off":
		t.Cluster.Heal()
	default:
		t.Cluster.Kill(leader)
		err = t.Cluster.Start(leader)
	}
	if err != nil {
		return times, err
	}
	if _, _, err := t.Cluster.AwaitAll(ctx, t.Cluster.Nodes[leader].Name+" is back and has caught up"); err != nil {
		return times, err
	}
	sleep.For(ctx, restAfterKill)
	return times, nil
}

// summarize computes the figures from f.times.
func (f *failovers) summarize() {
	f.Kills = len(f.times)
	for _, t := range f.times {
		f.TimesMs = append(f.TimesMs, float64(t.all().Microseconds())/1000)
	}
	sorted := slices.Sorted(slices.Values(f.TimesMs))
	f.MinMs, f.MaxMs = sorted[0], sorted[len(sorted)-1]
	f.P50Ms, f.P90Ms = quantile(sorted, 50), quantile(sorted, 90)
	f.Parts = partsOf(f.times)
}
