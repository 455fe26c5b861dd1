package bench

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
)

const largeLong = `Measure fail-over after kill -9 of the leader of three empty servers. Then fill two servers, let a
third join while clients write new keys, measure fail-over again, and verify a sample of the values
on the third. The servers have no quota.

Each server is limited to --memory: by a control group if this process may make one, and otherwise
by GOMEMLIMIT, which does not limit the page cache. The data are in TMPDIR, which should be on a
disk. The servers need five times --bytes there, since each keeps room to grow. The command
needs Linux.`

// largeOptions are the settings of veche bench large.
type largeOptions struct {
	dataSet
	memory  cli.ByteSize
	rate    int // puts a second during the catch-up
	kills   int
	json    bool
	program string // if empty, this one
}

func largeCommand() *cobra.Command {
	o := largeOptions{dataSet: dataSet{valueBytes: 8 << 10}, memory: 2 << 30}
	size := cli.ByteSize(12 << 30)
	cmd := &cobra.Command{
		Use:   "large",
		Short: "Measure a new member's catch-up and failover with more data than memory",
		Long:  largeLong,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.keys = int(size / o.valueBytes)
			if err := o.check(); err != nil {
				return err
			}
			switch {
			case o.rate < 1 || o.rate > largeRateMax:
				return cli.Usagef("--rate is %d; it must be from 1 to %d", o.rate, largeRateMax)
			case o.kills < 1 || o.kills > maxKills:
				return cli.Usagef("--kills is %d; it must be from 1 to %d", o.kills, maxKills)
			case o.memory < largeMemoryMin:
				return cli.Usagef("--memory is %s; it must be at least %s", o.memory.String(), cli.SizeText(largeMemoryMin))
			}
			return run(cmd, o, benchLarge)
		},
	}
	cmd.Flags().Var(&size, "bytes", "size of all values together")
	cmd.Flags().Var(&o.valueBytes, "value-bytes", "size of each value")
	cmd.Flags().Var(&o.memory, "memory", "limit of each server")
	cmd.Flags().IntVar(&o.rate, "rate", 500, "puts a second while the third server catches up")
	cmd.Flags().IntVar(&o.kills, "kills", 15, "how often the leader of each cluster is killed")
	cmd.Flags().BoolVar(&o.json, "json", false, "one line of JSON")
	return cmd
}

// largeFigures are what was measured. Arrays have a figure for each server; the last one joins.
type largeFigures struct {
	Limiter       string    `json:"memory_limited_by"`
	FillS         float64   `json:"fill_s"`
	FillPuts      putCounts `json:"fill_puts"`
	FillElections uint64    `json:"fill_elections"`

	CatchUpS         float64   `json:"catch_up_s"` // from its start until it votes and has applied what is committed
	CatchUpPuts      putCounts `json:"catch_up_puts"`
	CatchUpElections uint64    `json:"catch_up_elections"`

	PeakMemory    [3]uint64 `json:"peak_anonymous_bytes"`
	PeakDirectory [3]uint64 `json:"peak_directory_bytes"`
	Directory     [3]uint64 `json:"directory_bytes"` // at the end

	Empty    failovers `json:"failover_empty"`
	Full     failovers `json:"failover_full"`
	Ratio    float64   `json:"failover_ratio"` // of the medians
	Verified int       `json:"values_verified"`
}

func benchLarge(ctx context.Context, o largeOptions, out, progress io.Writer) error {
	r := &largeRun{largeOptions: o, progress: progress}
	if err := r.measure(ctx); err != nil {
		return err
	}
	return report(out, r.tables(o, cli.WantsColour(out)), o.json, &r.largeFigures)
}

func (f *largeFigures) tables(o largeOptions, colour bool) string {
	sizes := func(all [3]uint64) string {
		return fmt.Sprintf("%d, %d and %d MiB", all[0]>>20, all[1]>>20, all[2]>>20)
	}
	t := cli.Table{Header: []string{"WHAT", "HOW MUCH"}, Colour: colour}
	for _, row := range [][2]string{
		{"data", fmt.Sprintf("%d values of %s", o.keys, o.valueBytes.String())},
		{"memory of each server", o.memory.String() + ", limited by " + f.Limiter},
		{"filling two servers", fmt.Sprintf("%.1f s, %d elections", f.FillS, f.FillElections)},
		{"its puts", f.FillPuts.String()},
		{"their first error", f.FillPuts.FirstError},
		{"catch-up of the third", fmt.Sprintf("%.1f s, %d elections", f.CatchUpS, f.CatchUpElections)},
		{"puts meanwhile", f.CatchUpPuts.String()},
		{"their first error", f.CatchUpPuts.FirstError},
		{"anonymous memory, peak", sizes(f.PeakMemory)},
		{"directories, peak", sizes(f.PeakDirectory)},
		{"directories at the end", sizes(f.Directory)},
		{"fail-over, full to empty", fmt.Sprintf("%.2f", f.Ratio)},
		{"values verified on the third", fmt.Sprint(f.Verified)},
	} {
		if row[1] != "" {
			t.Rows = append(t.Rows, []cli.Cell{{Text: row[0]}, {Text: row[1]}})
		}
	}
	return t.String() + "\n" + failoverTable([]*failovers{&f.Empty, &f.Full}, colour)
}
