package engine

import "testing"

// Goal: reads in order are prefetched in few large steps, also across dropped values, and scattered ones not at all.
func TestReadAhead_FollowsReadsInOrder(t *testing.T) {
	const block, reads = 8 << 10, 2000
	for _, c := range []struct {
		step     int64
		min, max int
	}{{block, 10, 60}, {3 * block, 10, 150}, {2 * readGapMax, 0, 0}, {-block, 0, 0}} {
		var f readAhead
		steps, missed := 0, 0
		for k := range int64(reads) {
			off := 1<<30 + k*c.step
			if off+block > f.fetched {
				missed++
			}
			if from, to := f.note(off, off+block); from < to {
				steps++
			}
		}
		if steps < c.min || steps > c.max || steps > 0 && missed > 3 {
			t.Errorf("reads %d bytes apart: %d prefetches, and %d reads were not prefetched", c.step, steps, missed)
		}
	}
}
