package bench

import (
	"context"
	"fmt"
	"io"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
)

// Two builds differ by a few percent, which is less than two clusters of one build do. So this comparison has many
// short rounds, each with new servers.

// benchKVBeside compares the processor time of requests with that of another build.
func benchKVBeside(ctx context.Context, o kvOptions, out, progress io.Writer) error {
	all := make([]storeRow, len(kvLoads))
	for round := range o.rounds {
		fmt.Fprintf(progress, "round %d of %d\n", round+1, o.rounds)
		if err := measureBeside(ctx, o, round, all); err != nil {
			return err
		}
	}
	var rows []storeRow
	for k, load := range kvLoads {
		if o.wants(load.shape) {
			all[k].What = kvLabels(o)[load.row]
			all[k].compare()
			rows = append(rows, all[k])
		}
	}
	_, err := io.WriteString(out, ratioTable(rows, "MEDIANS", "OTHER", cli.WantsColour(out)))
	return err
}

// measureBeside adds one round to the row of each load.
func measureBeside(ctx context.Context, o kvOptions, round int, rows []storeRow) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var builds [2]*kvSubject
	for k := range builds {
		which := (k + round) % 2
		c, err := startKVCluster(ctx, cluster.Options{Program: [...]string{o.program, o.veche}[which], Nodes: 3, Founders: 3})
		if err != nil {
			return err
		}
		defer c.close()
		s := c.clients.subject(ours, c.pids)
		if err := s.addRenewals(ctx, c); err != nil {
			return err
		}
		if _, _, err := s.turn(ctx, kvLoads[0], 0, o.each); err != nil { // for warmth, and for the keys that are read
			return err
		}
		builds[which] = s
	}
	for k, load := range kvLoads {
		if !o.wants(load.shape) {
			continue
		}
		var used [2]float64
		for turn, which := range [...]int{0, 1, 1, 0} { // a steady drift of the machine's speed cancels out
			which = (which + round) % 2
			us, _, err := builds[which].turn(ctx, load, 1+turn/2, load.each(o.each))
			if err != nil {
				return err
			}
			used[which] += us / 2
		}
		rows[k].Veche, rows[k].Other = append(rows[k].Veche, used[0]), append(rows[k].Other, used[1])
	}
	return nil
}
