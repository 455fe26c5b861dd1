package election

import "testing"

const hour = 3_600_000 * ms

func electedLocally(t *testing.T, command bool) *Steward {
	t.Helper()
	return electedWith(t, Config{TTL: 2000 * ms, Grace: 200 * ms, Command: command, Local: true})
}

// Goal: after a week without an ask or a renewal, a local steward still has its lease and its term.
func TestLocal_OutlastsAPause(t *testing.T) {
	const week = 7 * 24 * hour
	for _, command := range []bool{false, true} {
		s := electedLocally(t, command)
		if !command {
			if promised := Time(s.Ask(100*ms)) * ms; promised < week || promised >= 1<<31*ms {
				t.Errorf("promised %d ms", promised/ms)
			}
		}
		expect(t, s.Step(week), nil)
		if s.KillAt() < 2*week {
			t.Errorf("programs are killed at %d", s.KillAt())
		}
	}
}

// Goal: a local member of a group keeps its place, and so its token, while its application is paused.
func TestLocal_TakesNoSilenceForAFailure(t *testing.T) {
	s := electedLocally(t, false)
	if err := s.Join("group", "a"); err != nil {
		t.Fatal(err)
	}
	expect(t, s.Step(hour), []NoticeKind{Watch}, Enter)
}

// Goal: the long promise does not keep a steward whose pipe is closed, nor excuse a job that does not end.
func TestLocal_ReleasesAStoppedTermAfterATTL(t *testing.T) {
	s := electedLocally(t, false)
	s.Ask(100 * ms)
	s.Close()
	expect(t, s.Step(hour), []NoticeKind{Stopped})
	expect(t, s.Step(hour+2000*ms-1), nil)
	expect(t, s.Step(hour+2000*ms), []NoticeKind{Overdue, Released}, Remove)
}
