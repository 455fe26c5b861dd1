//go:build lab

package scenes

import "testing"

// Goal: scenes in which a rule is left out show what it is good for. Method: play
// each of them.
func TestScene_WithoutARuleBreaksWhatItSays(t *testing.T) {
	for _, s := range All() {
		if len(s.Without) > 0 {
			t.Run(s.ID, func(t *testing.T) { plays(t, s) })
		}
	}
}

// Goal: S1 leads in three of the four clusters when partial-hub-beside says so.
// Method: each of them has a beat that waits for it, which must not come later.
func TestBeside_TheHubLeadsWhenItIsTold(t *testing.T) {
	told := took(t, "partial-hub-beside", "", "hub-leads")
	for _, id := range []string{"partial-hub", "partial-hub-checkquorum", "partial-hub-neither"} {
		if ms := took(t, id, "", "hub-leads"); ms > told {
			t.Errorf("%s: S1 leads at %.0f ms, but it is told at %.0f ms", id, ms, told)
		}
	}
}
