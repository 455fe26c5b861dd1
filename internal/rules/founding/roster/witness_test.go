package roster

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// Goal: the fields of the witness keep their names, since other releases read them.
func TestRoster_KeepsTheJSONOfTheWitness(t *testing.T) {
	got, err := json.Marshal(Roster{Timeout: 12_000, Holder: "app-0"})
	if err != nil || !strings.HasSuffix(string(got), `,"timeout":12000,"holder":"app-0"}`) {
		t.Errorf("wrote %s, %v", got, err)
	}
}

// Goal: each event gives cover from the earliest moment that it shows, and for nine tenths of the timeout.
func TestCover_EndsBeforeTheTimeout(t *testing.T) {
	other := Cover{Renewed: 70_000} // on another clock
	for name, row := range map[string]struct {
		event func(*Cover)
		until Millis
	}{
		"nothing":        {func(*Cover) {}, 0},
		"a write":        {func(c *Cover) { c.Wrote(1000) }, 10_000},
		"an earlier one": {func(c *Cover) { c.Wrote(1000); c.Wrote(500); c.Heard(900, 0) }, 10_000},
		"an answer":      {func(c *Cover) { c.Heard(1000, other.Age(70_300, 0)) }, 9698},
		"a held answer":  {func(c *Cover) { c.Heard(1000, other.Age(70_000, 1000)) }, 10_898},
	} {
		var c Cover
		if row.event(&c); c.Until(10_000) != row.until {
			t.Errorf("%s: the cover lasts until %d, want %d", name, c.Until(10_000), row.until)
		}
	}
}

// Goal: a founder waits out the longest timeout that it knows of, and none of a cluster that does not stop by itself.
func TestDeadline_TakesTheRecordedTimeout(t *testing.T) {
	long, short, endless := Roster{Epoch: 1, Timeout: 30}, Roster{Epoch: 1, Timeout: 5}, Roster{Epoch: 1}
	for name, row := range map[string]struct {
		read, known   Roster
		own, deadline Millis
	}{
		"a longer one":              {long, long, 12, 130},
		"a shorter one":             {short, short, 12, 105},
		"none":                      {endless, endless, 12, 0},
		"blank":                     {own: 12, deadline: 112},
		"blank after a longer one":  {known: long, own: 12, deadline: 130},
		"blank after a shorter one": {known: short, own: 12, deadline: 112},
		"blank after none":          {known: endless, own: 12},
		"blank after a close":       {known: Roster{Epoch: 1, Closed: true}, own: 12, deadline: 112},
	} {
		var w Watch
		if w.Saw(100, "v"); w.Deadline(&row.read, &row.known, row.own) != row.deadline {
			t.Errorf("%s: the deadline is %d, want %d", name, w.Deadline(&row.read, &row.known, row.own), row.deadline)
		}
	}
}

// Goal: only one version that stands counts, and after a failure the old leader gets some time.
func TestWatch_BeginsAgain(t *testing.T) {
	r := Roster{Epoch: 1, Timeout: 12_000}
	for name, row := range map[string]struct {
		event    func(*Watch)
		deadline Millis
	}{
		"the same version": {func(w *Watch) { w.Saw(5000, "v") }, 13_000},
		"another one":      {func(w *Watch) { w.Saw(5000, "w") }, 17_000},
		"its own write":    {(*Watch).Wrote, 0},
		"a failure":        {(*Watch).Failed, 0},
		"a short outage":   {func(w *Watch) { w.Failed(); w.Saw(5000, "v") }, 13_000},
		"a long outage":    {func(w *Watch) { w.Failed(); w.Saw(50_000, "v"); w.Saw(51_000, "v") }, 53_000},
	} {
		var w Watch
		w.Saw(1000, "v")
		if row.event(&w); w.Deadline(&r, &r, 12_000) != row.deadline {
			t.Errorf("%s: the deadline is %d, want %d", name, w.Deadline(&r, &r, 12_000), row.deadline)
		}
	}
}

// Goal: a leader writes over no other cluster, and over a blank Roster only if that cannot have been a successor's.
func TestRenew_OnlyItsOwnRoster(t *testing.T) {
	own := Roster{Epoch: a.ID, Serial: 4, Voters: []Voter{a}, Timeout: 12_000}
	for name, row := range map[string]struct {
		read            Roster
		covered, writes bool
	}{
		"its own":              {own, true, true},
		"its own, uncovered":   {own, false, true},
		"a successor's":        {Roster{Epoch: b.ID}, true, false},
		"blank":                {Roster{}, true, true},
		"blank, but uncovered": {Roster{}, false, false},
	} {
		renewed, renews := row.read.Renew(&own, row.covered)
		state := Cluster{Voters: own.Voters, Timeout: 12_000, Uncovered: !row.covered}
		recorded, records := row.read.Record(&own, state)
		counted := renewed.Serial == 5 && recorded.Serial == 5
		if renews != row.writes || records != row.writes || counted != row.writes {
			t.Errorf("%s: Renew returns %+v, and Record %+v", name, renewed, recorded)
		}
	}
}

// Goal: a voter may secede only if each majority of both recorded sets needs it, and all members have a timeout.
func TestSecede_NeedsEveryMajority(t *testing.T) {
	named := func(names string) (voters []Voter) {
		for _, name := range names {
			voters = append(voters, firstID(int(name-'a')).voter())
		}
		return voters
	}
	for sets, want := range map[string]bool{
		"ab>": true, "a>ab": true, "ab>a": true, "ab>ac": true,
		"a>": false, "bc>": false, "abc>": false, "ab>abc": false, "abc>ab": false, "ab>b": false, "b>ab": false,
	} {
		now, next, _ := strings.Cut(sets, ">")
		r := Roster{Epoch: 1, Voters: named(now), Next: named(next), TTL: 2, Floor: 7, Timeout: 12_000}
		alone, ok := r.Secede(a, 99)
		fits := alone.Epoch == 99 && slices.Equal(alone.All(), []Voter{a}) && alone.TTL == 2 && r.Before(&alone)
		if ok != want || ok && !fits {
			t.Errorf("%s: Secede returns %+v, %v", sets, alone, ok)
		}
		if r.Timeout = 0; r.Pairs(a.ID) {
			t.Errorf("%s: it pairs without a timeout", sets)
		}
	}
}

// Goal: with a timeout only answers are evidence, and the end of the timeout makes them needless.
func TestObstacle_WithATimeout(t *testing.T) {
	type facts []func(*Survey)
	says := func(x Answer) func(*Survey) { return func(s *Survey) { s.Answers = append(s.Answers, x) } }
	restarted := func(v Voter) func(*Survey) { return says(Answer{Voter: Voter{99, v.Addr, v.Instance}}) }
	expired := func(s *Survey) { s.Expired = true }
	blank := func(s *Survey) { s.Roster = Roster{} }
	unlisted := func(s *Survey) { s.Pods, s.Unlisted = nil, true }
	deleted := func(s *Survey) { s.Pods = slices.Delete(s.Pods, 1, 2) }
	endless := func(s *Survey) { s.Roster.Timeout = 0 }
	pair := func(s *Survey) { s.Roster.Voters = []Voter{b, c} }
	for name, row := range map[string]struct {
		facts facts
		cause Cause
	}{
		"silent":                        {nil, Majority},
		"outwaited":                     {facts{expired}, None},
		"outwaited, but live":           {facts{expired, says(Answer{Voter: b, Live: true, Timeout: 12})}, None},
		"deleted":                       {facts{deleted}, Majority},
		"deleted, without a timeout":    {facts{endless, deleted}, None},
		"not listed, without a timeout": {facts{endless, unlisted}, Majority},
		"restarted":                     {facts{unlisted, restarted(b)}, None},
		"restarted before it served":    {facts{func(s *Survey) { s.Roster.Wait = 2 }, restarted(b)}, Majority},
		"one of a pair has restarted":   {facts{pair, restarted(b)}, Majority},
		"both have restarted":           {facts{pair, restarted(b), restarted(c)}, None},
		"blank, without a list":         {facts{blank, unlisted}, Unknown},
		"blank and outwaited":           {facts{blank, expired, says(Answer{Voter: b, Seated: true})}, None},
		"other settings":                {facts{expired, func(s *Survey) { s.Foreign = []string{c.Addr} }}, Foreign},
	} {
		s := silence()
		s.Timeout, s.Roster.Timeout = 12, 12
		for _, fact := range row.facts {
			fact(s)
		}
		if o := s.Obstacle(); o.Cause != row.cause {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

// Goal: the end of the timeout ends no term, and shows no revision. So a founder still waits, and leaves the margin.
func TestFound_AfterTheTimeout(t *testing.T) {
	for name, row := range map[string]struct {
		read  Roster
		known Seconds
		wait  Seconds
	}{
		"a recorded TTL":            {read: Roster{Epoch: 9, TTL: 3, Revision: 70, Timeout: 30}, wait: 3},
		"blank":                     {wait: 2},
		"blank, after a longer one": {known: 5, wait: 5},
	} {
		s := Survey{Roster: row.read, Answers: []Answer{{Fresh: true}}, Timeout: 12, Expired: true, TTL: row.known}
		r, ok := s.Found(a, 2, 70, 0)
		if !ok || r.Wait != row.wait || r.Floor != 71+revisionMargin || r.Timeout != 12 || r.Holder != a.Instance.Name {
			t.Errorf("%s: %+v, %v", name, r, ok)
		}
	}
}
