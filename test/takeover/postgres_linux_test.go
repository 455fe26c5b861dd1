package main

import (
	"strings"
	"testing"
	"time"

	"veche/internal/dev/journal"
)

// Goal: the table shows a miss of one sample, a wait without an end, and an overlap. Method: known outcomes of one row.
func TestPostgresReport_HidesNothing(t *testing.T) {
	all, err := (&postgresBench{rows: "^machine of the master lost, (store$|lock)", samples: 1, parallel: 1}).selected()
	if err != nil || len(all) != 3 {
		t.Fatalf("selected %d trials: %v", len(all), err)
	}
	term := func(first, last int64) journal.Term {
		return journal.Term{First: time.UnixMilli(first), Last: time.UnixMilli(last)}
	}
	all[0].gaps, all[1].endless = []time.Duration{19 * time.Second, time.Second, 2 * time.Second}, true
	all[2].gaps, all[2].overlap = []time.Duration{0}, longestOverlap([]journal.Term{term(0, 500), term(200, 900)})
	want := "| 18.00 s | 2.00 s (19.00 s) **missed** |  | over 60 s | none (none), **two masters for 300 ms** |"
	if got := postgresReport(all); !strings.Contains(got, want) {
		t.Errorf("got%s\nwant %s", got, want)
	}
}
