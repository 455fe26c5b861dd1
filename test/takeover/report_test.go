package main

import (
	"strings"
	"testing"
	"time"
)

// Goal: the table has the right figures, verdicts and ratios. Method: ten known times for two rows.
func TestReport_JudgesAndCompares(t *testing.T) {
	results, err := (&bench{rows: "^application killed, (--peers|global)", parallel: 1}).selected()
	if err != nil || len(results) != 2 {
		t.Fatalf("selected %d rows: %v", len(results), err)
	}
	for _, ms := range []time.Duration{99, 1, 2, 3, 4, 6, 7, 8, 30, 4} {
		results[0].times = append(results[0].times, ms*time.Millisecond)
		results[1].times = append(results[1].times, 3*ms*time.Millisecond)
	}
	want := "| application killed | --peers | 10 | 5.0 ms | 30.0 ms | 10ms, p90 25ms: **missed** | global 3.0× |"
	if got := report(results); !strings.Contains(got, want) {
		t.Errorf("got%s\nwant %s", got, want)
	}
}
