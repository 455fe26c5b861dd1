package stopping

import "testing"

// Goal: a signal leaves no doubt only if the whole run ignores it, or has been over for a while.
// Method: the signal comes at 3 s. If the command is gone by then, its processes were last looked at when it ended.
func TestHalts_UnlessIgnoredOrOver(t *testing.T) {
	for _, c := range []struct {
		tree  string
		ended Time
		want  bool
	}{
		{"job:h", 0, true},
		{"sh:si .job:h", 0, true},
		{"sh:si .job:i .tunnel:d", 0, false},
		{"sh:s .xz", sec, true},
		{"sh:s .agent:d", sec, false},
		{"sh:s .agent:d", 2900 * ms, true},
		{"su .xz:df", sec, true},
		{"sh:s", 2900 * ms, true},
	} {
		var look Look
		for _, p := range parse(c.tree) {
			look = append(look, p.Process)
		}
		s := New(Settings{Timeout: 8 * sec, Run: true})
		if c.ended != 0 {
			look = look[1:]
			s.Step(c.ended, look, Limit{})
		}
		if got := s.Halts(3*sec, look); got != c.want {
			t.Errorf("%q, ended at %v: halts is %t", c.tree, c.ended, got)
		}
	}
}

// Goal: what a run has left may have ended by the same signal, however long ago its command has ended.
func TestHalts_JustAfterTheLastPartOfTheRun(t *testing.T) {
	s := New(Settings{Timeout: 8 * sec, Run: true})
	s.Step(sec, Look{parse("sh .xz")[1].Process}, Limit{})
	if s.Step(5*sec, nil, Limit{}); !s.Halts(5*sec+100*ms, nil) {
		t.Error("the run counts as done")
	}
}
