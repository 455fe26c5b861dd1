package roster

import (
	"encoding/json"
	"reflect"
	"testing"
)

var a, b, c = firstID(0).voter(), firstID(1).voter(), firstID(2).voter()

// Goal: the stored form stays as it is, since other releases read it. Ids are strings, which no tool rounds.
func TestRoster_KeepsItsJSON(t *testing.T) {
	const stored = `{"epoch":"18446744073709551615","term":2,"serial":3,` +
		`"voters":[{"id":"7","address":"[fd00::1]:7000","pod":{"name":"app-0","uid":"u"}}],` +
		`"next":[{"id":"8","address":"10.0.0.2:7000","pod":{"name":"","uid":""}}],"closed":true,"ttl":4,"wait":5,"floor":6,"revision":9}`
	want := Roster{
		Epoch: 1<<64 - 1, Term: 2, Serial: 3, Closed: true, TTL: 4, Wait: 5, Floor: 6, Revision: 9,
		Voters: []Voter{{7, "[fd00::1]:7000", InstanceID{"app-0", "u"}}}, Next: []Voter{{ID: 8, Addr: "10.0.0.2:7000"}},
	}
	if got, err := json.Marshal(want); err != nil || string(got) != stored {
		t.Errorf("wrote %s, %v", got, err)
	}
	var got Roster
	if err := json.Unmarshal([]byte(`{"later":1,`+stored[1:]), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v, %v", got, err)
	}
}

// Goal: a restored copy is told from a later write, although a reset lets Serial begin again.
func TestBefore_OrdersWrites(t *testing.T) {
	for name, pair := range map[string][2]Roster{
		"serial": {{Epoch: 1, Term: 1, Serial: 1}, {Epoch: 1, Term: 1, Serial: 2}},
		"term":   {{Epoch: 1, Term: 1, Serial: 9}, {Epoch: 1, Term: 2, Serial: 2}},
		"epoch":  {{Epoch: 2, Term: 9, Serial: 9, Floor: 1}, {Epoch: 1, Serial: 1, Floor: 2}},
		"blank":  {{}, {Epoch: 1, Floor: 1}},
	} {
		if old, late := &pair[0], &pair[1]; !old.Before(late) || late.Before(old) || late.Before(late) {
			t.Errorf("%s: wrong order", name)
		}
	}
}

// Goal: a leader writes if, and only if, the Roster lacks something or has too much.
func TestRecords_SeesEachDifference(t *testing.T) {
	for _, row := range []struct {
		name   string
		change func(*Roster, *Cluster)
		want   bool
	}{
		{"a shorter TTL and a few writes", func(_ *Roster, c *Cluster) { c.TTL, c.Revision = 1, 1000 }, true},
		{"empty lists", func(r *Roster, c *Cluster) { r.Next, c.Next = []Voter{}, []Voter{} }, true},
		{"a new term", func(_ *Roster, c *Cluster) { c.Term++ }, false},
		{"a pod was learnt", func(r *Roster, _ *Cluster) { r.Voters[0].Instance = InstanceID{} }, false},
		{"a change was dropped", func(r *Roster, _ *Cluster) { r.Next = []Voter{b} }, false},
		{"a change begins", func(_ *Roster, c *Cluster) { c.Next = []Voter{b} }, false},
		{"a change is tried again", func(r *Roster, c *Cluster) { r.Next, c.Next = []Voter{b}, []Voter{b} }, false},
		{"a longer TTL", func(_ *Roster, c *Cluster) { c.TTL++ }, false},
		{"many writes", func(_ *Roster, c *Cluster) { c.Revision = revisionMargin / 2 }, false},
	} {
		r, now := Roster{Epoch: 1, Term: 1, Voters: []Voter{a}, TTL: 2}, Cluster{Term: 1, Voters: []Voter{a}, TTL: 2}
		if row.change(&r, &now); r.Records(now) != row.want {
			t.Errorf("%s: want %v", row.name, row.want)
		}
	}
}

// Goal: a leader's write lowers neither the TTL nor the revision, even if its store lags, and replaces no other cluster.
func TestRecord_LosesNothing(t *testing.T) {
	earlier := Roster{Epoch: 1, Term: 1, Serial: 4, TTL: 3, Wait: 5, Floor: 10, Revision: 15}
	own := Roster{Epoch: 1, Term: 2, Serial: 6, TTL: 4, Floor: 10, Revision: 30}
	written := func(serial uint64, ttl Seconds, revision int64) Roster {
		return Roster{Epoch: 1, Term: 2, Serial: serial, Voters: []Voter{a}, Next: []Voter{b}, TTL: ttl, Floor: 10, Revision: revision}
	}
	for name, row := range map[string]struct{ read, known, want Roster }{
		"as known":              {earlier, earlier, written(5, 3, 20)},
		"later than known":      {own, earlier, written(7, 4, 30)},
		"reset in its term":     {Roster{}, own, written(7, 4, 30)},
		"reset before its term": {Roster{}, earlier, written(5, 3, 20)},
		"another cluster":       {Roster{Epoch: 2}, own, Roster{}},
	} {
		got, ok := row.read.Record(&row.known, Cluster{Term: 2, Voters: []Voter{a}, Next: []Voter{b}, TTL: 2, Revision: 20})
		if ok == row.want.Blank() || !reflect.DeepEqual(got, row.want) {
			t.Errorf("%s: %+v, %v", name, got, ok)
		}
	}
}

// Goal: only the last voter closes a Roster, and it passes on what its own cluster had yet to wait.
func TestClose_NeedsTheLastVoter(t *testing.T) {
	last := Roster{Voters: []Voter{a}, TTL: 2, Wait: 3}
	for name, row := range map[string]struct {
		read, want Roster
		idle       bool
	}{
		"idle":          {last, Roster{Serial: 1, Voters: []Voter{a}, Closed: true, Wait: 3, Revision: 7}, true},
		"with leases":   {last, Roster{Serial: 1, Voters: []Voter{a}, Closed: true, TTL: 2, Wait: 3, Revision: 7}, false},
		"blank":         {},
		"another voter": {read: Roster{Voters: []Voter{b}}},
		"one of two":    {read: Roster{Voters: []Voter{a, b}}},
		"in a change":   {read: Roster{Voters: []Voter{a}, Next: []Voter{b}}},
	} {
		if got, ok := row.read.Close(a.ID, row.idle, 7); ok != row.want.Closed || !reflect.DeepEqual(got, row.want) {
			t.Errorf("%s: %+v, %v", name, got, ok)
		}
	}
}
