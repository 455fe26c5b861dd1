package election

import (
	"slices"
	"testing"
)

// transferCase is a master of one election, whose voter leads two healthy ones.
type transferCase struct {
	Transfer
	s          *Steward
	leadership Leadership
	now        Time
	late       Time // the age of the latest renewal
}

// attempts lets some seconds pass, and returns at which of them an attempt has begun. All attempts fail.
func (c *transferCase) attempts(seconds int) (at []int) {
	for second := range seconds {
		c.s.lease.sure = c.now + c.s.cfg.TTL/10*9 - c.late
		if c.Step(c.now, c.s, c.leadership) != 0 {
			at = append(at, second)
			c.Tried(c.now)
		}
		c.now += 1000 * Millisecond
	}
	return at
}

func (c *transferCase) nextTerm(why Reason) {
	c.attempts(5)
	c.Notice(c.now, Notice{Kind: Released, Election: "job", Why: why})
	c.Notice(c.now, Notice{Kind: Elected, Election: "job"})
}

func (c *transferCase) leadsAgain(given bool) {
	c.attempts(200)
	c.leadership.Term, c.leadership.Given = 2, given
}

// Goal: a master transfers leadership only where that helps, and gives up after some attempts.
func TestTransfer_Attempts(t *testing.T) {
	from := func(s int) []int { return []int{s, s + 1, s + 3, s + 7, s + 15, s + 31} }
	mastersAt := func(leases ...int64) func(*transferCase) {
		return func(c *transferCase) {
			for _, l := range leases {
				c.s.entries.add(&entry{role: candidate, queue: []Candidate{{Lease: l}}})
			}
		}
	}
	for _, x := range []struct {
		name    string
		prepare func(*transferCase)
		want    []int
	}{
		{"a master that leads", func(*transferCase) {}, from(1)},
		{"a stopped term", func(c *transferCase) { c.Notice(0, Notice{Kind: Stopped, Election: "job"}) }, nil},
		{"one voter", func(c *transferCase) { c.leadership.Others = nil }, nil},
		{"two voters", func(c *transferCase) { c.leadership.Others = c.leadership.Others[:1] }, nil},
		{"two of three voters", func(c *transferCase) { c.leadership.Others[0].Healthy = false }, nil},
		{"four of five voters", func(c *transferCase) {
			c.leadership.Others = append(c.leadership.Others, Peer{ID: 4, Healthy: true}, Peer{ID: 5})
		}, from(5)},
		{"a far voter", func(c *transferCase) { c.leadership.Others[1].RoundTrip = 200 * Millisecond }, nil},
		{"a preferred leader", func(c *transferCase) {
			c.leadership.Others[0].Outranked, c.leadership.Others[1].Outranked = true, true
		}, nil},
		{"a change of members", func(c *transferCase) { c.leadership.Busy = true }, nil},
		{"late renewals", func(c *transferCase) { c.late = 400 * Millisecond }, nil},
		{"a machine without a master", mastersAt(7, 7), from(1)},
		{"masters on all machines", mastersAt(7, 8), nil},
		{"after a lock", func(c *transferCase) { c.nextTerm(Resigned) }, from(11)},
		{"after a lost term", func(c *transferCase) { c.nextTerm(Lapsed) }, from(1)},
		{"elected later", func(c *transferCase) { c.leadsAgain(false) }, from(1)},
		{"elected again and again", func(c *transferCase) { c.attempts(40); c.leadership.Term++ }, nil},
		{"given to a master", func(c *transferCase) { c.leadsAgain(true) }, nil},
		{"given before the term", func(c *transferCase) { c.leadsAgain(true); c.nextTerm(Lapsed) }, from(1)},
		{"given by a voter that has left", func(c *transferCase) {
			c.leadsAgain(true)
			c.attempts(5)
			c.leadership.Given = false
		}, from(0)},
	} {
		c := &transferCase{s: NewSteward(0, Config{TTL: 2000 * Millisecond}),
			leadership: Leadership{Term: 1, Others: []Peer{{ID: 2, Healthy: true}, {ID: 3, Healthy: true}}}}
		c.Notice(0, Notice{Kind: Elected, Election: "job"})
		x.prepare(c)
		if got := c.attempts(1000); !slices.Equal(got, x.want) {
			t.Errorf("%s: attempts after %v seconds, want %v", x.name, got, x.want)
		}
	}
}
