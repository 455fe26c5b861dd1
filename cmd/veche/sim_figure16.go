package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/local/bench"
	"veche/internal/sim"
	"veche/internal/sim/lab"
	"veche/raft"
)

const figure16Long = `Crash the leader of five servers again and again in virtual time, and measure how
long the others are without a leader: Figure 16 of the Raft paper (§9.3). As there, a
broadcast takes roughly 15 ms, the heartbeat interval is half of the smallest election
timeout, all followers have just heard a heartbeat, the crash comes at a random time
before the next one, and two of the remaining four have logs too short to win. The time
ends when all others have heard the new leader.

The paper's own rules need the lab build: make figure16. With --real, the results of
veche bench election --json are shown next to these.`

const (
	maxFigureCrashes = 1_000_000
	maxRealLine      = 16 << 20 // bytes: a million times
)

// figureOptions say what veche sim figure16 does.
type figureOptions struct {
	crashes, workers int
	seed             uint64
	svg, real        string
}

func simFigure16Command() *cobra.Command {
	var o figureOptions
	cmd := &cobra.Command{
		Use:   "figure16",
		Short: "Crash leaders as in Figure 16 of the Raft paper, and show the time without a leader",
		Long:  figure16Long,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case o.crashes < 1 || o.crashes > maxFigureCrashes:
				return cli.Usagef("--crashes is %d; it must be from 1 to %d", o.crashes, maxFigureCrashes)
			case o.workers < 0:
				return cli.Usagef("--workers is %d; it must not be negative", o.workers)
			case o.seed >= 1<<24:
				return cli.Usagef("--seed is %d; it must be below %d", o.seed, 1<<24)
			}
			if err := simFigure16(&o, cmd.OutOrStdout(), cmd.ErrOrStderr()); err != nil {
				return cli.Failf("%v", err)
			}
			return nil
		},
	}
	cmd.Flags().IntVar(&o.crashes, "crashes", 1000, "crashes for each range; fewer if all timeouts are equal")
	cmd.Flags().Uint64Var(&o.seed, "seed", 1, "seed of the random numbers")
	cmd.Flags().StringVar(&o.svg, "svg", "", "draw the distributions to this file")
	cmd.Flags().StringVar(&o.real, "real", "", "add the results that veche bench election --json wrote to this file")
	cmd.Flags().IntVar(&o.workers, "workers", 0, "runs in parallel (default: one for each processor)")
	return cmd
}

func simFigure16(o *figureOptions, out, progress io.Writer) error {
	var measured []lab.Curve
	if o.real != "" { // before the long work
		var err error
		if measured, err = readElections(o.real); err != nil {
			return err
		}
	}
	f := lab.Figure16{Seed: o.seed, Crashes: o.crashes, Workers: o.workers}
	line := countLine(progress, "worlds")
	f.Progress = func(done, of int) { line.show(fmt.Sprintf("%d of %d", done, of)) }
	curves, err := f.Run()
	line.end()
	if err != nil {
		return err
	}
	curves = append(curves, measured...)
	io.WriteString(out, figureTable(curves, cli.WantsColour(out)))
	if o.svg == "" {
		return nil
	}
	note := fmt.Sprintf("Five servers, %d crashes for each curve (fewer for 150–150 ms); a broadcast takes roughly 15 ms", o.crashes)
	if len(measured) > 0 {
		note += "; real: processes on one machine, its own network and disk, equal logs"
	}
	if err := os.WriteFile(o.svg, []byte(lab.Plot(curves, note+".")), 0o644); err != nil {
		return err
	}
	fmt.Fprintf(out, "drawn into %s\n", o.svg)
	return nil
}

// figureTable has the modes of each range one below the other.
func figureTable(curves []lab.Curve, colour bool) string {
	t := cli.Table{Header: []string{"TIMEOUT", "WHO", "CRASHES", "MIN", "MEDIAN", "MEAN", "P99", "MAX", "TERMS", "MOST", "THE PAPER SAYS"}, Colour: colour}
	var ranges []lab.Range
	for _, c := range curves {
		if !slices.Contains(ranges, c.Range) {
			ranges = append(ranges, c.Range)
		}
	}
	for _, r := range ranges {
		first := true
		for _, c := range curves {
			if c.Range == r {
				t.Rows = append(t.Rows, figureRow(&c, first))
				first = false
			}
		}
	}
	return t.String() + figureNotes()
}

func figureRow(c *lab.Curve, first bool) []cli.Cell {
	row := []cli.Cell{{}, {Text: c.Mode.String()}, {Text: strconv.Itoa(len(c.Times)), Right: true}}
	if first {
		row[0].Text = c.Range.String()
	}
	for _, d := range []raft.Duration{c.Quantile(0), c.Quantile(0.5), c.Mean(), c.Quantile(0.99), c.Quantile(1)} {
		row = append(row, cli.Cell{Text: figureTime(d), Right: true})
	}
	if c.Quantile(0) < lab.GiveUp && c.Quantile(1) >= lab.GiveUp {
		row[5].Text = "> " + row[5].Text // some crashes were given up
	}
	terms, most, says := "", "", ""
	if len(c.Terms) > 0 {
		terms, most = strconv.FormatFloat(c.MeanTerms(), 'f', 2, 64), strconv.Itoa(c.Terms[len(c.Terms)-1])
	}
	if first {
		says = lab.PaperSays(c.Range)
	}
	return append(row, cli.Cell{Text: terms, Right: true}, cli.Cell{Text: most, Right: true}, cli.Cell{Text: says})
}

// figureTime is in milliseconds.
func figureTime(d raft.Duration) string {
	if d >= lab.GiveUp {
		return "> 100 s"
	}
	return strconv.FormatFloat(float64(d)/float64(raft.Millisecond), 'f', 1, 64)
}

func figureNotes() string {
	notes := `
All times in milliseconds; TERMS, the mean number that a crash cost, and the MOST.
Veche asks who would vote before it raises its term (PreVote). That is a round trip
more, 5 ms here: see MIN. In return a server whose log is too short disturbs nobody,
and one that is refused draws a new timeout at once: see MEDIAN and MAX where
timeouts are much alike. Fast: the others see the dead process's connections close.
`
	if !sim.LabBuild {
		notes += "The paper's own rules stand beside it in a laboratory build: make figure16.\n"
	}
	return notes
}

// readElections reads what veche bench election --json wrote: one line for each
// range.
func readElections(name string) ([]lab.Curve, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var curves []lab.Curve
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, maxRealLine)
	for n := 1; lines.Scan(); n++ {
		var e bench.ElectionTimes
		var low, high float64
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", name, n, err)
		}
		if _, err := fmt.Sscanf(e.Range, "%g-%g", &low, &high); err != nil || !(low > 0 && low <= high) || len(e.Ms) == 0 {
			return nil, fmt.Errorf("%s, line %d: it must have a range as 150-300, and times in ms", name, n)
		}
		c := lab.Curve{Mode: lab.Real, Range: lab.Range{Min: inMillis(low), Max: inMillis(high)}}
		if e.Fast {
			c.Mode = lab.RealFast
		}
		for _, ms := range e.Ms {
			if !(ms > 0) {
				return nil, fmt.Errorf("%s, line %d: %g ms is no time without a leader", name, n, ms)
			}
			c.Times = append(c.Times, inMillis(ms))
		}
		slices.Sort(c.Times)
		curves = append(curves, c)
	}
	return curves, lines.Err()
}

func inMillis(ms float64) raft.Duration { return raft.Duration(ms * float64(raft.Millisecond)) }
