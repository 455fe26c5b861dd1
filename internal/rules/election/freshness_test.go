package election

import "testing"

// Goal: only evidence from a majority keeps a view current. Method: a view with a TTL of 100 is read
// at time 0 and revision 5; each case adds events, and names when the view ceases to be current.
func TestFreshness_NeedsAMajorityAndAWatchThatKeepsUp(t *testing.T) {
	for _, c := range []struct {
		name   string
		events func(f *Freshness) Remedy
		remedy Remedy
		until  Time
	}{
		{"silence", func(*Freshness) Remedy { return NoRemedy }, NoRemedy, 100},
		{"changes without a probe", func(f *Freshness) Remedy { f.Reached(9); return NoRemedy }, NoRemedy, 100},
		{"an idle cluster", func(f *Freshness) Remedy { return f.Probed(25, 5) }, NoRemedy, 125},
		{"a watch ahead of the probe", func(f *Freshness) Remedy { f.Reached(9); return f.Probed(25, 7) }, NoRemedy, 125},
		{"a watch behind the probe", func(f *Freshness) Remedy { return f.Probed(25, 7) }, AskProgress, 100},
		{"a watch that gets halfway", func(f *Freshness) Remedy { defer f.Reached(6); return f.Probed(25, 7) }, AskProgress, 100},
		{"a watch that catches up", func(f *Freshness) Remedy { defer f.Reached(7); return f.Probed(25, 7) }, AskProgress, 125},
		{"a silent watch", func(f *Freshness) Remedy { f.Probed(25, 7); return f.Probed(50, 7) }, ReadAgain, 100},
		{"a new read", func(f *Freshness) Remedy { f.Probed(25, 7); f.Read(60, 7); return f.Probed(75, 8) }, AskProgress, 160},
		{"an overtaken answer", func(f *Freshness) Remedy { f.Probed(50, 5); return f.Probed(25, 5) }, NoRemedy, 150},
	} {
		f := Freshness{TTL: 100}
		f.Read(0, 5)
		if got := c.events(&f); got != c.remedy || f.Until() != c.until || !f.Current(c.until-1) || f.Current(c.until) {
			t.Errorf("%s: remedy %d, current until %d; want %d and %d", c.name, got, f.Until(), c.remedy, c.until)
		}
	}
}

// Goal: no probe vouches for a view that was never read.
func TestFreshness_AnUnreadViewIsNotCurrent(t *testing.T) {
	f := Freshness{TTL: 100}
	if got := f.Probed(0, 5); got != NoRemedy || f.Current(-1) || f.Current(1) {
		t.Errorf("remedy %d, current until %d", got, f.Until())
	}
}
