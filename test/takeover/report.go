package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// report returns the results as Markdown tables.
func report(results []*result) string {
	var times, pauses, idle, dropped strings.Builder
	for _, r := range results {
		if r.dropped > 0 {
			fmt.Fprintf(&dropped, "- %s: %d\n", r.name(), r.dropped)
		}
		if r.pauses {
			fmt.Fprintf(&pauses, "| %s | %s | %d | %s | %d of %d |\n", r.event, r.by, r.samples, rounded(r.pause), len(r.violations), r.terms)
			continue
		}
		if r.fault == nil {
			most := slices.Max(r.busy)
			fmt.Fprintf(&idle, "| %s | %d | %.2f %% | %.2f %% | %.0f %%: %s |\n",
				r.by, r.samples, slices.Min(r.busy), most, r.cpu, verdict(most <= r.cpu))
			continue
		}
		fmt.Fprintf(&times, "| %s | %s | %d | %s | %s | %s | %s | %d of %d |\n", r.event, r.by, len(r.times),
			rounded(median(r.times)), rounded(p90(r.times)), r.target(), r.ratios(results), len(r.violations), r.terms)
	}
	var text string
	if times.Len() > 0 {
		text += "\nFrom the event to the next job's first step. Three candidates; the TTL is 2 s unless stated.\n\n" +
			"| event | by | n | median | p90 | target | others' median ÷ this | overlapping terms |\n" +
			"|---|---|--:|--:|--:|---|---|--:|\n" + times.String()
	}
	if pauses.Len() > 0 {
		text += "\nThe longest pause that a term has survived n times in a row, with Raft's leader on another machine.\n\n" +
			"| event | by | n | pause | overlapping terms |\n|---|---|--:|--:|--:|\n" + pauses.String()
	}
	if dropped.Len() > 0 {
		text += "\nSamples that were repeated, since the term had ended early or Raft's leader was not in its place:\n\n" + dropped.String()
	}
	if idle.Len() > 0 {
		text += "\nThe share of a core that each of three idle stewards takes; with --peers it contains a voter.\n\n" +
			"| steward | seconds | least | most | target |\n|---|--:|--:|--:|---|\n" + idle.String()
	}
	return text
}

func (r *result) target() string {
	switch {
	case r.median == 0:
		return ""
	case r.p90 == 0:
		return fmt.Sprintf("%v: %s", r.median, verdict(median(r.times) <= r.median))
	}
	return fmt.Sprintf("%v, p90 %v: %s", r.median, r.p90, verdict(median(r.times) <= r.median && p90(r.times) <= r.p90))
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "**missed**"
}

// ratios compares a row with those of global and etcdctl. Above 1, they are slower.
func (r *result) ratios(results []*result) string {
	var all []string
	for _, other := range results {
		if !other.ours() && other.event == r.like {
			all = append(all, fmt.Sprintf("%s %.1f×", other.by, median(other.times).Seconds()/median(r.times).Seconds()))
		}
	}
	return strings.Join(all, ", ")
}

func median(times []time.Duration) time.Duration {
	sorted := slices.Sorted(slices.Values(times))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// p90 returns the smallest time that nine tenths of all do not exceed.
func p90(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[(9*len(times)+9)/10-1]
}
