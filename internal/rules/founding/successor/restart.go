package successor

import "slices"

// While all voters were down, their application may have used a store, whose tokens none of them knows. Those tokens
// are below the date. So a cluster that starts again as a whole raises its revision to the date, by a Revival.

// RestartDate returns the date that the tokens of a cluster have to pass, or 0 for none. began has the start of each
// voter that has answered, by its own clock, and 0 for one that takes writes. listed is the number of all voters.
//
// A voter that takes writes shows that the cluster has outlived the restart, or has passed the date. Otherwise the
// result is the latest date that a quorum has reached, so no minority can put the tokens ahead of the date.
func RestartDate(began []Date, listed int) Date {
	quorum := listed/2 + 1
	if len(began) < quorum || slices.Contains(began, 0) {
		return 0
	}
	return slices.Sorted(slices.Values(began))[len(began)-quorum]
}
