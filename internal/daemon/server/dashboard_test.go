package server

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/service/monitor"
	"veche/raft"
)

// hostileName would run as a script if it were taken for markup.
const hostileName = `"><img src=x onerror="owned=1">`

// peer is another member, which answers with report.
type peer struct {
	*httptest.Server
	asked  atomic.Int64
	report atomic.Pointer[LookReport]
}

func (r *rig) newPeer(id ID) *peer {
	p := &peer{}
	p.report.Store(&LookReport{Status: StatusReport{ID: id, Cluster: hex.EncodeToString(testCluster[:]), Role: "follower", Term: 7}, Last: "r-1"})
	p.Server = memnet.StartHTTP(r.t, r.net, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		p.asked.Add(1)
		if q.URL.Path != api.LookPath {
			r.t.Errorf("a member is asked for %s", q.URL)
		}
		api.WriteJSON(w, http.StatusOK, p.report.Load())
	}))
	return p
}

func (p *peer) addr() string { return p.Listener.Addr().String() }

// members sets the members of the configuration, with ids from 0xa1.
func (r *rig) members(addrs ...string) {
	r.node.change(func(n *fakeNode) {
		n.status.Config.Members = nil
		for k, addr := range addrs {
			n.status.Config.Members = append(n.status.Config.Members, raft.Member{ID: testMember + raft.NodeID(k), Name: hostileName, ClientAddr: addr})
		}
	})
}

func (r *rig) cluster() *stream {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.context())
	req, err := http.NewRequestWithContext(ctx, "GET", r.monitorURL("/cluster"), nil)
	testenv.Check(r.t, err)
	res, err := r.http.Do(req)
	testenv.Check(r.t, err)
	if res.StatusCode != 200 || !strings.HasPrefix(res.Header.Get("Content-Type"), "text/event-stream") || !res.Uncompressed {
		r.t.Fatalf("cluster: %d %v", res.StatusCode, res.Header)
	}
	s := &stream{t: r.t, lines: bufio.NewScanner(res.Body)}
	s.lines.Buffer(nil, monitor.LookBytesMax)
	s.close = func() { cancel(); res.Body.Close() }
	r.t.Cleanup(s.close)
	return s
}

// frame reads until a frame for which ok returns true, and returns it with the events
// before it.
func (s *stream) frame(ok func(FrameReport) bool) (f FrameReport, events []map[string]any) {
	s.t.Helper()
	for {
		kind, _, data := s.next()
		switch kind {
		case "events":
			var list []map[string]any
			if err := json.Unmarshal([]byte(data), &list); err != nil {
				s.t.Fatal(err)
			}
			events = append(events, list...)
		case "frame":
			if strings.Contains(data, "<img") {
				s.t.Fatal("a name is sent as markup")
			}
			f = FrameReport{}
			if err := json.Unmarshal([]byte(data), &f); err != nil {
				s.t.Fatal(err)
			}
			if ok(f) {
				return f, events
			}
		}
	}
}

// Goal: each kind of failing member is reported by its name, and does not affect the
// others. Method: one member that works, and others without address, down, answering
// garbage, with the wrong id, with too much data, redirecting, hanging.
func TestDashboard_NamesWhatIsWrong(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		well, other := r.newPeer(0xa2), r.newPeer(0xff)
		down := listenOn(t, r.net)
		down.Close()
		serve := func(h http.HandlerFunc) string { return memnet.StartHTTP(t, r.net, h).Listener.Addr().String() }
		rubbish := serve(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html>{")) })
		flood := r.newPeer(0xa7)
		many := *flood.report.Load()
		many.Log = make([]LogEntry, monitor.LookRowsMax+1)
		flood.report.Store(&many)
		moved := serve(func(w http.ResponseWriter, q *http.Request) {
			http.Redirect(w, q, "http://"+well.addr()+api.LookPath, http.StatusFound)
		})
		hang := make(chan struct{})
		hung := serve(func(http.ResponseWriter, *http.Request) { <-hang })
		t.Cleanup(func() { close(hang) })
		r.members("self", well.addr(), "", down.Addr().String(), rubbish, other.addr(), flood.addr(), moved, hung)
		res, text := r.ask("GET", r.monitorURL("/cluster?once"), "")
		f := decode[FrameReport](t, text)
		want := []string{"", "", "no_address", "no_answer", "not_understood", "someone_else", "not_understood", "not_understood", "not_in_time"}
		if res.Header.Get("Content-Type") != "application/json; charset=utf-8" || len(f.Members) != len(want) {
			t.Fatalf("%v: %s", res.Header, text)
		}
		for k, m := range f.Members {
			if m.Trouble != want[k] || (m.Look != nil) != (want[k] == "") || (m.AgeMS < 0) != (want[k] != "") {
				t.Errorf("member %d: trouble %q, want %q; look %v, age %d", k, m.Trouble, want[k], m.Look != nil, m.AgeMS)
			}
		}
		if m := f.Members[0]; m.Look.Status.Name != "n1" || m.Name != api.CleanName(hostileName) {
			t.Errorf("itself it sees as %+v", m)
		}
	})
}

// Goal: a member that stops answering keeps its last state, and its age grows. Method:
// read frames, stop the member, read more.
func TestDashboard_SilentMemberAges(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		p := r.newPeer(0xa2)
		r.members("self", p.addr())
		s := r.cluster()
		if kind, _, data := s.next(); kind != "hello" || !strings.Contains(data, `"viewer":"n1"`) || strings.Contains(data, "faults") {
			t.Errorf("the stream begins with %s %s", kind, data)
		}
		s.frame(func(f FrameReport) bool { return len(f.Members) == 2 && f.Members[1].Look != nil })
		p.CloseClientConnections()
		p.Close()
		first, _ := s.frame(func(f FrameReport) bool { return f.Members[1].Trouble == "no_answer" })
		later, _ := s.frame(func(f FrameReport) bool { return f.At.After(first.At.Add(monitor.DashboardInterval)) })
		a, b := first.Members[1], later.Members[1]
		if a.Look == nil || a.Look.Status.Term != 7 || b.Look == nil || b.AgeMS < a.AgeMS+monitor.DashboardInterval.Milliseconds() || b.AgeMS > later.At.Sub(first.At).Milliseconds()+a.AgeMS+5 {
			t.Errorf("first %+v, later %+v", a, b)
		}
		if x := later.Members[0]; x.AgeMS >= b.AgeMS || x.Trouble != "" {
			t.Errorf("meanwhile the member itself: %+v", x)
		} else if x.AgeMS > monitor.DashboardInterval.Milliseconds()*3 {
			t.Errorf("the member's own report is %d ms old", x.AgeMS)
		}
	})
}

// Goal: the members are polled once for all readers, not at all without readers, and
// the readers are limited. Method: count the requests to a member.
func TestDashboard_ReadersShareOnePoll(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		p := r.newPeer(0xa2)
		r.members("self", p.addr())
		var readers []*stream
		for range monitor.DashboardReadersMax {
			s := r.cluster()
			s.next() // the reader is counted now
			readers = append(readers, s)
		}
		if res, text := r.ask("GET", r.monitorURL("/cluster"), ""); res.StatusCode != http.StatusServiceUnavailable || !strings.Contains(text, "too many") {
			t.Errorf("one reader too many is answered %d %s", res.StatusCode, text)
		}
		from, _ := readers[0].frame(func(FrameReport) bool { return true })
		asked := p.asked.Load()
		to, _ := readers[0].frame(func(f FrameReport) bool { return f.At.Sub(from.At) >= 5*monitor.DashboardInterval })
		rounds := int64(to.At.Sub(from.At) / monitor.DashboardInterval)
		if n := p.asked.Load() - asked; n > rounds+2 {
			t.Errorf("in %d rounds the member was asked %d times", rounds, n)
		}
		for _, s := range readers {
			s.close()
		}
		r.await("the last reader has stopped the polling", func() bool { return !r.s.monitor.Polling() })
		s := r.cluster()
		s.frame(func(f FrameReport) bool { return f.At.After(to.At) }) // a new reader starts it again
	})
}

// Goal: every event of every member arrives once and in order, and a gap is reported.
// Method: record events here, let the other member report some, restart it.
func TestDashboard_EventsOfAllMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := NewJournal()
		r := newRig(t, func(c *Config) { c.Journal = j })
		p := r.newPeer(0xa2)
		r.members("self", p.addr())
		j.Record(event(1))
		told := *p.report.Load()
		told.Events = []SeenEvent{{ID: "r-1", EventReport: EventReport{Kind: "became_leader", Term: 9, Text: hostileName}}}
		p.report.Store(&told)
		s := r.cluster()
		_, events := s.frame(func(f FrameReport) bool { return f.Members[1].Look != nil })
		quiet := *p.report.Load()
		quiet.Events = nil
		p.report.Store(&quiet)
		count := map[string]int{}
		for _, e := range events {
			count[e["kind"].(string)]++
		}
		if count["vote_granted"] != 1 || count["became_leader"] == 0 {
			t.Errorf("at first come %v", events)
		}
		_, before := s.frame(func(f FrameReport) bool { return true }) // a poll may have been in progress
		restarted := quiet
		restarted.Missed, restarted.Last = -1, "q-1"
		p.report.Store(&restarted)
		j.Record(event(2))
		kinds := map[any]any{}
		for kinds["gap"] == nil || kinds["vote_granted"] == nil { // fails when the stream ends
			_, more := s.frame(func(FrameReport) bool { return true })
			for _, e := range more {
				kinds[e["kind"]] = e["missed"]
				if e["kind"] == "vote_granted" {
					kinds["vote_granted"] = e["term"]
				}
			}
		}
		if kinds["gap"] != -1.0 || kinds["vote_granted"] != 2.0 || len(before) > 1 {
			t.Errorf("then come %v, after %v", kinds, before)
		}
	})
}

// Goal: Stop ends readers and hanging polls at once. Method: stop with both open;
// the bubble checks that nothing is left.
func TestDashboard_StopEndsEverything(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		silent := listenOn(t, r.net)
		t.Cleanup(func() { silent.Close() })
		r.members("self", silent.Addr().String())
		s := r.cluster()
		s.frame(func(f FrameReport) bool { return true })
		r.s.Stop(r.context())
		for s.lines.Scan() { // until the stream ends
		}
		if r.s.monitor.Polling() {
			t.Error("readers or polls are left")
		}
	})
}
