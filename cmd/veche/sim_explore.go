package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/sim/explore"
)

// maxExploreStates is what fits into the memory of a large machine, at 32 bytes
// for each state that was seen.
const maxExploreStates = 2_000_000_000

func simExploreCommand() *cobra.Command {
	var names []string
	states, workers := 20_000_000, 0
	cmd := &cobra.Command{
		Use:   "explore",
		Short: "Walk through every state that a few servers can reach within bounds",
		Long: "Walk through every state that a few servers can reach within the bounds of a scope, breadth first, and check every\n" +
			"guarantee after every step. A complete scope contains no violation; for others the frontier is the number of states at\n" +
			"which the walk ended. A violation is shown with the shortest way to it.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if states < 1 || states > maxExploreStates {
				return cli.Usagef("--states is %d; it must be from 1 to %d", states, maxExploreStates)
			}
			if workers < 0 {
				return cli.Usagef("--workers is %d; it must not be negative", workers)
			}
			scopes := explore.Scopes()
			if len(names) > 0 {
				scopes = scopes[:0]
				for _, name := range names {
					s, ok := explore.Find(name)
					if !ok {
						return cli.Usagef("--scope: there is no scope %q; there are: %s", name, scopeNames())
					}
					scopes = append(scopes, s)
				}
			}
			return exploreAll(scopes, states, workers, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	cmd.Flags().StringSliceVar(&names, "scope", nil, "only these scopes: "+scopeNames())
	cmd.Flags().IntVar(&states, "states", states, "stop each scope after this many states")
	cmd.Flags().IntVar(&workers, "workers", workers, "walkers in parallel (default: one for each processor)")
	return cmd
}

func scopeNames() string {
	var names []string
	for _, s := range explore.Scopes() {
		names = append(names, s.Name)
	}
	return strings.Join(names, ", ")
}

// exploreAll walks scopes one after the other, and prints what became of each.
func exploreAll(scopes []explore.Scope, states, workers int, out, progress io.Writer) error {
	rows := cli.Table{Header: []string{"SCOPE", "STATES", "STEPS", "LEFT OUT", "DEPTH", "COMPLETE", "FRONTIER", "SERVER STATES", "SECONDS", "STATES/CPU-S"}, Colour: cli.WantsColour(out)}
	total, work := 0, 0.0
	line := countLine(progress, "scopes")
	for done, s := range scopes {
		line.show(fmt.Sprintf("%d of %d, %d states so far, now in %s", done, len(scopes), total, s.Name))
		r, err := explore.Run(s, states, workers)
		line.end()
		if err != nil {
			return err
		}
		if r.Broken != "" {
			return cli.Failf("scope %s, after %d states: %s\n\n%s", r.Scope, r.States, r.Broken, strings.Join(r.Trace, "\n"))
		}
		complete := "no"
		if r.Complete {
			complete = "yes"
		}
		n := func(v int) cli.Cell { return cli.Cell{Text: strconv.Itoa(v), Right: true} }
		f := func(v float64, digits int) cli.Cell {
			return cli.Cell{Text: strconv.FormatFloat(v, 'f', digits, 64), Right: true}
		}
		rows.Rows = append(rows.Rows, []cli.Cell{{Text: r.Scope}, n(r.States), n(r.Transitions), n(r.Skipped), n(r.Depth), {Text: complete},
			n(r.Frontier), n(r.Locals), f(r.Took.Seconds(), 1), f(r.PerSecond(), 0)})
		total += r.States
		work += r.Work.Seconds()
	}
	fmt.Fprint(out, rows.String())
	fmt.Fprintf(out, "%d states in %.0f processor seconds, no guarantee broken\n", total, work)
	return nil
}
