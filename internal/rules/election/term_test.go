package election

import (
	"slices"
	"testing"
)

// Goal: what the application says about an earlier term does not end the present one.
func TestTerm_IgnoresTheEndOfAnEarlierOne(t *testing.T) {
	s := elected(t, false)
	s.Stopping("job", 4)
	s.Done("job", 4)
	expect(t, s.Step(100*ms), nil)
	s.Done("job", 5)
	expect(t, s.Step(100*ms), []NoticeKind{Released}, Remove)
}

// Goal: a closed pipe releases a term only when its promise has run out, since the job may still run.
func TestTerm_OutlastsAClosedPipe(t *testing.T) {
	s := elected(t, false)
	s.Ask(100 * ms)
	s.Close()
	expect(t, s.Step(100*ms), []NoticeKind{Stopped})
	expect(t, s.Step(bound-1), nil)
	expect(t, s.Step(bound), []NoticeKind{Overdue, Released}, Remove)
}

// Goal: a lease is sure for nine tenths of its TTL from when its renewal was sent, however late the answer is.
func TestLease_CountsFromTheSending(t *testing.T) {
	s := elected(t, false)
	s.Answered(1500*ms, Answer{Request: Request{Kind: Renew, Lease: 1}, Sent: 400 * ms})
	if got, want := s.Sure(), 2200*ms; got != want {
		t.Errorf("the lease is sure until %d, want %d", got, want)
	}
}

// Goal: Working counts each job once, however often it is done.
func TestTerm_WorksUntilItIsDone(t *testing.T) {
	s := elected(t, false)
	s.Done("job", 4)
	before := s.Working()
	s.Done("job", 5)
	s.Died()
	if s.Step(100 * ms); !before || s.Working() || s.jobs != 0 {
		t.Errorf("it has worked: %v, and then counts %d jobs", before, s.jobs)
	}
}

// Goal: a kill is blamed on the application's timer only if that may be due. Method: the promise of the second ask
// follows a renewal, so it ends 500 ms after the first. The pipe is closed just before the kill, or at once.
func TestKilled_CountsAJobAsOverdueIfItsTimerWasDue(t *testing.T) {
	for name, c := range map[string]struct {
		closed, killed Time
		overdue        bool
		cause          Reason
	}{
		"killed by another":    {1600 * ms, 1600 * ms, false, Closed},
		"has missed an answer": {2000 * ms, 2000 * ms, true, Silent},
		"had closed before":    {600 * ms, 2000 * ms, true, Closed},
	} {
		s := elected(t, false)
		s.Ask(450 * ms)
		renewed(s, 500*ms)
		s.Ask(550 * ms)
		s.Step(c.closed)
		s.Close()
		s.Step(c.closed)
		s.Killed(c.killed)
		jobs := slices.Collect(s.Jobs(c.killed))
		if cause := s.Cause("job", 5); len(jobs) != 1 || jobs[0].Overdue != c.overdue || cause != c.cause {
			t.Errorf("%s: the jobs are %v, and the cause is %q", name, jobs, cause)
		}
	}
}
