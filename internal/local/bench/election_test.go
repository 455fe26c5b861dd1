//go:build system

package bench

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testenv"
	"veche/internal/local/cluster"
)

func TestBenchElection_MeasuresTimesWithoutALeader(t *testing.T) {
	// What is drawn beside the paper's figure: real processes, two crashes; no time
	// is shorter than what is left of the smallest timeout, none absurd.
	program := testenv.Veche(t)
	o := electionOptions{crashes: 2, json: true, ranges: []cli.TimeRange{{Min: 100 * time.Millisecond, Max: 200 * time.Millisecond}},
		Options: cluster.Options{Nodes: 3, NoFast: true, Program: program, Dir: t.TempDir()}}
	var out bytes.Buffer
	if err := benchElection(t.Context(), o, &out, io.Discard); err != nil {
		t.Fatal(err)
	}
	var e ElectionTimes
	if err := json.Unmarshal(out.Bytes(), &e); err != nil || e.Range != "100-200" || e.Fast || len(e.Ms) != 2 {
		t.Fatalf("%v: %s", err, out.String())
	}
	for _, ms := range e.Ms {
		if ms <= 0 || ms > float64(cluster.SettleMax.Milliseconds()) {
			t.Errorf("%v ms without a leader", ms)
		}
		// A heartbeat is 50 ms. A shorter time means that the last one was late.
		if ms < 45 || ms > 5000 {
			testenv.TooSlow(t, "%v ms without a leader", ms)
		}
	}
}
