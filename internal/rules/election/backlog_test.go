package election

import (
	"slices"
	"strconv"
	"testing"
)

// sendAll returns the accesses that may be sent now.
func sendAll(b *Backlog[int]) (all []*Access[int]) {
	for a := b.Next(); a != nil; a = b.Next() {
		all = append(all, a)
	}
	return all
}

// answerAll answers each access as soon as it is sent, and returns the numbers of those that were sent, and of those
// that have succeeded. It refuses one number.
func answerAll(t *testing.T, b *Backlog[int], refused int) (sent, succeeded []int) {
	for a := b.Next(); a != nil; a = b.Next() {
		sent = append(sent, a.Work)
		for _, one := range b.Answered(a, a.Work == refused) {
			if a.Work != refused {
				succeeded = append(succeeded, one.Work)
			}
		}
	}
	if b.bytes != 0 || b.sent != 0 || b.bytesOfSent != 0 || len(b.behind) != 0 {
		t.Errorf("the backlog stays %+v", *b)
	}
	return sent, succeeded
}

// Goal: accesses of any size are refused beyond the limit, few are under way, and each answer makes room.
func TestBacklog_IsBounded(t *testing.T) {
	for name, c := range map[string]struct {
		bytes          int
		writes         bool
		held, underWay int
	}{
		"tiny puts":   {0, true, 131_072, 256},
		"tiny gets":   {0, false, 131_072, 128},
		"large puts":  {1 << 20, true, 127, 4},
		"whole lines": {LineMax, true, 7, 1},
	} {
		b, held := &Backlog[int]{}, 0
		add := func() bool {
			a := &Access[int]{Bytes: c.bytes}
			if c.writes {
				a.Key = strconv.Itoa(held)
			}
			return b.Add(a)
		}
		for held < 200_000 && add() {
			held++
		}
		sent := sendAll(b)
		if held != c.held || len(sent) != c.underWay {
			t.Errorf("%s: it holds %d, and sends %d", name, held, len(sent))
		}
		if b.Answered(sent[0], false); !add() || add() || len(sendAll(b)) != 1 {
			t.Errorf("%s: an answer has not made room for exactly one", name)
		}
	}
}

// Goal: a write waits for the earlier ones to its key, until those are answered or released. Nothing else waits.
func TestBacklog_KeepsTheOrderOfAKey(t *testing.T) {
	b := &Backlog[int]{}
	for n, key := range []string{"a", "a", "b", "", "", "a"} {
		b.Add(&Access[int]{Key: key, Work: n})
	}
	expect := func(want ...int) *Access[int] {
		t.Helper()
		all := sendAll(b)
		if !slices.EqualFunc(all, want, func(a *Access[int], n int) bool { return a.Work == n }) {
			t.Fatalf("it sends %d accesses, want %v", len(all), want)
		}
		return append(all, nil)[0]
	}
	first := expect(0, 2, 3, 4)
	b.Release(first)
	second := expect(1)
	b.Answered(first, false)
	expect()
	b.Answered(second, false)
	expect(5)
}

// Goal: of very many puts that wait for a key, only the latest of a term is sent. All succeed with it, in their order.
func TestBacklog_SkipsOnlyInAFloodOfOneTerm(t *testing.T) {
	for name, c := range map[string]struct {
		tokens        []int64 // each has 60 writes, and 0 deletes
		refused, sent int
	}{
		"some":                {[]int64{1}, -1, 60},
		"a flood":             {[]int64{1, 1}, -1, 2},
		"the last is refused": {[]int64{1, 1}, 119, 3},
		"two terms":           {[]int64{1, 2}, -1, 120},
		"deletes":             {[]int64{0, 0}, -1, 120},
		"a flood, and others": {[]int64{1, 1, 0}, -1, 62},
	} {
		b := &Backlog[int]{}
		var want []int
		for n := range 60 * len(c.tokens) {
			if b.Add(&Access[int]{Key: "k", Token: c.tokens[n/60], Work: n}); n != c.refused {
				want = append(want, n)
			}
		}
		if sent, succeeded := answerAll(t, b, c.refused); len(sent) != c.sent || !slices.Equal(succeeded, want) {
			t.Errorf("%s: it sends %v, and %v succeed", name, sent, succeeded)
		}
	}
}
