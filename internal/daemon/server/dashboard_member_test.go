package server

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"veche/host"
	"veche/internal/rules/election"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/service/monitor"
	"veche/internal/state/store"
	"veche/raft"
)

// stamped returns a command as the host writes it to the log.
func stamped(command []byte) []byte { return append([]byte{1, 7, 1, 1}, command...) }

// Goal: a look shows the end of the log with keys but without values, the messages of
// other members, and a candidate's votes. Method: a status with each of them, and keys
// that are markup, long, or not text.
func TestLook_ShowsTheMember(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		markup := `<img src=x onerror=alert(1)>`
		put := func(key string) []byte {
			return stamped(store.EncodePut(nil, &store.Put{Key: []byte(key), Value: []byte("secret")}))
		}
		r.node.change(func(n *fakeNode) {
			st := &n.status
			st.Role, st.Leader, st.Now = raft.Candidate, 0, 100*raft.Time(raft.Millisecond)
			st.Deadline, st.TimeoutDrawn, st.Transferee = st.Now+raft.Time(30*raft.Millisecond), 160*raft.Millisecond, 0xa2
			st.Heard = []host.Heard{{From: 0xa2, At: 60 * raft.Time(raft.Millisecond), Messages: 9, Appends: 4, Entries: 40}}
			st.Ballots = []raft.BallotStatus{{ID: 0xa1, Verdict: raft.BallotGranted}, {ID: 0xa2, Verdict: raft.BallotRefused, Reason: raft.ReasonStaleLog}, {ID: 0xa3}}
			st.Tail = []raft.Entry{
				{Index: 3, Term: 6, Kind: raft.EntryNoop}, {Index: 4, Term: 6, Kind: raft.EntryConfig, Data: []byte("x")},
				{Index: 5, Term: 7, Kind: raft.EntryCommand, Data: put(markup)},
				{Index: 6, Term: 7, Kind: raft.EntryCommand, Data: put(strings.Repeat("k", 100) + "end")},
				{Index: 7, Term: 7, Kind: raft.EntryCommand, Data: put("a\n\u202e\xff")},
				{Index: 8, Term: 7, Kind: raft.EntryCommand, Data: stamped(store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte("a"), End: []byte("b")}))},
				{Index: 9, Term: 7, Kind: raft.EntryCommand, Data: stamped(store.EncodeTxn(nil, &store.Txn{}))},
				{Index: 10, Term: 7, Kind: raft.EntryCommand, Data: []byte("of a future version")},
				{Index: 11, Term: 7, Kind: raft.EntryCommand, Data: put(strings.Repeat("v", monitor.LookCommandMax))},
				{Index: 12, Term: 7, Kind: raft.EntryCommand, Data: stamped(store.EncodeQuota(nil, &store.Quota{Bytes: 1}))},
			}
		})
		_, text := r.ask("GET", r.clientURL(api.LookPath), "")
		if strings.Contains(text, "secret") || strings.Contains(text, "<img") {
			t.Errorf("the look shows a value, or markup: %s", text)
		}
		l := decode[LookReport](t, text)
		if l.Status.Role != "candidate" || l.LeftMS != 30 || l.DrawnMS != 160 || l.Transferee != 0xa2 || l.Now.IsZero() {
			t.Errorf("the look is %+v", l)
		}
		if len(l.Heard) != 1 || l.Heard[0] != (HeardReport{ID: 0xa2, AgoMS: 40, Messages: 9, Appends: 4, Entries: 40}) {
			t.Errorf("it hears %+v", l.Heard)
		}
		if len(l.Ballots) != 3 || l.Ballots[0].Verdict != "granted" || l.Ballots[1] != (BallotReport{ID: 0xa2, Verdict: "refused", Reason: "stale_log"}) || l.Ballots[2].Verdict != "unknown" {
			t.Errorf("its ballots are %+v", l.Ballots)
		}
		want := []LogEntry{{Index: 3, Term: 6, Kind: "noop", Key: ""}, {Index: 4, Term: 6, Kind: "config", Key: ""}, {Index: 5, Term: 7, Kind: "command", Key: "put " + markup},
			{Index: 6, Term: 7, Kind: "command", Key: "put …" + strings.Repeat("k", monitor.KeyShown-3) + "end"}, {Index: 7, Term: 7, Kind: "command", Key: "put a???"},
			{Index: 8, Term: 7, Kind: "command", Key: "delete a …"}, {Index: 9, Term: 7, Kind: "command", Key: "txn"}, {Index: 10, Term: 7, Kind: "command", Key: ""}, {Index: 11, Term: 7, Kind: "command", Key: "…"}, {Index: 12, Term: 7, Kind: "command", Key: "set the quota"}}
		for k, e := range want {
			if k >= len(l.Log) || l.Log[k] != e {
				t.Errorf("entry %d is reported as %+v, want %+v", k, l.Log[k:min(k+1, len(l.Log))], e)
			}
		}
	})
}

// Goal: a look shows who leads each election or has each lock and who waits, but no other keys or
// values, and is never long. Method: keys of leases in a store, few and then many.
func TestLook_ShowsLocks(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		put := func(key, value string, lease store.Lease) {
			r.node.change(func(n *fakeNode) {
				service.StoreOf(n.machine).Execute(&store.Command{LeaseGrant: &store.LeaseGrant{ID: lease, TTL: 600}})
				service.StoreOf(n.machine).Execute(&store.Command{Put: &store.Put{Key: []byte(key), Value: []byte(value), Lease: lease}})
			})
		}
		stand := func(name, value string, lease store.Lease) { put(election.Key(name, int64(lease)), value, lease) }
		for i, lease := range []store.Lease{29, 30, 28, 27, 26} {
			stand("a/b", fmt.Sprint("n", i), lease)
		}
		stand("a", "узел\n"+strings.Repeat("я", 1<<15)+"-7", 30)
		stand("a", "\xff", 28)
		put("host/1", "secret", 30)
		put("a/0", "secret", 0)
		look := func() (l LookReport) {
			_, text := r.ask("GET", r.clientURL(api.LookPath), "")
			if strings.Contains(text, "secret") || len(text) > 30_000 {
				t.Errorf("the look shows a value, or too much: %.20000s", text)
			}
			return decode[LookReport](t, text)
		}
		want := []QueueReport{
			{Name: "a/b", Lease: "1d", Waiting: 4, Value: "n0", Token: 2, Next: [3]string{"n1", "n2", "n3"}},
			{
				Name: "a", Lease: "1e", Waiting: 1, Token: 7, Next: [3]string{"?"},
				Value: "узел?" + strings.Repeat("я", 55) + "…" + strings.Repeat("я", 58) + "-7",
			},
		}
		if l := look(); l.Leases != 5 || !slices.Equal(l.Queues, want) || l.QueuesCut {
			t.Errorf("%+v", l.LeasesReport)
		}
		// The search for names ends among the keys of the lease 26, before it has seen any master.
		for i := range 10_000 {
			stand(fmt.Sprint("many/", i), strings.Repeat("v", 1000), 26)
		}
		if l := look(); len(l.Queues) != monitor.LookQueuesMax || !l.QueuesCut || l.Queues[0] != want[0] {
			t.Errorf("of many: %+v", l.LeasesReport)
		}
		stand("many", "its range has too many keys", 25)
		if l := look(); len(l.Queues) != monitor.LookQueuesMax || l.Queues[1].Name != "many/0" {
			t.Errorf("with a queue that cannot be read: %+v", l.LeasesReport)
		}
	})
}

// Goal: a reader gets the events since its last request, once, and learns of events
// that are no longer kept or are of another run. Method: ask with the id of the last
// answer, after more events than the journal keeps, and with a foreign id.
func TestLook_EventsSinceTheLastRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := NewJournal()
		r := newRig(t, func(c *Config) { c.Journal = j })
		ask := func(after string) LookReport {
			_, text := r.ask("GET", r.clientURL(api.LookPath+"?after="+after), "")
			return decode[LookReport](t, text)
		}
		j.Record(event(5))
		first := ask("")
		if len(first.Events) != 1 || first.Events[0].Term != 5 || first.Events[0].ID != first.Last || first.Missed != 0 {
			t.Fatalf("at first: %+v, last %s, missed %d", first.Events, first.Last, first.Missed)
		}
		if l := ask(first.Last); len(l.Events) != 0 || l.Last != first.Last {
			t.Errorf("nothing happened, and it tells %+v", l.Events)
		}
		for n := range monitor.JournalRing + 3 {
			j.Record(event(n))
		}
		l := ask(first.Last)
		if l.Missed != 3 || len(l.Events) < monitor.LookEventsMax || len(l.Events) >= monitor.LookEventsMax+monitor.StreamBatch || l.Last != l.Events[len(l.Events)-1].ID {
			t.Errorf("after the ring: %d events, missed %d", len(l.Events), l.Missed)
		}
		if l := ask("elsewhere-1"); l.Missed != -1 || len(l.Events) == 0 {
			t.Errorf("after another run: %d events, missed %d", len(l.Events), l.Missed)
		}
	})
}

// Goal: a member whose data differ is reported by status and metrics. Method: set one
// in the status, for each kind of difference.
func TestDifferences_AreReported(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.members("127.0.0.1:1", "127.0.0.1:2")
		for _, from := range []raft.NodeID{0, testMember} {
			r.node.change(func(n *fakeNode) {
				n.status.Differences = []raft.Difference{{Member: testMember + 1, Boot: 3, From: from, Index: 42, Log: from != 0}}
			})
			var s StatusReport
			_, text := r.ask("GET", r.monitorURL("/status"), "")
			if err := json.Unmarshal([]byte(text), &s); err != nil {
				t.Fatal(err)
			}
			part := map[bool]string{true: "log", false: "state"}[from != 0]
			if d := s.Differences; len(d) != 1 || d[0].Member.ID != ID(testMember+1) || d[0].Member.Name == "" || d[0].From.ID != ID(from) || d[0].Index != 42 || d[0].Part != part {
				t.Errorf("the status says %+v", s.Differences)
			}
			_, text = r.ask("GET", r.monitorURL("/metrics"), "")
			for id, want := range map[raft.NodeID]string{testMember: "0", testMember + 1: "1"} {
				if line := fmt.Sprintf("veche_member_data_differs{member=\"%x\"} %s\n", uint64(id), want); !strings.Contains(text, line) {
					t.Errorf("the metrics lack %q", line)
				}
			}
		}
	})
}
