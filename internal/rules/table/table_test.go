package table

import (
	"testing"

	"veche/internal/rules/election"
)

const ms = election.Millisecond

func date(seconds int) Micros { return Micros(1_800_000_000+seconds) * 1e6 }

// Goal: a lease of 15 s that was renewed at the date 0 is ended only if a TTL has certainly passed on this server.
func TestCalendar_EndsOnlyWhatIsCertainlyOverdue(t *testing.T) {
	type answers []struct {
		at, date int
		place    string
	}
	for name, c := range map[string]struct {
		answers
		want Verdict
	}{
		"within the TTL":           {answers{{0, 0, "a"}, {14, 14, "a"}}, Current},
		"after it":                 {answers{{0, 0, "a"}, {16, 16, "a"}}, Overdue},
		"a new process":            {answers{{0, 16, "a"}}, Overdue},
		"the same on a new server": {answers{{0, 16, "b"}}, Inherited},
		"a TTL later":              {answers{{0, 1, "b"}, {15, 16, "b"}}, Overdue},
		"the date jumps ahead":     {answers{{0, 0, "a"}, {1, 3600, "a"}, {14, 3613, "a"}}, Unconfirmed},
		"a TTL after the jump":     {answers{{0, -3600, "a"}, {1, 0, "a"}, {17, 16, "a"}}, Overdue},
		"it jumps in a silence":    {answers{{0, -99, "a"}, {100, 3600, "a"}}, Unconfirmed},
		"it goes back and returns": {answers{{0, 3600, "a"}, {1, 0, "a"}, {2, 3602, "a"}}, Unconfirmed},
		"it goes back":             {answers{{0, 0, "a"}, {1, -60, "a"}}, Postdated},
		"another server":           {answers{{0, 0, "a"}, {20, 20, "b"}, {34, 34, "b"}}, NewServer},
		"a TTL after that":         {answers{{0, 0, "a"}, {20, 20, "b"}, {35, 35, "b"}}, Overdue},
	} {
		var calendar Calendar
		var now Time
		for _, a := range c.answers {
			now = Time(a.at) * second
			calendar.Saw(now, Header{Place: a.place, Date: date(a.date)})
		}
		if got := calendar.Judge(now, Lease{Renewed: date(0), TTL: 15e6, Place: "a"}); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

// Goal: a date that races ahead in many steps fills no memory, and is not believed.
func TestCalendar_IsBounded(t *testing.T) {
	var c Calendar
	for step := range 1000 {
		c.Saw(Time(step)*ms, Header{Date: date(step)})
	}
	if got := c.Judge(second, Lease{Renewed: date(0), TTL: 15e6}); got != Unconfirmed || len(c.offsets) != offsetsMax {
		t.Errorf("the verdict is %d, with %d offsets", got, len(c.offsets))
	}
}

// Goal: a client that has seen the revision 50 of the era 10 notices each loss, and takes no restart for one.
func TestHistory_NoticesLostCommits(t *testing.T) {
	restored := Header{Revision: 90, Era: 80, Parent: 10, Inherited: 49}
	twice := Header{Revision: 90, Era: 80, Parent: 60, Inherited: 70}
	for name, c := range map[string]struct {
		next                 Header
		want, silent, handed Loss // at once, after an hour, and at the application's next steward
	}{
		"further writes":         {next: Header{Revision: 60, Era: 10}},
		"a restart":              {next: Header{Revision: 90, Era: 80, Parent: 10, Inherited: 50}},
		"a restore":              {Header{Revision: 49, Era: 10}, WentBack, WentBack, WentBack},
		"a write after that":     {restored, LacksWrite, LacksWrite, LacksWrite},
		"an empty table":         {Header{}, WentBack, WentBack, WentBack},
		"a write to that":        {Header{Revision: 90, Era: 90}, LacksWrite, LacksWrite, LacksWrite},
		"a restore and a reboot": {next: twice, want: MissedEra},
	} {
		after := func(silence Time, leased bool) Loss {
			h := NewHistory(15*second, 0)
			if leased {
				h.Leased()
			}
			loss := h.Saw(0, Header{Revision: 50, Era: 10}) + h.Saw(silence, c.next)
			if again := h.Saw(silence, c.next); again != "" || (h.Highest() > RevisionMargin) != (loss != "") {
				t.Errorf("%s: the next answer shows %q, and tokens must exceed %d", name, again, h.Highest())
			}
			return loss
		}
		const hour = 3600 * second
		got := [4]Loss{after(second, false), after(hour, true), NewHistory(second, 50).Saw(0, c.next), after(hour, false)}
		if want := [4]Loss{c.want, c.silent, c.handed}; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// Goal: a steward polls 5 ms after its queue has moved, later if it is far back, and soon twice a second again.
func TestPace_HurriesAndSlowsDown(t *testing.T) {
	for place, want := range map[int]Time{0: 5 * ms, 1: 5 * ms, 10: 50 * ms, 1000: 500 * ms} {
		p := Pace{TTL: 15 * second}
		p.Moved(place)
		first := p.Next()
		for range 12 {
			p.Next()
		}
		if last := p.Next(); first != want || last != 500*ms {
			t.Errorf("at the place %d, the pauses go from %d to %d ms", place, first/ms, last/ms)
		}
	}
	if got := (&Pace{TTL: second}).Next(); got != 125*ms {
		t.Errorf("with a TTL of 1 s, the pause is %d ms", got/ms)
	}
}

// Goal: a new process creates the table at once, and one that has seen it leaves pg_restore a whole TTL each time.
func TestAbsence_LeavesTimeForARestore(t *testing.T) {
	a := Absence{TTL: 15}
	if !a.Missed(0) {
		t.Error("a new process waits")
	}
	for _, dropped := range []Time{100, 200} {
		if a.Found(); a.Missed(dropped) || a.Missed(dropped+14) || !a.Missed(dropped+15) {
			t.Errorf("after the time %d, the wait is not a TTL", dropped)
		}
	}
}

// Goal: a transaction takes as many requests as pass a slow line well within the TTL, and always one.
func TestShare_LeavesRoomForRenewals(t *testing.T) {
	for _, c := range []struct {
		ttl         Time
		bytes, want int
	}{
		{15 * second, 10, 256}, {15 * second, 1 << 10, 120}, {2 * second, 1 << 10, 16}, {500 * ms, 1 << 10, 8},
		{3600 * second, 1 << 10, 128}, {15 * second, 1 << 20, 1},
	} {
		s, got := Share{TTL: c.ttl}, 0
		for got < 1000 && s.Admits(c.bytes) {
			got++
		}
		if got != c.want {
			t.Errorf("with a TTL of %d ms, %d requests of %d bytes share, want %d", c.ttl/ms, got, c.bytes, c.want)
		}
	}
}

// Goal: requests are sent again only if they have certainly had no effect, and until each is alone.
func TestSplit_RepeatsOnlyWhatIsUndone(t *testing.T) {
	if Split(256, false) != 0 || Split(256, true) != 128 || Split(3, true) != 1 || Split(1, true) != 0 {
		t.Error(Split(256, false), Split(256, true), Split(3, true), Split(1, true))
	}
}
