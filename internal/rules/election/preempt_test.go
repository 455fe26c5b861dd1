package election

import (
	"math"
	"testing"
)

func TestRank_IsTheEndOfAKeyInTheQueue(t *testing.T) {
	for _, rank := range []Rank{{}, {Ranked: true}, {Ranked: true, Priority: math.MaxInt64, Spread: true}} {
		key := Request{Election: "a,priority=3/b", Lease: 0x1f, Rank: rank}.Key()
		start, end := KeysOf("a,priority=3/b", 0x1f)
		if name, _ := NameOf(key, 0x1f); name != "a,priority=3/b" || RankOf(key) != rank || !InQueue(name, key, 0x1f) || key < start || key >= end {
			t.Errorf("%q has the name %q and the rank %v", key, name, RankOf(key))
		}
	}
	if _, end := KeysOf("a", 0x1f); Key("a", 0x1f0) < end || Key("a/1f", 1) < end {
		t.Error("the range has the keys of others")
	}
	for _, key := range []string{"a/1", "a/1,priority=", "a/1,priority=-1", "a/1,priority=1,zone=b", "a/1,priority=9223372036854775808"} {
		if RankOf(key).Ranked {
			t.Errorf("%q has a rank", key)
		}
	}
}

// askedToPreempt returns a master with token 5 and priority 1, at which a candidate with priority 2 has asked to
// preempt at 100 ms.
func askedToPreempt(t *testing.T, firm bool) *Steward {
	t.Helper()
	s := NewSteward(0, Config{TTL: 2000 * ms, Grace: 200 * ms, Firm: firm})
	if err := s.Compete("job", "a", Rank{Ranked: true, Priority: 1}); err != nil {
		t.Fatal(err)
	}
	s.Step(0)
	s.Answered(ms, Answer{Request: Request{Kind: Grant, Lease: 1}})
	enter := s.Step(ms).Requests[0]
	enter.Token = 5
	s.Answered(2*ms, Answer{Request: enter})
	own := Candidate{Key: enter.Key(), Value: "a", Token: 5, Lease: 1, Version: 1}
	s.Seen("job", 6, []Candidate{own, {Key: "job/2,priority=2", Token: 6, Lease: 2, Version: 1}})
	expect(t, s.Step(2*ms), []NoticeKind{Elected})
	s.Ask(100 * ms)
	expect(t, s.Step(100*ms), nil)
	s.Seen("job", 7, []Candidate{own, {Key: "job/2,priority=2", Token: 6, Lease: 2, Version: 2}})
	return s
}

func TestYield_WaitsForDoneBeyondThePromise(t *testing.T) {
	s := askedToPreempt(t, false)
	expect(t, s.Step(100*ms), []NoticeKind{Stopped})
	s.Ask(1000 * ms)
	expect(t, s.Step(bound), []NoticeKind{Overdue})
	expect(t, s.Step(bound+ms), nil)
	s.Done("job", 5)
	expect(t, s.Step(bound+2*ms), []NoticeKind{Released}, Remove)
}

func TestYield_DoesNotWaitForAFrozenApplication(t *testing.T) {
	s := askedToPreempt(t, false)
	expect(t, s.Step(100*ms), []NoticeKind{Stopped})
	expect(t, s.Step(bound), []NoticeKind{Overdue, Released}, Remove)
}

func TestYield_NeverEndsALock(t *testing.T) {
	expect(t, askedToPreempt(t, true).Step(100*ms), nil)
}

// Goal: a term that gives way gets promises until its grace is over, and is then stopped.
func TestYield_KeepsTheTermForItsGrace(t *testing.T) {
	s := askedToPreempt(t, false)
	s.cfg.YieldGrace = 30_000 * ms
	expect(t, s.Step(100*ms), []NoticeKind{Yielding})
	for now := 200 * ms; now < 30_100*ms; now += 100 * ms {
		renewed(s, now)
		s.Ask(now)
		expect(t, s.Step(now), nil)
	}
	expect(t, s.Step(30_100*ms), []NoticeKind{Stopped})
	s.Done("job", 5)
	expect(t, s.Step(30_100*ms), []NoticeKind{Released}, Remove)
}

func TestYield_WithoutALimitEndsWithTheApplicationsPromise(t *testing.T) {
	s := askedToPreempt(t, false)
	s.cfg.YieldGrace = Never
	expect(t, s.Step(100*ms), []NoticeKind{Yielding})
	expect(t, s.Step(bound), []NoticeKind{Stopped, Overdue, Released}, Remove)
}
