package bench

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
)

// A kvShape is a kind of request whose cost might grow with what the store holds.
type kvShape struct {
	name string
	unit string // of the answer; costs are for one
	// prepare makes what the shape needs, and returns the work to be measured. That returns how many
	// units it has done.
	prepare func(ctx context.Context, s *shapeServer) (shapeWork, error)
}

type shapeWork func() (units int, err error)

// kvShapes are all shapes, in the order in which they run. The last one deletes what others read.
var kvShapes = []kvShape{
	{"renew-in-turn", "renewal", prepareRenewals},
	{"range-watchers", "put", prepareRangeWatchers},
	{"resume-quiet", "event", prepareResume(1, 1)},
	{"resume-streams", "event", prepareResume(kvStreams, 1)},
	{"resume-busy", "event", prepareResume(kvStreams, shapeBusyEvents)},
	{"long-history", "read", prepareHistory},
	{"revoke", "key", prepareRevoke},
	{"page", "page", preparePages(false)},
	{"pinned-page", "page", preparePages(true)},
	{"count-only", "read", prepareRead(countOnly)},
	{"keys-only", "page", prepareRead(keysOnly)},
	{"last-key", "read", prepareRead(lastKey)},
	{"first-created", "read", prepareRead(firstCreated)},
	{"last-created", "read", prepareRead(lastCreated)},
	{"txn-one-key", "txn", prepareTxn},
	{"list-paged", "key", prepareList(listPaged)},
	{"list-whole", "key", prepareList(listWhole)},
	{"list-sorted", "key", prepareList(listSorted)},
	{"list-txn", "key", prepareList(listInTxn)},
	{"list-stream", "key", prepareList(listStream)},
	{"delete-prefix", "key", prepareDelete},
}

// A shapeCost is what one unit of a shape has cost; zero if it was not measured.
type shapeCost struct {
	cpu, wall  float64       // in µs
	longestPut time.Duration // meanwhile; only for lists
}

// shapeFigures are the costs of shapes.
type shapeFigures map[shapeCell]shapeCost

type shapeCell struct {
	shape          string
	factor, column int
}

// measureShapes measures the chosen shapes at each size, on one new server of each kind in turn.
// After an error it returns what it has measured.
func measureShapes(ctx context.Context, o kvOptions, progress io.Writer) (shapeFigures, error) {
	f := shapeFigures{}
	for _, factor := range o.factors() {
		for _, column := range []int{ours, etcd} {
			if opts, found := o.kinds()[column]; found && o.wants(shapeNames()...) {
				opts.Nodes, opts.Founders = 1, 1
				if err := f.measure(ctx, o, opts, shapeCell{factor: factor, column: column}, progress); err != nil {
					return f, err
				}
			}
		}
	}
	return f, nil
}

func shapeNames() (names []string) {
	for _, shape := range kvShapes {
		names = append(names, shape.name)
	}
	return names
}

// measure measures the chosen shapes on one server.
func (f shapeFigures) measure(ctx context.Context, o kvOptions, opts cluster.Options, cell shapeCell, progress io.Writer) error {
	c, err := startKVCluster(ctx, opts)
	if err != nil {
		return err
	}
	defer c.close()
	s := &shapeServer{kvCluster: c, size: o.size * cell.factor, window: o.window, progress: progress}
	if err := s.measureIdle(ctx); err != nil {
		return err
	}
	for _, shape := range kvShapes {
		if cell.shape = shape.name; !o.wants(shape.name) {
			continue
		}
		what := fmt.Sprintf("%s at %d×, %s", shape.name, cell.factor, kvColumnNames[cell.column])
		cost, err := s.measure(ctx, shape)
		switch {
		case err == nil:
			f[cell] = cost
			fmt.Fprintf(progress, "%s: %s µs per %s\n", what, figure(cost.cpu), shape.unit)
		case cell.column == etcd && ctx.Err() == nil: // it may time out, or be too old for a request
			fmt.Fprintf(progress, "%s has failed, and is left out: %v\n", what, err)
		default:
			return fmt.Errorf("%s: %w", what, err)
		}
	}
	return nil
}

func (f shapeFigures) table(o kvOptions, colour bool) string {
	t := cli.Table{Colour: colour, Header: []string{
		"ONE SERVER", "PER", "SIZE", "CPU µs", "ETCD", "RATIO", "GROWTH", "ETCD", "TIME µs", "ETCD", "LONGEST PUT ms", "ETCD",
	}}
	for _, shape := range kvShapes {
		for _, factor := range o.factors() {
			a, found := f[shapeCell{shape.name, factor, ours}]
			if !found {
				continue
			}
			b := f[shapeCell{shape.name, factor, etcd}]
			row := []cli.Cell{{Text: shape.name}, {Text: shape.unit}, {Text: fmt.Sprintf("%d×", factor), Right: true}}
			for _, x := range []float64{
				a.cpu, b.cpu, ratio(a.cpu, b.cpu), f.growth(shape.name, factor, ours), f.growth(shape.name, factor, etcd),
				a.wall, b.wall, a.longestPut.Seconds() * 1000, b.longestPut.Seconds() * 1000,
			} {
				row = append(row, cli.Cell{Text: figure(x), Right: true})
			}
			t.Rows = append(t.Rows, row)
		}
	}
	return t.String()
}

// growth returns how many times a unit costs what it does at 1×; 0 if there is nothing to compare.
func (f shapeFigures) growth(shape string, factor, column int) float64 {
	if factor == 1 {
		return 0
	}
	return ratio(f[shapeCell{shape, factor, column}].cpu, f[shapeCell{shape, 1, column}].cpu)
}

// verdicts returns a line for each goal that was measured, with the shape that is farthest from it.
func (f shapeFigures) verdicts(o kvOptions) string {
	beside := func(c shapeCell) float64 { return ratio(f[c].cpu, f[shapeCell{c.shape, c.factor, etcd}].cpu) }
	var text strings.Builder
	for _, g := range []struct {
		what string
		only string // the shape; all if empty
		of   func(shapeCell) float64
		most float64
	}{
		{"the dearest shape, %s at %d×, costs %s times etcd's", "", beside, 1},
		{"%s at %d× costs %s times etcd's", "pinned-page", beside, 0.05},
		{"the steepest shape, %s at %d×, costs %s times as much as at 1×", "", func(c shapeCell) float64 { return f.growth(c.shape, c.factor, ours) }, shapeGrowthMax},
		{"the longest put, during %s at %d×, takes %s ms", "", func(c shapeCell) float64 { return f[c].longestPut.Seconds() * 1000 }, 50},
	} {
		worst, x := shapeCell{}, 0.0
		for _, name := range shapeNames() {
			for _, factor := range o.factors() {
				if c := (shapeCell{name, factor, ours}); (g.only == "" || g.only == name) && g.of(c) > x {
					worst, x = c, g.of(c)
				}
			}
		}
		if x > 0 {
			verdict := "reached"
			if x > g.most {
				verdict = "not reached"
			}
			fmt.Fprintf(&text, g.what+"; the goal is at most %g: %s\n", worst.shape, worst.factor, figure(x), g.most, verdict)
		}
	}
	return text.String()
}

// ratio returns 0 unless both were measured.
func ratio(x, beside float64) float64 {
	if beside == 0 {
		return 0
	}
	return x / beside
}

// figure formats a number with at least two digits that matter, and 0 as a dash.
func figure(x float64) string {
	switch {
	case x == 0:
		return "-"
	case x >= 10:
		return fmt.Sprintf("%.0f", x)
	case x >= 0.1:
		return fmt.Sprintf("%.2f", x)
	}
	return fmt.Sprintf("%.4f", x)
}
