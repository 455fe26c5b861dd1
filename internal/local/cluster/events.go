package cluster

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
	"veche/internal/sys/sleep"
)

// Event is an event of a server.
type Event struct {
	At   time.Time
	Node string // its name
	Kind string // as the server names it
	Text string
	Why  string // the second half of the sentence, if it has one
}

// Follow calls tell with every event of node i, over its restarts, until ctx ends.
func (c *Cluster) Follow(ctx context.Context, i int, tell func(Event)) {
	last := ""
	for ctx.Err() == nil {
		if c.Up(i) {
			last = streamEvents(ctx, c.Nodes[i], last, func(e *api.EventReport) {
				if e.Text == "" || !shownEvents[e.Kind] {
					return
				}
				text := cli.Printable(e.Text)
				_, why, _ := strings.Cut(text, ": ")
				tell(Event{At: e.At.Local(), Node: c.Nodes[i].Name, Kind: e.Kind, Text: text, Why: why})
			})
		}
		sleep.For(ctx, eventsEvery)
	}
}

// EventsUntil returns the newest events of node i, up to the first for which last returns true.
func (c *Cluster) EventsUntil(ctx context.Context, i int, last func(*api.EventReport) bool) (all []api.EventReport, err error) {
	ctx, cancel := context.WithCancel(c.Context(ctx))
	defer cancel()
	found := false
	streamEvents(ctx, c.Nodes[i], "", func(e *api.EventReport) {
		if found {
			return
		}
		all = append(all, *e)
		if found = last(e); found {
			cancel()
		}
	})
	if !found {
		return nil, fmt.Errorf("the events of %s ended too soon", c.Nodes[i].Name)
	}
	return all, nil
}

// streamEvents reads one stream of events after the id last, until it ends. It
// returns the id of the last event read.
func streamEvents(ctx context.Context, n *Node, last string, tell func(*api.EventReport)) string {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTP+"/events", nil)
	if err != nil {
		return last
	}
	if last != "" {
		req.Header.Set("Last-Event-ID", last)
	}
	tr := &http.Transport{DisableKeepAlives: true, DialContext: secure.DialHTTP}
	defer tr.CloseIdleConnections()
	resp, err := tr.RoundTrip(req)
	if err != nil {
		return last
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(make([]byte, 0, 4096), maxEventBytes)
	for lines.Scan() {
		if id, ok := strings.CutPrefix(lines.Text(), "id: "); ok {
			last = id
		}
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue
		}
		var e api.EventReport
		if json.Unmarshal([]byte(data), &e) == nil {
			tell(&e)
		}
	}
	return last
}

// shownEvents are the kinds that are passed on. The others, about single messages of an
// election, are too many for a list that scrolls.
var shownEvents = map[string]bool{
	"started": true, "became_follower": true, "became_pre_candidate": true, "became_candidate": true,
	"became_leader": true, "vote_granted": true, "vote_refused": true, "truncated": true, "admitted": true,
	"refused_disk": true, "transfer_started": true, "transfer_sent": true, "transfer_aborted": true,
	"leader_gone": true, "fault": true, "peer_lost": true, "peer_back": true, "log_full": true,
	"snapshot_installed": true, "removed": true, "damaged": true, "repaired": true, "disk_stalled": true,
	"timing_differs": true, "caught_up": true, "data_differs": true, "data_agrees": true, "outvoted": true,
}
