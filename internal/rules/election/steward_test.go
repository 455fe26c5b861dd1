package election

import (
	"slices"
	"testing"
)

// Package sim/terms tests the rules under faults. These are the exact times, and those of a command.

const ms = Millisecond

// bound is the end of the promise for an ask at 100 ms, if the lease is sure until 1800 ms.
const bound = 1800*ms - 700*ms/36

// elected returns a steward with a TTL of 2 s that has sent its grant at 0, and holds token 5 of "job".
func elected(t *testing.T, command bool) *Steward {
	t.Helper()
	return electedWith(t, Config{TTL: 2000 * ms, Grace: 200 * ms, Command: command})
}

func electedWith(t *testing.T, cfg Config) *Steward {
	t.Helper()
	s := NewSteward(0, cfg)
	if err := s.Campaign("job", "a"); err != nil {
		t.Fatal(err)
	}
	s.Step(0)
	s.Answered(ms, Answer{Request: Request{Kind: Grant, Lease: 1}})
	enter := s.Step(ms).Requests[0]
	enter.Token = 5
	s.Answered(2*ms, Answer{Request: enter})
	s.Seen("job", 5, []Candidate{{Key: "job/1", Value: "a", Token: 5, Lease: 1}})
	expect(t, s.Step(2*ms), []NoticeKind{Elected})
	return s
}

// renewed records a renewal that was answered at once.
func renewed(s *Steward, at Time) {
	s.Answered(at, Answer{Request: Request{Kind: Renew, Lease: 1}, Sent: at})
}

// expect compares the notices other than margins, and the requests other than renewals.
func expect(t *testing.T, out Output, notices []NoticeKind, requests ...RequestKind) {
	t.Helper()
	out.Notices = slices.DeleteFunc(out.Notices, func(n Notice) bool { return n.Kind == Measured })
	out.Requests = slices.DeleteFunc(out.Requests, func(r Request) bool { return r.Kind == Renew })
	if !slices.EqualFunc(out.Notices, notices, func(n Notice, k NoticeKind) bool { return n.Kind == k }) ||
		!slices.EqualFunc(out.Requests, requests, func(r Request, k RequestKind) bool { return r.Kind == k }) {
		t.Fatalf("got %+v, want the notices %v and the requests %v", out, notices, requests)
	}
}

func TestAsk_PromisesWhatIsSure(t *testing.T) {
	s := elected(t, false)
	if early, late, lapsed := s.Ask(100*ms), s.Ask(1600*ms), s.Ask(1800*ms); early != 1512 || late != 180 || lapsed != 0 {
		t.Errorf("promised %d, %d and %d ms", early, late, lapsed)
	}
}

func TestSteward_QueuesAgainOnlyAfterDone(t *testing.T) {
	s := elected(t, false)
	s.Ask(100 * ms)
	s.Stopping("job", 5)
	expect(t, s.Step(200*ms), []NoticeKind{Stopped})
	s.Ask(1000 * ms) // which no longer covers the term
	expect(t, s.Step(bound-1), nil)
	expect(t, s.Step(bound), []NoticeKind{Overdue, Released}, Remove)
	s.Answered(bound+ms, Answer{Request: Request{Kind: Remove, Lease: 1, Election: "job", Token: 5}})
	expect(t, s.Step(bound+ms), nil)
	s.Done("job", 5)
	expect(t, s.Step(bound+2*ms), nil, Enter)
}

func TestSteward_StopsACommandBeforeTheLapseAndReleasesItOnlyWhenDone(t *testing.T) {
	s := elected(t, true)
	out := s.Step(1500*ms - 1)
	expect(t, out, nil)
	if out.Wake != 1500*ms || s.KillAt() != 1700*ms || s.Sure() != 1800*ms {
		t.Fatalf("stops at %d, kills at %d, is sure until %d", out.Wake, s.KillAt(), s.Sure())
	}
	expect(t, s.Step(1500*ms), []NoticeKind{Stopped})
	expect(t, s.Step(1800*ms), []NoticeKind{LeaseLost}, Grant)
	s.Done("job", 5)
	expect(t, s.Step(1900*ms), []NoticeKind{Released}, Revoke)
}

func TestSteward_LapseIsFinal(t *testing.T) {
	s := elected(t, false)
	s.Ask(1700 * ms)
	s.Answered(1800*ms, Answer{Request: Request{Kind: Renew, Lease: 1}, Sent: 1700 * ms})
	expect(t, s.Step(1800*ms), []NoticeKind{LeaseLost, Stopped, Overdue, Released}, Grant, Revoke)
}

func TestSteward_ReportsADeletionAfterAnotherStop(t *testing.T) {
	s := elected(t, false)
	s.Ask(100 * ms)
	s.Withdraw("job")
	expect(t, s.Step(100*ms), []NoticeKind{Stopped})
	s.Seen("job", 6, nil)
	if out := s.Step(200 * ms); len(out.Notices) != 1 || out.Notices[0].Kind != Stopped || out.Notices[0].Why != Deleted {
		t.Errorf("got %+v", out)
	}
	expect(t, s.Step(300*ms), nil)
}

func TestSteward_ReleasesManyKeysWithOneRequest(t *testing.T) {
	s := elected(t, false)
	for token := range int64(removesMax) {
		name := string(rune('a' + token))
		if err := s.Join(name, ""); err != nil {
			t.Fatal(err)
		}
		s.Seen(name, 100, []Candidate{{Key: Key(name, 1), Token: 10 + token, Lease: 1}})
	}
	s.Ask(100 * ms)
	s.Step(100 * ms)
	s.Died()
	expect(t, s.Step(100*ms), []NoticeKind{Released}, Revoke)
}

func TestSteward_RevokesAfterTheAnswerToItsDeletion(t *testing.T) {
	s := elected(t, false)
	s.Died()
	out := s.Step(100 * ms)
	expect(t, out, []NoticeKind{Released}, Remove)
	s.Seen("job", 6, nil)
	expect(t, s.Step(101*ms), nil)
	s.Answered(102*ms, Answer{Request: out.Requests[0]})
	expect(t, s.Step(102*ms), []NoticeKind{Unwatch}, Revoke)
}

func TestSteward_GivesUpItsLeaseInARestoredCluster(t *testing.T) {
	s := elected(t, false)
	s.SetCluster(1)
	s.Ask(100 * ms)
	expect(t, s.Step(100*ms), nil)
	s.SetCluster(2)
	expect(t, s.Step(101*ms), []NoticeKind{LeaseLost, Stopped}, Grant)
}

// Goal: neither done nor the application's death releases a term whose processes were not seen to end.
func TestGuard_DelaysTheReleaseUntilTheProcessesHaveEnded(t *testing.T) {
	for _, end := range []func(*Steward){(*Steward).Died, func(s *Steward) { s.Done("job", 5) }} {
		s := elected(t, false)
		s.Guard("job", 5, true)
		end(s)
		expect(t, s.Step(100*ms), []NoticeKind{Clear})
		expect(t, s.Step(200*ms), nil)
		s.Guard("job", 5, false)
		expect(t, s.Step(200*ms), []NoticeKind{Released}, Remove)
	}
}

// Goal: a process that cannot be killed delays the successor by one TTL, in which the term takes no more programs or writes.
func TestGuard_DelaysTheReleaseByAtMostOneTTL(t *testing.T) {
	s := elected(t, false)
	s.Guard("job", 5, true)
	s.Ask(100 * ms)
	expect(t, s.Step(bound), []NoticeKind{Stopped, Overdue, Clear})
	if _, held := s.KeyOf("job", 5); held {
		t.Error("a term that is being cleared still has its key")
	}
	renewed(s, bound)
	renewed(s, 3000*ms)
	expect(t, s.Step(bound+2000*ms-1), nil)
	expect(t, s.Step(bound+2000*ms), []NoticeKind{Released}, Remove)
}

// Goal: however long a promise is, an application that ends itself does so at most TTL/70 after the lease was sure.
func TestAsk_LeavesTimeForAnApplicationToEndItself(t *testing.T) {
	s := elected(t, false)
	for now := 2 * ms; now < s.Sure(); now += ms {
		if valid := Time(s.Ask(now)) * ms; now+valid+valid/7 > s.Sure()+2000*ms/70 {
			t.Fatalf("at %d ms, the term is valid for %d ms", now/ms, valid/ms)
		}
	}
}

// Goal: a silent application leaves its other queues after half the TTL, and loses its term only with its promise.
func TestSilence_SparesATermUntilItsPromiseEnds(t *testing.T) {
	s := elected(t, false)
	if err := s.Join("group", ""); err != nil {
		t.Fatal(err)
	}
	s.Seen("group", 6, []Candidate{{Key: "group/1", Token: 6, Lease: 1}})
	s.Ask(100 * ms)
	expect(t, s.Step(1100*ms-1), []NoticeKind{Watch, Joined})
	expect(t, s.Step(1100*ms), nil, Remove)
	expect(t, s.Step(bound-1), nil)
	expect(t, s.Step(bound), []NoticeKind{Stopped, Overdue, Released}, Remove)
}

// Goal: the margin is by how much a pause could have been longer. A command is stopped at 1500 ms, and this application at 1412.5 ms.
func TestMargin_IsWhatAPauseHasLeft(t *testing.T) {
	for command, want := range map[bool]Time{true: 300, false: 212} {
		s := elected(t, command)
		if !command {
			s.Ask(100 * ms)
		}
		for now := 1200 * ms; now <= 3200*ms; now += 200 * ms {
			if renewed(s, now); !command {
				s.Ask(now)
			}
		}
		s.Done("job", 5)
		got := s.Step(3200 * ms).Notices
		if len(got) != 2 || got[0].Kind != Measured || got[0].Margin/ms != want || got[1].Margin/ms != want {
			t.Errorf("command %v: got %+v, want %d ms", command, got, want)
		}
	}
}

// Goal: a term that has run out has no margin, and a cause. Method: the application says stopping and done at once.
func TestMargin_TellsWhyATermHasRunOut(t *testing.T) {
	for _, want := range []Reason{"", Silent, Lapsed} {
		s := elected(t, false)
		for now := 100 * ms; now <= 1500*ms; now += 100 * ms {
			if want != Silent || now == 100*ms {
				s.Ask(now)
			}
			if want != Lapsed {
				renewed(s, now)
			}
		}
		s.Stopping("job", 5)
		s.Done("job", 5)
		got := s.Step(1570 * ms).Notices
		if ranOut := want != ""; got[0].RanOut != want || (got[0].Margin == 0) != ranOut || (len(got) == 1) != ranOut {
			t.Errorf("got %+v, want the cause %q", got, want)
		}
	}
}

// Goal: a job counts until it is done, even if its term is released, and is overdue once a promise has run out.
func TestJobs_AreThoseThatMayRun(t *testing.T) {
	s := &Steward{entries: agenda{list: []*entry{
		{name: "waiting"},
		{name: "unpromised", term: &term{token: 1}},
		{name: "valid", term: &term{token: 2, bound: 11}},
		{name: "late", term: &term{token: 3, bound: 10, released: true}},
		{name: "done", term: &term{token: 4, bound: 10, done: true}},
	}}}
	want := []Job{{"unpromised", 1, false}, {"valid", 2, false}, {"late", 3, true}}
	if got := slices.Collect(s.Jobs(10)); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
