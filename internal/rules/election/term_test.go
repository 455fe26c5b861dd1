package election

import "testing"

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
