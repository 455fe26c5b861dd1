package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"veche/internal/sys/sleep"
)

// The contestants of the benchmark of PostgreSQL.
const (
	byStore       = "store"
	byPooledStore = "store through PgBouncer"
	byLock        = "lock"
	byTunedLock   = "lock with keepalives"
)

// stagger lies between the starts of two trials, so that their nodes do not all start together.
const stagger = 2 * time.Second

// postgresBench measures the time without a master with the store, and with an advisory lock.
type postgresBench struct {
	rows              string
	samples, parallel int
}

// An outcome is what one contestant has achieved in one event.
type outcome struct {
	event
	by string

	gaps    []time.Duration
	endless bool // no master came within timeout
	overlap time.Duration
	terms   int
	err     error
}

func newPostgresBench(flags *flag.FlagSet) *postgresBench {
	b := &postgresBench{}
	flags.StringVar(&b.rows, "rows", "", "play only the trials that match this `regexp`, such as 'killed, store'")
	flags.IntVar(&b.samples, "samples", 3, "how often each trial plays its event")
	flags.IntVar(&b.parallel, "parallel", 3, "how many trials of Veche run at once, and how many of the lock")
	return b
}

func (b *postgresBench) run(ctx context.Context, t tools) error {
	all, err := b.selected()
	if err != nil {
		return err
	}
	var trials sync.WaitGroup
	for _, ours := range []bool{true, false} {
		trials.Go(func() {
			slots := make(chan struct{}, b.parallel)
			for number, o := range all {
				if o.isOurs() == ours && ctx.Err() == nil {
					slots <- struct{}{}
					trials.Go(func() {
						defer func() { <-slots }()
						if o.err = o.try(ctx, t, number, b.samples); o.err != nil {
							fmt.Fprintf(os.Stderr, "%s has failed: %v\n", o.name(), o.err)
						}
					})
					sleep.For(ctx, stagger)
				}
			}
		})
	}
	if trials.Wait(); ctx.Err() != nil {
		return ctx.Err()
	}
	fmt.Print(postgresReport(all))
	if slices.ContainsFunc(all, func(o *outcome) bool { return o.err != nil }) {
		return errors.New("a trial has failed")
	}
	return nil
}

func (b *postgresBench) selected() (all []*outcome, err error) {
	pattern, err := regexp.Compile(b.rows)
	if err != nil {
		return nil, fmt.Errorf("-rows: %w", err)
	}
	if b.samples < 1 || b.parallel < 1 {
		return nil, fmt.Errorf("-samples is %d and -parallel is %d; they must be positive", b.samples, b.parallel)
	}
	for _, e := range events() {
		for _, by := range e.contestants {
			if o := (&outcome{event: e, by: by}); pattern.MatchString(o.name()) {
				all = append(all, o)
			}
		}
	}
	if len(all) == 0 {
		return nil, errors.New(`-rows matches no trial; their names are like "first start, store"`)
	}
	return all, nil
}

func (o *outcome) name() string { return o.title + ", " + o.by }

func (o *outcome) isOurs() bool { return o.by == byStore || o.by == byPooledStore }

// postgresReport returns the outcomes as a table in Markdown.
func postgresReport(all []*outcome) string {
	var text strings.Builder
	columns := []string{byStore, byPooledStore, byLock, byTunedLock}
	text.WriteString("\nThe longest time without a master in an event: the median, and the worst in parentheses.\n\n" +
		"| Event | Target | " + strings.Join(columns, " | ") + " |\n|---|" +
		strings.Repeat("--:|", 1+len(columns)) + "\n")
	terms := 0
	for len(all) > 0 {
		first, cells := all[0], map[string]string{}
		for ; len(all) > 0 && all[0].title == first.title; all = all[1:] {
			if cells[all[0].by] = all[0].cell(); all[0].isOurs() {
				terms += all[0].terms
			}
		}
		fmt.Fprintf(&text, "| %s | %s |", first.title, gapText(first.target))
		for _, by := range columns {
			fmt.Fprintf(&text, " %s |", cells[by])
		}
		text.WriteString("\n")
	}
	fmt.Fprintf(&text, "\nVeche had %d terms. An overlap or a falling token among them fails its trial.\n", terms)
	return text.String()
}

func (o *outcome) cell() string {
	switch {
	case o.err != nil:
		return "**failed**"
	case o.endless:
		return fmt.Sprintf("over %.0f s", timeout.Seconds())
	}
	worst := slices.Max(o.gaps)
	cell := fmt.Sprintf("%s (%s)", gapText(median(o.gaps)), gapText(worst))
	if o.isOurs() && worst > o.target {
		cell += " **missed**"
	}
	if o.overlap > 0 {
		cell += ", **two masters for " + rounded(o.overlap) + "**"
	}
	return cell
}

func gapText(gap time.Duration) string {
	if gap == 0 {
		return "none"
	}
	return rounded(gap)
}
