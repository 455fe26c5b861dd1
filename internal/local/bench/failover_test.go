package bench

import (
	"slices"
	"testing"
	"time"

	"veche/internal/daemon/server"
	"veche/internal/local/cluster"
)

// Goal: the tables have the right figures. Method: five failovers of known times, unsorted.
func TestFailovers_Tables(t *testing.T) {
	f := failovers{Setting: "default"}
	for _, ms := range []time.Duration{50, 10, 40, 20, 30} {
		var times failoverTimes
		for i := range times {
			times[i] = ms * time.Millisecond * time.Duration(i+1) / time.Duration(len(times))
		}
		f.times = append(f.times, times)
	}
	f.summarize()
	if got := []float64{f.MinMs, f.P50Ms, f.P90Ms, f.MaxMs}; !slices.Equal(got, []float64{10, 30, 50, 50}) {
		t.Errorf("got %v", got)
	}
	all := []*failovers{&f}
	want := "SETTING  TIMES    MIN  MEDIAN    P90    MAX  ACKED  LOST\ndefault      5  10 ms   30 ms  50 ms  50 ms      0     0\n"
	if got := failoverTable(all, false); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	want = `FROM STEP TO STEP, µs                      default
a server notices the failure                  5000
the next leader asks for pre-votes            5000
it has won the pre-vote                       5000
it has won the vote, with a sync              5000
its first entry is committed, with a sync     5000
the client has its answer                     5000
`
	if got := partsTable(all, false); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// Goal: each step is found, also if the first election fails. Method: the events of two servers.
func TestFailovers_Steps(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	event := func(us int, node server.ID, kind string, term uint64) server.EventReport {
		return server.EventReport{At: at.Add(time.Duration(us) * time.Microsecond), Kind: kind, Node: server.Named{ID: node}, Term: term}
	}
	events := []server.EventReport{
		event(-5, 2, "became_pre_candidate", 3),
		event(40, 2, "leader_gone", 3),
		event(50, 2, "became_pre_candidate", 3),
		event(60, 2, "became_pre_candidate", 3),
		event(70, 2, "became_candidate", 4),
		event(80, 2, "became_leader", 4),
		event(90, 2, "committed", 4),
		event(30, 3, "leader_gone", 3),
		event(55, 3, "became_pre_candidate", 3),
		event(95, 3, "leader_known", 4),
	}
	a := cluster.Ack{Term: 4, At: at.Add(100 * time.Microsecond)}
	got, err := readTimes(events, at, a)
	want := failoverTimes{30, 60, 70, 80, 90, 100}
	for i := range want {
		want[i] *= time.Microsecond
	}
	if err != nil || got != want {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if _, err := readTimes(events[:6], at, a); err == nil {
		t.Error("a step that no server has told of is not missed")
	}
}

// --both and --no-fast-detection choose the settings, also together with --compare.
func TestFailoverOptions_Settings(t *testing.T) {
	var noFast failoverOptions
	noFast.NoFast = true
	for _, c := range []struct {
		options failoverOptions
		want    []string
	}{
		{failoverOptions{compare: []string{"tls"}}, []string{"", "tls"}},
		{failoverOptions{both: true}, []string{"", "timeouts"}},
		{failoverOptions{both: true, compare: []string{"plain", "timeouts"}}, []string{"", "timeouts", "plain"}},
		{noFast, []string{"timeouts"}},
	} {
		if got := c.options.settings(); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q, want %q", c.options, got, c.want)
		}
	}
}
