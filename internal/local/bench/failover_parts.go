package bench

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/local/cluster"
	"veche/internal/service/api"
)

// failoverSteps are what happens between the failure of a leader and the first answer, in order.
var failoverSteps = [...]string{
	"a server notices the failure",
	"the next leader asks for pre-votes",
	"it has won the pre-vote",
	"it has won the vote, with a sync",
	"its first entry is committed, with a sync",
	"the client has its answer",
}

// failoverTimes are the times from the failure to the steps.
type failoverTimes [len(failoverSteps)]time.Duration

// all returns the time to the last step.
func (t *failoverTimes) all() time.Duration { return t[len(t)-1] }

// failoverPart is how long one step took after the one before it.
type failoverPart struct {
	Until    string `json:"until"`
	MedianUs int64  `json:"median_us"`
}

// partsOf returns the medians of all parts.
func partsOf(all []failoverTimes) (parts []failoverPart) {
	for i, step := range failoverSteps {
		var took []float64
		for _, t := range all {
			d := t[i]
			if i > 0 {
				d -= t[i-1]
			}
			took = append(took, float64(d.Microseconds()))
		}
		slices.Sort(took)
		parts = append(parts, failoverPart{step, int64(quantile(took, 50))})
	}
	return parts
}

func partsTable(all []*failovers, colour bool) string {
	t := cli.Table{Header: []string{"FROM STEP TO STEP, µs"}, Colour: colour}
	for i, step := range failoverSteps {
		row := []cli.Cell{{Text: step}}
		for _, f := range all {
			row = append(row, cli.Cell{Text: strconv.FormatInt(f.Parts[i].MedianUs, 10), Right: true})
		}
		t.Rows = append(t.Rows, row)
	}
	for _, f := range all {
		t.Header = append(t.Header, f.Setting)
	}
	return t.String()
}

// timesOf asks the servers that are left when they did what. The leader failed at a moment, and
// a is the first acknowledgement since.
func timesOf(ctx context.Context, c *cluster.Cluster, left []int, at time.Time, a cluster.Ack) (failoverTimes, error) {
	var events []api.EventReport
	for _, i := range left {
		more, err := c.EventsUntil(ctx, i, func(e *api.EventReport) bool {
			return e.Term >= a.Term && (e.Kind == "committed" || e.Kind == "leader_known")
		})
		if err != nil {
			return failoverTimes{}, err
		}
		events = append(events, more...)
	}
	return readTimes(events, at, a)
}

// readTimes finds the steps in the servers' events.
func readTimes(events []api.EventReport, at time.Time, a cluster.Ack) (times failoverTimes, err error) {
	var leader api.ID
	for _, e := range events {
		if e.Kind == "became_leader" && e.Term == a.Term {
			leader = e.Node.ID
		}
	}
	for _, e := range events {
		after := e.At.Sub(at)
		if after < 0 {
			continue
		}
		if noticed := e.Kind == "leader_gone" || e.Kind == "became_pre_candidate"; noticed && (times[0] == 0 || after < times[0]) {
			times[0] = after
		}
		if e.Node.ID != leader {
			continue
		}
		switch {
		case e.Kind == "became_pre_candidate" && e.Term < a.Term:
			times[1] = after // the last time
		case e.Term != a.Term:
		case e.Kind == "became_candidate":
			times[2] = after
		case e.Kind == "became_leader":
			times[3] = after
		case e.Kind == "committed":
			times[4] = after
		}
	}
	times[5] = a.At.Sub(at)
	if i := slices.Index(times[:], 0); i >= 0 {
		return times, fmt.Errorf("no server tells when %s", failoverSteps[i])
	}
	return times, nil
}
