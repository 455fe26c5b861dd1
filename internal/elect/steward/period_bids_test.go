package steward

import (
	"maps"
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"veche/internal/dev/testenv"
	"veche/internal/rules/period"
)

const day = 24 * time.Hour

// A cronLine starts at minute 6 of an hour of its zone, or of each hour if that is -1.
type cronLine struct {
	zone *time.Location
	hour int
	utc  bool // it makes only the first bid, as e475cb19 did
}

// starts returns when cron starts a line in a year. It starts a daily one only once in an hour that is repeated.
func (l cronLine) starts() map[time.Time]time.Time {
	all, last := map[time.Time]time.Time{}, -1
	for now := time.Date(2027, 1, 1, 0, 6, 0, 0, time.UTC); now.Year() == 2027; now = now.Add(30 * time.Minute) {
		local := now.In(l.zone)
		if local.Minute() == 6 && (l.hour < 0 || (local.Hour() == l.hour && local.Day() != last)) {
			all[now], last = local, local.Day()
		}
	}
	return all
}

// runsOfAYear returns when some lines run their job, with a period of one day. It fails if one is claimed twice.
func runsOfAYear(t *testing.T, lines ...cronLine) (runs []time.Time) {
	var starts []map[time.Time]time.Time
	for _, l := range lines {
		starts = append(starts, l.starts())
	}
	var claim time.Time
	for now := time.Date(2027, 1, 1, 0, 6, 0, 0, time.UTC); now.Year() == 2027; now = now.Add(30 * time.Minute) {
		for i, l := range lines {
			local, due := starts[i][now]
			if !due {
				continue
			}
			for k, b := range bids(local, day) {
				if claim.Before(b.limit) && (k == 0 || !l.utc) {
					if !b.at.Truncate(day).After(claim) {
						t.Fatalf("%v claim the period of %v twice", lines, b.at)
					}
					claim, runs = b.at, append(runs, now)
					break
				}
			}
		}
	}
	return runs
}

// eachZone runs a test in zones of both hemispheres, with a negative summer time, with half an hour, and with none.
func eachZone(t *testing.T, test func(*testing.T, *time.Location)) {
	for _, name := range testenv.Rows([]string{
		"Europe/Berlin", "Europe/Dublin", "America/New_York", "Australia/Sydney", "Australia/Lord_Howe",
		"Asia/Singapore", "UTC",
	}) {
		zone, err := time.LoadLocation(name)
		testenv.Check(t, err)
		t.Run(name, func(t *testing.T) { test(t, zone) })
	}
}

// Goal: a daily line on two machines runs once on each local day on which cron starts it, at any hour.
func TestBids_RunADailyLineOnceADay(t *testing.T) {
	eachZone(t, func(t *testing.T, zone *time.Location) {
		for hour := range 24 {
			line := cronLine{zone, hour, false}
			runs, starts := runsOfAYear(t, line, line), line.starts()
			if len(runs) != len(starts) || len(starts) < 364 {
				t.Errorf("at %d:06, %d starts have given %d runs", hour, len(starts), len(runs))
			}
		}
	})
}

// Goal: beside hourly lines, other zones and e475cb19, no period is claimed twice, and runs are 22 hours apart.
func TestBids_KeepRunsApart(t *testing.T) {
	eachZone(t, func(t *testing.T, zone *time.Location) {
		for hour := -1; hour < 24; hour++ {
			own, earlier, hourly := cronLine{zone, hour, false}, cronLine{zone, hour, true}, cronLine{time.UTC, -1, false}
			for _, lines := range [][]cronLine{{own}, {own, earlier}, {earlier, own}, {own, hourly}} {
				runs := runsOfAYear(t, lines...)
				for i := 1; i < len(runs); i++ {
					if gap := runs[i].Sub(runs[i-1]); gap < 22*time.Hour || gap > 2*day {
						t.Fatal(lines, "run at", runs[i-1], "and at", runs[i])
					}
				}
			}
		}
	})
}

// Goal: a period of less than a day is never claimed early, or an hourly job would run twice.
func TestBids_LeaveShortPeriodsAlone(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	testenv.Check(t, err)
	summer := time.Date(2027, 7, 1, 1, 6, 0, 0, berlin)
	for length, want := range map[time.Duration]int{time.Hour: 1, 12 * time.Hour: 1, day: 2} {
		if got := len(bids(summer, length)); got != want {
			t.Errorf("%v: %d bids, want %d", length, got, want)
		}
	}
}

// Goal: an hourly line runs once in each day of UTC, and no daily line marks its own claim.
func TestLateBefore_KeepsAnHourlyLineToItsDays(t *testing.T) {
	eachZone(t, func(t *testing.T, zone *time.Location) {
		for hour := -1; hour < 24; hour++ {
			var claim, ran time.Time
			var marked bool
			starts := cronLine{zone, hour, false}.starts()
			for _, now := range slices.SortedFunc(maps.Keys(starts), time.Time.Compare) {
				all := bids(starts[now], day)
				k := slices.IndexFunc(all, func(b bid) bool { return claim.Before(b.limit) })
				switch {
				case k == 0 || k > 0 && !marked:
					if hour < 0 && now.Truncate(day).Equal(ran.Truncate(day)) {
						t.Fatal("an hourly line runs at", ran, "and at", now)
					}
					claim, ran, marked = all[k].at, now, false
				case hour >= 0:
					t.Fatal("a daily line does not run at", now)
				default:
					marked = marked || claim.Before(lateBefore(starts[now], day))
				}
			}
		}
	})
}

// Goal: a daily line runs on each day, also if it is started again on the eve of summer time, or on any other day.
// So no start but one in the hour before the last may mark the claim.
// Method: a retry follows each run by some hours. It must lose, and not cost the next run.
func TestLateBefore_SparesADailyLineThatIsRetried(t *testing.T) {
	eachZone(t, func(t *testing.T, zone *time.Location) {
		for hour := range 24 {
			starts := cronLine{zone, hour, false}.starts()
			for _, delay := range []time.Duration{10 * time.Minute, 2 * time.Hour, 9 * time.Hour} {
				var claim time.Time
				var marked bool
				for _, now := range slices.SortedFunc(maps.Keys(starts), time.Time.Compare) {
					all := bids(starts[now], day)
					k := slices.IndexFunc(all, func(b bid) bool { return claim.Before(b.limit) })
					if k < 0 || k > 0 && marked {
						t.Fatalf("with a retry after %v, the line does not run at %v", delay, starts[now])
					}
					claim, marked = all[k].at, all[k].at.Before(lateBefore(starts[now].Add(delay), day))
				}
			}
		}
	})
}

// Goal: the dates of a claim sort like their times, and a period that is given back is free for its own starts only.
func TestStartAt_DatesTheBids(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	testenv.Check(t, err)
	want := []period.Bid{{
		At: "at 2027-06-30T23:06:00.000Z", Begin: "at 2027-06-30T00:00:00.000Z", End: "at 2027-07-01T00:00:00.000Z",
		Limit: "at 2027-06-30T00:00:00.000Z", Back: "at 2027-06-29T23:59:59.999Z",
	}, {
		At: "at 2027-07-01T00:06:00.000Z", Begin: "at 2027-07-01T00:00:00.000Z", End: "at 2027-07-02T00:00:00.000Z",
		Limit: "at 2027-06-30T01:00:00.000Z", Back: "at 2027-06-30T00:59:59.999Z",
	}}
	last := time.Date(2027, 7, 1, 1, 6, 0, 0, berlin)
	if got := startAt(last, day); !slices.Equal(got.Bids, want) || got.LateBefore != "" {
		t.Errorf("the last hour has %+v", got)
	}
	if got := startAt(last.Add(-time.Hour), day); got.LateBefore != want[1].Limit {
		t.Errorf("the hour before has %+v", got)
	}
}
