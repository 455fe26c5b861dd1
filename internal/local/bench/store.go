package bench

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"os/exec"
	"slices"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
)

const storeLong = `Fill a server with values that cannot be compressed, by single puts of 256 clients in random
order. Then read single keys and ranges of 500, kill the server with kill -9, start it again and
verify a sample. Every value that is read is compared. The etcd at --etcd, or the other build at
--veche, takes turns with this one. Only the quota differs from their defaults.

The cost of puts includes the background work that follows them. Bytes written are counted twice:
by the disk, which includes other programs' writes, and by the process, which since Linux 6.16 may
count up to 2 MiB for each sync. TMPDIR may name a directory on a disk of its own.

Small sizes are measured in many rounds, each with new servers. The figures are medians of the
rounds, and INTERVAL contains the true ratio with a confidence of about 95 %.

With several --nodes, CPU time is that of all servers, memory and disk are for each, and a
follower is restarted. The command needs Linux.`

// storeOptions are the settings of veche bench store.
type storeOptions struct {
	dataSet
	etcd, veche   string // the file of the program to compare with; at most one is set
	nodes, rounds int
	turns         int // of reads in a round
	json          bool
	program       string // if empty, this one
}

func storeCommand() *cobra.Command {
	o := storeOptions{dataSet: dataSet{valueBytes: 1 << 10}}
	cmd := &cobra.Command{
		Use:   "store",
		Short: "Measure a full store: puts, reads, disk, memory and restart, beside etcd or another build",
		Long:  storeLong,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.check(); err != nil {
				return err
			}
			switch {
			case o.etcd != "" && o.veche != "":
				return cli.Usagef("give --etcd or --veche, not both")
			case o.nodes < 1 || o.nodes > cluster.MaxNodes:
				return cli.Usagef("--nodes is %d; it must be from 1 to %d", o.nodes, cluster.MaxNodes)
			case o.rounds < 0:
				return cli.Usagef("--rounds is %d; it must not be negative", o.rounds)
			}
			if other := cmp.Or(o.etcd, o.veche); other != "" {
				if _, err := exec.LookPath(other); err != nil {
					return cli.Usagef("there is no program to compare with: %v", err)
				}
			}
			o.rounds = cmp.Or(o.rounds, min(max(storePuts/o.keys, 1), storeRoundsMax))
			o.turns = max(storeTurns/o.rounds, storeTurnsMin)
			return run(cmd, o, benchStore)
		},
	}
	cmd.Flags().StringVar(&o.etcd, "etcd", "", "file of an etcd to compare with")
	cmd.Flags().StringVar(&o.veche, "veche", "", "file of another build of veche to compare with")
	cmd.Flags().IntVar(&o.keys, "keys", 1_000_000, "how many keys")
	cmd.Flags().Var(&o.valueBytes, "value-bytes", "size of each value")
	cmd.Flags().IntVar(&o.nodes, "nodes", 1, "how many servers")
	cmd.Flags().IntVar(&o.rounds, "rounds", 0, fmt.Sprintf("how often all is measured (default %d divided by --keys, from 1 to %d)", storePuts, storeRoundsMax))
	cmd.Flags().BoolVar(&o.json, "json", false, "one line of JSON for each row, with the figures of all rounds")
	return cmd
}

// The rows of the table.
const (
	storePutCPU = iota
	storePutRate
	storeDiskBytes
	storeProcessBytes
	storeDirectory
	storePeakMemory
	storeReadCPU
	storeReadTime
	storePageCPU
	storePageTime
	storeRestartTime
	storeRestartMemory
	storeRows
)

var storeLabels = [storeRows]string{
	storePutCPU:        "put, CPU µs",
	storePutRate:       "puts a second",
	storeDiskBytes:     "bytes written per byte, by the disk's count",
	storeProcessBytes:  "the same, by the process's count",
	storeDirectory:     "directory, MiB",
	storePeakMemory:    "anonymous memory while writing, peak MiB",
	storeReadCPU:       "random read, CPU µs",
	storeReadTime:      "random read of a lone client, µs",
	storePageCPU:       "page of 500 keys, CPU ms",
	storePageTime:      "page of 500 keys, ms",
	storeRestartTime:   "restart after kill -9, ms",
	storeRestartMemory: "anonymous memory after it, MiB",
}

// storeRow has the figures of a row, one for each round. A figure of 0 could not be measured.
type storeRow struct {
	What     string    `json:"what"`
	Veche    []float64 `json:"veche"`
	Other    []float64 `json:"other,omitempty"`
	Ratio    float64   `json:"ratio,omitempty"`    // the median of the rounds' ratios
	Interval []float64 `json:"interval,omitempty"` // of confidence in Ratio; nil if the rounds are too few
}

func benchStore(ctx context.Context, o storeOptions, out, progress io.Writer) error {
	rows, err := measureStore(ctx, o, progress)
	if err != nil {
		return err
	}
	return report(out, storeTable(rows, o, cli.WantsColour(out)), o.json, rows...)
}

// compare sets the ratio and its interval. It divides round by round, so that slow changes of the
// machine's speed cancel out.
func (r *storeRow) compare() {
	var ratios []float64
	for i, other := range r.Other {
		if other > 0 {
			ratios = append(ratios, r.Veche[i]/other)
		}
	}
	n := len(ratios)
	if n == 0 {
		return
	}
	slices.Sort(ratios)
	r.Ratio = median(ratios)
	if n >= storeIntervalRounds {
		// The number of ratios below the true median is binomial, whatever their distribution.
		k := int((float64(n) - 1.96*math.Sqrt(float64(n))) / 2)
		r.Interval = []float64{ratios[k], ratios[n-1-k]}
	}
}

func storeTable(rows []storeRow, o storeOptions, colour bool) string {
	other := "OTHER"
	if o.etcd != "" {
		other = "ETCD"
	}
	return ratioTable(rows, fmt.Sprintf("%d KEYS OF %s", o.keys, o.valueBytes.String()), other, colour)
}

func ratioTable(rows []storeRow, title, other string, colour bool) string {
	t := cli.Table{Header: []string{title, "VECHE", other, "RATIO", "INTERVAL"}, Colour: colour}
	for _, r := range rows {
		texts := []string{"-", "-", "-", "-"}
		for i, all := range [][]float64{r.Veche, r.Other} {
			if len(all) > 0 && median(all) > 0 {
				texts[i] = fmt.Sprintf("%.2f", median(all))
			}
		}
		if r.Ratio > 0 {
			texts[2] = fmt.Sprintf("%.3f", r.Ratio)
		}
		if r.Interval != nil {
			texts[3] = fmt.Sprintf("%.3f to %.3f", r.Interval[0], r.Interval[1])
		}
		cells := []cli.Cell{{Text: r.What}}
		for _, text := range texts {
			cells = append(cells, cli.Cell{Text: text, Right: true})
		}
		t.Rows = append(t.Rows, cells)
	}
	return t.String()
}
