package bench

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
)

// kvOptions are the settings of veche bench kv.
type kvOptions struct {
	shapes   []string // all if empty
	etcd     string   // a program's file, or empty
	veche    string   // that of another build, or empty
	rounds   int      // beside that
	keys     int
	watchers int
	size     int           // keys in the list of the shapes at 1×
	growth   int           // the factor of their second size
	window   time.Duration // for which a short request is repeated
	idle     time.Duration // for which idle servers are measured
	turns    int
	each     int    // operations of one caller in a turn
	program  string // the veche that runs
}

// kvShapeNames returns the values of --shapes.
func kvShapeNames() []string {
	return append([]string{"put", "read", "renew", "watchers", "data"}, shapeNames()...)
}

// factors returns the sizes at which shapes are measured.
func (o *kvOptions) factors() []int { return slices.Compact([]int{1, o.growth}) }

// wants reports whether one of the shapes is to be measured.
func (o *kvOptions) wants(shapes ...string) bool {
	return len(o.shapes) == 0 || slices.ContainsFunc(shapes, func(name string) bool { return slices.Contains(o.shapes, name) })
}

func kvCommand() *cobra.Command {
	o := kvOptions{window: shapeWindow, idle: kvIdle, turns: kvTurns, each: kvTurnOps / kvCallers}
	cmd := &cobra.Command{
		Use:   "kv",
		Short: "Measure what keys cost: processor time, disk, memory and restart, beside etcd",
		Long: `Measure three servers on this machine, in turns with
  with TLS  the same servers with TLS
  echo      a bare grpc-go server that only answers
  etcd      three servers of the etcd at --etcd, if it is given, also with TLS
Puts and reads go to the leader, from 64 callers or from one. Their cost is the processor time of all servers for each
of them, above that of idle servers, so other load on the machine matters little. The time until
watchers are told and that of a restart depend on it, and what others write to the disk counts as
the servers'; TMPDIR may name a directory on a disk of its own.

A second table has shapes of requests whose cost might grow faster than their answer. Each runs on one
server at 1× (a list of --size keys) and again at --growth times that. GROWTH is the cost of a unit
of the answer against that at 1×. The shapes named list also time the puts of another client.

With --veche, only the cost of puts, reads and renewals is measured, beside that other build and without TLS.
Each round has new servers, and the two take turns. RATIO is this build's cost divided by the other's. It lies
in INTERVAL with a confidence of about 95 %, so an interval that contains 1 shows no difference.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			switch {
			case o.keys < 1 || o.keys > kvKeysMax:
				return cli.Usagef("--keys is %d; it must be from 1 to %d", o.keys, kvKeysMax)
			case o.rounds < 1:
				return cli.Usagef("--rounds is %d; it must be at least 1", o.rounds)
			case o.veche != "" && o.etcd != "":
				return cli.Usagef("give either --etcd or --veche")
			case o.veche != "" && !o.wants("put", "read", "renew"):
				return cli.Usagef("with --veche, --shapes must have put, read or renew")
			case o.watchers < kvStreams || o.watchers > kvWatchersMax:
				return cli.Usagef("--watchers is %d; it must be from %d to %d", o.watchers, kvStreams, kvWatchersMax)
			case o.size < shapeSizeMin || o.growth < 1 || o.size > kvKeysMax/o.growth:
				return cli.Usagef("--size is %d and --growth %d; they must be at least %d and 1, and their product at most %d", o.size, o.growth, shapeSizeMin, kvKeysMax)
			}
			for _, name := range o.shapes {
				if !slices.Contains(kvShapeNames(), name) {
					return cli.Usagef("--shapes has %q; the shapes are %s", name, strings.Join(kvShapeNames(), ", "))
				}
			}
			if o.etcd != "" {
				if o.etcd, err = exec.LookPath(o.etcd); err != nil {
					return cli.Usagef("--etcd is no program: %v", err)
				}
			}
			if o.program, err = os.Executable(); err != nil {
				return cli.Failf("find this program's own file: %v", err)
			}
			if o.veche == "" {
				return run(cmd, o, benchKV)
			}
			if o.veche, err = exec.LookPath(o.veche); err != nil {
				return cli.Usagef("--veche is no program: %v", err)
			}
			return run(cmd, o, benchKVBeside)
		},
	}
	cmd.Flags().StringVar(&o.etcd, "etcd", "", "file of an etcd to compare with")
	cmd.Flags().StringVar(&o.veche, "veche", "", "path of another veche program to compare with")
	cmd.Flags().IntVar(&o.rounds, "rounds", storeIntervalRounds, "rounds of the comparison with --veche")
	cmd.Flags().StringSliceVar(&o.shapes, "shapes", nil, "measure only these: "+strings.Join(kvShapeNames(), ", "))
	cmd.Flags().IntVar(&o.size, "size", shapeSize, "keys in the list of the shapes at 1×")
	cmd.Flags().IntVar(&o.growth, "growth", shapeGrowth, "factor of the second size of the shapes; 1 for none")
	cmd.Flags().IntVar(&o.keys, "keys", 20_000, "keys of 1 KiB for disk, memory and restart")
	cmd.Flags().IntVar(&o.watchers, "watchers", 10_000, "watchers of one key")
	return cmd
}

func benchKV(ctx context.Context, o kvOptions, out, progress io.Writer) error {
	f, err := measureKV(ctx, o, progress)
	if err != nil {
		return err
	}
	if *f != (kvFigures{}) {
		if _, err = io.WriteString(out, f.table(o, cli.WantsColour(out))+"\n"+f.verdicts()+"\n"); err != nil {
			return err
		}
	}
	shapes, failed := measureShapes(ctx, o, progress)
	if len(shapes) > 0 {
		_, err = io.WriteString(out, shapes.table(o, cli.WantsColour(out))+"\n"+shapes.verdicts(o))
	}
	return cmp.Or(failed, err)
}

// The rows and columns of the table.
const (
	idleCPU = iota
	putCPU
	lonePutCPU
	readCPU
	loneReadCPU
	leaderRenewalCPU
	followerRenewalCPU
	putRate
	readRate
	tellTime
	tellCPU
	diskBytes
	restartTime
	restartCPU
	memoryBytes
	kvRows
)

const (
	echo = iota
	ours
	overTLS // the same, without the rows about data
	etcd
	etcdOverTLS
	kvColumns
)

var kvColumnNames = [kvColumns]string{"echo", "veche", "with TLS", "etcd", "etcd with TLS"}

// kvFigures are what was measured; 0 is nothing. Times are in µs for puts and reads, and in ms
// otherwise.
type kvFigures [kvRows][kvColumns]float64

func kvLabels(o kvOptions) [kvRows]string {
	return [kvRows]string{
		idleCPU:            "idle servers, CPU ms per second",
		putCPU:             "put of 256 bytes, CPU µs",
		lonePutCPU:         "put of a lone caller, CPU µs",
		readCPU:            "linearizable read, CPU µs",
		loneReadCPU:        "read of a lone caller, CPU µs",
		leaderRenewalCPU:   "lone renewal at the leader, CPU µs",
		followerRenewalCPU: "lone renewal at a follower, CPU µs",
		putRate:            "puts a second",
		readRate:           "linearizable reads a second",
		tellTime:           fmt.Sprintf("%d watchers told, ms", o.watchers),
		tellCPU:            "the same, CPU ms",
		diskBytes:          fmt.Sprintf("%d keys of 1 KiB: disk bytes per byte", o.keys),
		restartTime:        "restart with them, ms",
		restartCPU:         "the same, CPU ms",
		memoryBytes:        "memory with them, MiB",
	}
}

func (f *kvFigures) table(o kvOptions, colour bool) string {
	t := cli.Table{Header: []string{"MEDIANS", "ECHO", "VECHE", "WITH TLS", "ETCD", "WITH TLS"}, Colour: colour}
	for row, label := range kvLabels(o) {
		cells := []cli.Cell{{Text: label}}
		for _, x := range f[row] {
			text := "-"
			switch {
			case x >= 1000:
				text = fmt.Sprintf("%.0f", x)
			case x > 0:
				text = fmt.Sprintf("%.1f", x)
			}
			cells = append(cells, cli.Cell{Text: text, Right: true})
		}
		t.Rows = append(t.Rows, cells)
	}
	return t.String()
}

// verdicts returns a line for each goal: how far it is reached, and why if it is not.
func (f *kvFigures) verdicts() (text string) {
	for _, g := range []struct {
		what      string
		x, beside float64
		most      float64
		why       string
	}{
		{"a read costs %.2f times echo", f[readCPU][ours], f[readCPU][echo], 1.3, whyRead},
		{"a put costs %.2f times etcd's", f[putCPU][ours], f[putCPU][etcd], 0.55, whyPut},
		{"a lone put costs %.2f times etcd's", f[lonePutCPU][ours], f[lonePutCPU][etcd], 0.6, whyLone},
		{"a read costs %.2f times etcd's", f[readCPU][ours], f[readCPU][etcd], 0.5, whyRead},
		{"a lone read costs %.2f times etcd's", f[loneReadCPU][ours], f[loneReadCPU][etcd], 0.45, whyLone},
		{"a renewal at the leader costs %.2f times etcd's", f[leaderRenewalCPU][ours], f[leaderRenewalCPU][etcd], 2.5, whyRenewal},
		{"a renewal at a follower costs %.2f times etcd's", f[followerRenewalCPU][ours], f[followerRenewalCPU][etcd], 0.6, whyLone},
		{"watchers are told after %.2f times etcd's time", f[tellTime][ours], f[tellTime][etcd], 1, whyTell},
		{"the disk gets %.2f times etcd's bytes", f[diskBytes][ours], f[diskBytes][etcd], 1, whyDisk},
		{"a restart takes %.2f times etcd's time", f[restartTime][ours], f[restartTime][etcd], 1, whyRestart},
	} {
		if g.x == 0 || g.beside == 0 {
			continue
		}
		ratio := g.x / g.beside
		text += fmt.Sprintf(g.what+"; the goal is at most %g: ", ratio, g.most)
		if ratio <= g.most {
			text += "reached\n"
		} else {
			text += "not reached, " + g.why + "\n"
		}
	}
	return text
}

// median returns the upper one if there are two.
func median(all []float64) float64 {
	return slices.Sorted(slices.Values(all))[len(all)/2]
}
