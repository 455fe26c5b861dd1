package etcdapi

import (
	"slices"
	"testing"
	"time"
)

// Goal: a client that keeps coming back to a useless member is sent away soon at first, and then ever more seldom.
func TestHangsUp_AfterGrowingPauses(t *testing.T) {
	for refuses, want := range map[bool][]float64{
		true:  {0, 0.25, 1.25, 6.25, 11.25, 16.25},
		false: {1, 1.25, 2.25, 7.25, 32.25, 62.25},
	} {
		var got []float64
		for lasted, connected := time.Duration(0), -time.Hour; len(got) < len(want); lasted += 50 * time.Millisecond {
			if hangsUp(refuses, lasted, lasted-connected) {
				got, connected = append(got, lasted.Seconds()), lasted
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with a refusal (%v), connections end after %v s", refuses, got)
		}
	}
}
