package steward

import (
	"strings"
	"time"

	"veche/internal/rules/period"
)

// A bid is an attempt to claim the period of a time. It replaces only a claim from before a limit.
type bid struct{ at, limit time.Time }

// bids returns the attempts of a steward, in their order.
//
// Summer time can move a daily start from the first hour of a period into the last hour of the one before.
// So a start in that last hour may claim the next period, if the claim that it finds is from the first hour.
// It dates its claim as in winter. But see lateBefore. Periods of less than a day have no such hours.
func bids(began time.Time, length time.Duration) []bid {
	begin := began.UTC().Truncate(length)
	all := []bid{{began, begin}}
	left, gainMax := length-began.Sub(begin), length/24
	if left > gainMax {
		return all
	}
	if gain := summerGain(began); left <= gain && gain <= gainMax {
		all = append(all, bid{began.Add(gain), begin.Add(gain)})
	}
	return all
}

// summerGain returns by how much the zone of t is ahead of its winter time, which is its least offset within a year.
// Time.IsDST would not do, since the tables of Ireland and Morocco call their winter time so.
func summerGain(t time.Time) time.Duration {
	_, offset := t.Zone()
	least := offset
	for weeks := range 52 {
		_, then := t.AddDate(0, 0, -7*weeks).Zone()
		least = min(least, then)
	}
	return time.Duration(offset-least) * time.Second
}

// lateBefore returns the end of the period's first hour if a start comes in the hour before the last, and otherwise
// the zero time. If that first hour has claimed the period, the line is no daily one.
func lateBefore(began time.Time, length time.Duration) time.Time {
	if next := bids(began.Add(summerGain(began)), length); len(next) > 1 && next[0].limit.Equal(began.Truncate(length)) {
		return next[1].limit
	}
	return time.Time{}
}

// startAt returns what the dates of a start mean for its claim.
func startAt(began time.Time, length time.Duration) *period.Start {
	s := &period.Start{}
	for _, b := range bids(began, length) {
		begin := b.at.Truncate(length)
		s.Bids = append(s.Bids, period.Bid{
			At: claimAt(b.at), Begin: claimAt(begin), End: claimAt(begin.Add(length)),
			Limit: claimAt(b.limit), Back: claimAt(b.limit.Add(-time.Millisecond)),
		})
	}
	if limit := lateBefore(began, length); !limit.IsZero() {
		s.LateBefore = claimAt(limit)
	}
	return s
}

// claimLayout sorts like the time.
const claimLayout = period.Prefix + "2006-01-02T15:04:05.000Z"

func claimAt(t time.Time) string { return t.UTC().Format(claimLayout) }

// dateOf returns the time with which a claim begins.
func dateOf(claim string) (time.Time, error) {
	date, _, _ := strings.Cut(claim, " by ")
	return time.Parse(claimLayout, date)
}
