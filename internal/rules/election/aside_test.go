package election

import (
	"slices"
	"testing"
)

// asideCase is a master of one election, whose voter leads two healthy ones.
type asideCase struct {
	Aside
	s     *Steward
	reign Reign
	now   Time
	late  Time // the age of the latest renewal
}

// attempts lets some seconds pass, and returns at which of them an attempt has begun. All attempts fail.
func (c *asideCase) attempts(seconds int) (at []int) {
	for second := range seconds {
		c.s.lease.sure = c.now + c.s.cfg.TTL/10*9 - c.late
		if c.Step(c.now, c.s, c.reign) != 0 {
			at = append(at, second)
			c.Tried(c.now)
		}
		c.now += 1000 * Millisecond
	}
	return at
}

func (c *asideCase) nextTerm(why Reason) {
	c.attempts(5)
	c.Notice(c.now, Notice{Kind: Released, Election: "job", Why: why})
	c.Notice(c.now, Notice{Kind: Elected, Election: "job"})
}

func (c *asideCase) leadsAgain(given bool) {
	c.attempts(200)
	c.reign.Term, c.reign.Given = 2, given
}

// Goal: a master steps aside only where that helps, and gives up after some attempts.
func TestAside_Attempts(t *testing.T) {
	from := func(s int) []int { return []int{s, s + 1, s + 3, s + 7, s + 15, s + 31} }
	mastersAt := func(leases ...int64) func(*asideCase) {
		return func(c *asideCase) {
			for _, l := range leases {
				c.s.entries.add(&entry{role: candidate, queue: []Candidate{{Lease: l}}})
			}
		}
	}
	for _, x := range []struct {
		name    string
		prepare func(*asideCase)
		want    []int
	}{
		{"a master that leads", func(*asideCase) {}, from(1)},
		{"a stopped term", func(c *asideCase) { c.Notice(0, Notice{Kind: Stopped, Election: "job"}) }, nil},
		{"one voter", func(c *asideCase) { c.reign.Others = nil }, nil},
		{"two voters", func(c *asideCase) { c.reign.Others = c.reign.Others[:1] }, nil},
		{"two of three voters", func(c *asideCase) { c.reign.Others[0].Healthy = false }, nil},
		{"four of five voters", func(c *asideCase) { c.reign.Others = append(c.reign.Others, Peer{ID: 4, Healthy: true}, Peer{ID: 5}) }, from(5)},
		{"a far voter", func(c *asideCase) { c.reign.Others[1].RoundTrip = 200 * Millisecond }, nil},
		{"a preferred leader", func(c *asideCase) { c.reign.Others[0].Outranked, c.reign.Others[1].Outranked = true, true }, nil},
		{"a change of members", func(c *asideCase) { c.reign.Busy = true }, nil},
		{"late renewals", func(c *asideCase) { c.late = 400 * Millisecond }, nil},
		{"a machine without a master", mastersAt(7, 7), from(1)},
		{"masters on all machines", mastersAt(7, 8), nil},
		{"after a lock", func(c *asideCase) { c.nextTerm(Resigned) }, from(11)},
		{"after a lost term", func(c *asideCase) { c.nextTerm(Lapsed) }, from(1)},
		{"elected later", func(c *asideCase) { c.leadsAgain(false) }, from(1)},
		{"elected again and again", func(c *asideCase) { c.attempts(40); c.reign.Term++ }, nil},
		{"given to a master", func(c *asideCase) { c.leadsAgain(true) }, nil},
		{"given before the term", func(c *asideCase) { c.leadsAgain(true); c.nextTerm(Lapsed) }, from(1)},
		{"given by a voter that has left", func(c *asideCase) { c.leadsAgain(true); c.attempts(5); c.reign.Given = false }, from(0)},
	} {
		c := &asideCase{s: NewSteward(0, Config{TTL: 2000 * Millisecond}), reign: Reign{Term: 1, Others: []Peer{{ID: 2, Healthy: true}, {ID: 3, Healthy: true}}}}
		c.Notice(0, Notice{Kind: Elected, Election: "job"})
		x.prepare(c)
		if got := c.attempts(1000); !slices.Equal(got, x.want) {
			t.Errorf("%s: attempts after %v seconds, want %v", x.name, got, x.want)
		}
	}
}
