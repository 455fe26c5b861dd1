package period

import (
	"fmt"
	"strings"
	"testing"

	"veche/internal/rules/termhistory"
)

// date returns an hour of a day, in a form that sorts like the time.
func date(day, hour int) string { return fmt.Sprintf("%s%d.%02d", Prefix, day, hour) }

func bidAt(day, hour int) Bid {
	return Bid{At: date(day, hour), Begin: date(day, 0), End: date(day+1, 0), Limit: date(day, 0), Back: date(day-1, 24)}
}

// startAt returns a start whose nonce is its name in upper case.
func startAt(name string, day, hour int) *Start {
	return &Start{Name: name, Nonce: strings.ToUpper(name), Bids: []Bid{bidAt(day, hour)}, Reads: 8}
}

func claimOf(name string, day int, begun bool) Claim {
	s := startAt(name, day, 3)
	c := s.claim(s.Bids[0])
	c.Begun = begun
	return c
}

// applied returns the value of a key after amendments, as a service carries them out.
func applied(value string, all ...Amendment) string {
	for _, a := range all {
		if value == "" || (a.From < value && value < a.To) {
			value = a.Value
		}
	}
	return value
}

// Goal: only a start that has not begun its command frees its period, and no late amendment undoes a newer one.
func TestClaim_Amendments(t *testing.T) {
	ran, waited, retry := claimOf("a", 5, true), claimOf("a", 5, false), claimOf("b", 5, false).first()
	yesterday, tomorrow := claimOf("c", 4, false).first(), claimOf("d", 6, false).first()
	running, done, failed, back := ran.Running(Runner{7, 255}), ran.Done(), ran.Failed("3"), waited.Failed("124")
	for name, c := range map[string]struct {
		after []Amendment
		want  string
	}{
		"waits":             {[]Amendment{retry}, "by a (A), waiting, unless killed"},
		"runs":              {[]Amendment{running, retry}, "by a (A), running with token 7 and lease ff, unless killed"},
		"done":              {[]Amendment{running, done, retry}, "by a (A), done"},
		"failed":            {[]Amendment{running, failed, retry}, "by a (A), failed with 3"},
		"late start":        {[]Amendment{done, running, ran.first()}, "by a (A), done"},
		"not begun":         {[]Amendment{back, retry}, retry.Value},
		"given back twice":  {[]Amendment{back, retry, back, running}, retry.Value},
		"the day before":    {[]Amendment{back, yesterday}, "which has not begun the next run"},
		"outlasts its day":  {[]Amendment{running, tomorrow, done, failed, running}, tomorrow.Value},
		"waits for its day": {[]Amendment{tomorrow, back}, tomorrow.Value},
	} {
		if got := applied(ran.first().Value, c.after...); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: the claim is %q, want its end to be %q", name, got, c.want)
		}
	}
}

// Goal: only a claim that says so runs, and its term is over if either the lease or the history says that.
func TestClaim_Runner(t *testing.T) {
	c := claimOf("a), running with token 1 and lease 2, (", 5, true)
	for _, a := range []Amendment{c.first(), c.Done(), c.Failed("3")} {
		if _, runs := read(a.Value).runner(); runs {
			t.Errorf("%q runs", a.Value)
		}
	}
	r, _ := read(c.Running(Runner{7, 1 << 62}).Value).runner()
	if r != (Runner{7, 1 << 62}) {
		t.Fatalf("the runner is %+v", r)
	}
	for name, c := range map[string]struct {
		terms         []termhistory.Term
		expired, want bool
	}{
		"lasts":            {[]termhistory.Term{{Token: 7}, {Token: 5, Reason: termhistory.Lost}}, false, false},
		"lasts in etcd":    {nil, false, false},
		"expired in etcd":  {nil, true, true},
		"expired in store": {[]termhistory.Term{{Token: 7, Reason: termhistory.Lost}}, false, true},
	} {
		if got := r.Over(c.terms, c.expired); got != c.want {
			t.Errorf("%s: over is %t", name, got)
		}
	}
}
