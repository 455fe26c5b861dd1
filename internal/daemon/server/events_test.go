package server

import (
	"bufio"
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"veche/internal/dev/testenv"
	"veche/internal/service/monitor"
	"veche/raft"
)

func event(n int) raft.Event {
	return raft.Event{Kind: raft.EventVoteGranted, Node: 1, Peer: 2, Term: raft.Term(n)}
}

// stream is one reader of server-sent events.
type stream struct {
	t     testing.TB
	lines *bufio.Scanner
	close func()
}

func (r *rig) events(headers ...string) *stream {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.context())
	req, err := http.NewRequestWithContext(ctx, "GET", r.monitorURL("/events"), nil)
	testenv.Check(r.t, err)
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := r.http.Do(req)
	testenv.Check(r.t, err)
	if res.StatusCode != 200 || !strings.HasPrefix(res.Header.Get("Content-Type"), "text/event-stream") {
		r.t.Fatalf("events: %d %v", res.StatusCode, res.Header)
	}
	s := &stream{t: r.t, lines: bufio.NewScanner(res.Body)}
	s.close = func() { cancel(); res.Body.Close() }
	r.t.Cleanup(s.close)
	return s
}

// next returns the next message with data.
func (s *stream) next() (kind, id, data string) {
	s.t.Helper()
	for s.lines.Scan() {
		name, value, _ := strings.Cut(s.lines.Text(), ": ")
		switch name {
		case "event":
			kind = value
		case "id":
			id = value
		case "data":
			data = value
		case "":
			if data != "" {
				return kind, id, data
			}
			kind, id = "", ""
		}
	}
	s.t.Fatalf("the stream ended: %v", s.lines.Err())
	return
}

// Goal: a reader that reconnects gets the events that it missed, once, and learns of a
// gap. Method: read, disconnect, record more, reconnect with the id; then with an id
// that is no longer kept, and with one of another run.
func TestEvents_Resume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := NewJournal()
		r := newRig(t, func(c *Config) { c.Journal = j })
		j.Record(raft.Event{Kind: raft.EventVoteRefused, Reason: raft.ReasonStaleLog, Node: testMember, Peer: 0xa2, Term: 4})
		s := r.events()
		_, id, data := s.next()
		e := decode[EventReport](t, data)
		if e.Kind != "vote_refused" || e.Reason != "stale_log" || e.Node != (Named{ID: 0xa1, Name: "n1"}) || *e.Peer != (Named{ID: 0xa2, Name: "n2"}) || e.Term != 4 ||
			e.Text != "n1 refuses to vote for n2 in term 4: the candidate's log is behind" {
			t.Errorf("the event is %+v", e)
		}
		j.Record(event(5))
		if _, _, data := s.next(); decode[EventReport](t, data).Term != 5 {
			t.Errorf("then comes %s", data)
		}
		s.close()
		j.Record(event(6))
		s = r.events("Last-Event-ID", id)
		for _, want := range []uint64{5, 6} {
			if kind, _, data := s.next(); kind != "" || decode[EventReport](t, data).Term != want {
				t.Errorf("after coming back: %s %s, want term %d", kind, data, want)
			}
		}
		s.close()
		for n := range monitor.JournalRing + 10 {
			j.Record(event(100 + n))
		}
		s = r.events("Last-Event-ID", id)
		if kind, _, data := s.next(); kind != "gap" || data != `{"missed":12}` {
			t.Errorf("after the ring: %q %s", kind, data)
		}
		if _, _, data := s.next(); decode[EventReport](t, data).Term != 110 {
			t.Errorf("the oldest that is left is %s", data)
		}
		s.close()
		s = r.events("Last-Event-ID", "elsewhere-7")
		if kind, _, data := s.next(); kind != "gap" || data != `{"missed":-1}` {
			t.Errorf("after another run: %q %s", kind, data)
		}
	})
}

// Goal: the readers of /events are limited. Method: use up the memory of streams and its
// reserve, and free the reserve.
func TestEvents_ReadersAreBounded(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		defer r.useUp(&r.s.memory.Streams)()
		reserve := &r.s.memory.Renewals
		reserve.Reserve(reserve.Max)
		if res, _ := r.ask("GET", r.monitorURL("/events"), ""); res.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("one too many is answered %d", res.StatusCode)
		}
		reserve.Free(reserve.Max)
		r.events().close()
	})
}
