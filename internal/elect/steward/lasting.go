package steward

import (
	"cmp"
	"log/slog"
	"time"

	"veche/internal/rules/election"
	"veche/internal/rules/termhistory"
)

const (
	// lastsAfter is for how long a candidate must stay so that its election counts as lasting.
	lastsAfter = election.Time(time.Minute)
	// reviewEvery is how often the elections are looked at whose state depends on the time.
	reviewEvery = 5 * time.Second
	// finishedAfter is how long after its last term an election counts as finished. An application that shuts down has
	// usually exited by then, and its jobs are still wanted.
	finishedAfter = election.Time(15 * time.Second)
	// leftKept is for how long an election that the candidate has left keeps its series.
	leftKept = election.Time(time.Hour)
	// repeatWithin is the window of the alert for failures.
	repeatWithin = election.Time(15 * time.Minute)
)

// lasting tells the elections that should always have a master from locks, whose names are many and may be private.
// Only those get series of their own, and lines in the log. The loop owns it.
type lasting struct {
	*loop
	stays      map[string]*stay     // by election
	sets       map[string]*failures // by name
	others     failures             // of the elections that are not lasting
	quietUntil election.Time        // see repeatsOverdue
	reviewed   bool                 // a review is due
}

// A stay is this candidate's time in an election.
type stay struct {
	since, left election.Time // left is 0 while the application wants the election
	lasts       bool
	declared    bool   // by the application, or by being that of a command
	set         string // empty unless the election is that of a shard of a set
	ending      termhistory.Reason
	failures    failures
}

// failures counts the take-overs from masters that have failed.
type failures struct {
	count int
	at    election.Time // of the latest
	date  time.Time
}

func (f *failures) add(now election.Time) { f.count, f.at, f.date = f.count+1, now, time.Now() }

// since reports whether there was a failure after a time.
func (f *failures) since(t election.Time) bool { return f.count > 0 && f.at > t }

// enter records that the application wants an election.
func (l *lasting) enter(name string) *stay {
	s := l.stays[name]
	if s == nil {
		s = &stay{since: l.now()}
		l.stays[name] = s
	}
	s.left, s.ending = 0, ""
	l.reviewLater()
	return s
}

// declare makes an election lasting at once. set may be empty.
func (l *lasting) declare(name, set string) {
	s := l.enter(name)
	if s.lasts, s.declared, s.set = true, true, set; set != "" && l.sets[set] == nil {
		l.sets[set] = &failures{}
	}
}

// lock keeps the present stay in an election from becoming lasting, however long it is.
func (l *lasting) lock(name string) {
	if s := l.stays[name]; s != nil && !s.lasts {
		delete(l.stays, name)
	}
}

// leave records that the application has withdrawn from an election.
func (l *lasting) leave(name string) {
	if s := l.lasts(name); s == nil {
		delete(l.stays, name)
	} else if s.left == 0 {
		s.left = l.now()
		l.reviewLater()
	}
}

// lasts returns the stay in an election if that is lasting, and otherwise nil.
func (l *lasting) lasts(name string) *stay {
	s := l.stays[name]
	if s == nil || s.lasts {
		return s
	}
	if l.now() < s.since+lastsAfter {
		return nil
	}
	if s.lasts = true; l.cfg.QuietLocks {
		_, leads := l.rules.Place(name)
		l.cfg.Log.Info("this process has been a candidate for a minute, so the election no longer counts as a short "+
			"lock, and now gets its own metrics and log lines", "election", name, "master", leads)
	}
	return s
}

// reviewLater has the young elections promoted, and those that were left forgotten.
// An idle steward has no timer for that.
func (l *lasting) reviewLater() {
	if l.reviewed {
		return
	}
	l.reviewed = true
	l.after(reviewEvery, func() {
		l.reviewed = false
		for name, s := range l.stays {
			switch left := s.left != 0 && s.set == ""; {
			case left && l.now() >= s.left+leftKept:
				delete(l.stays, name)
			case left || l.lasts(name) == nil:
				l.reviewLater()
			}
		}
	})
}

// level returns that of the lines about the ordinary course of an election. A package sums a set up itself.
func (l *lasting) level(name string) slog.Level {
	if s := l.lasts(name); l.cfg.QuietLocks && (s == nil || s.set != "") {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// repeatsOverdue records an overdue job, and reports whether it is that of a shard of a set, and another one has been
// overdue within a TTL.
func (l *lasting) repeatsOverdue(name string) bool {
	if s := l.stays[name]; s == nil || s.set == "" {
		return false
	}
	if l.now() < l.quietUntil {
		return true
	}
	l.quietUntil = l.now() + election.Time(l.cfg.TTL)
	return false
}

// ended records why a term of this candidate has ended.
func (l *lasting) ended(name string, why termhistory.Reason) {
	if s := l.stays[name]; s != nil {
		s.ending = why
	}
}

// finished reports whether the candidate has left because its work is done, or has given up waiting for a lock.
func (l *lasting) finished(s *stay) bool {
	done := s.ending == termhistory.Finished ||
		(!s.declared && cmp.Or(s.ending, termhistory.Declined) == termhistory.Declined)
	return done && s.left != 0 && l.now() >= s.left+finishedAfter
}

// tookOver counts a take-over, and reports whether it follows the failure of a master. first says that it is this
// steward's first term. One failure of a process ends many terms, so a set and the other elections count one in a TTL.
func (l *lasting) tookOver(name string, why termhistory.Reason, first bool) (failed bool) {
	l.cfg.Metrics.tookOver(why)
	s, now := l.lasts(name), l.now()
	together := now - election.Time(l.cfg.TTL)
	switch {
	case !why.Unplanned():
		return false
	case s == nil && why == termhistory.Failed && !first: // an exception under a lock, unless the process has restarted
		return false
	case s == nil:
		if !l.others.since(together) {
			l.others.add(now)
			l.cfg.Metrics.unplanned.WithLabelValues().SetToCurrentTime()
		}
		return true
	}
	if set := l.sets[s.set]; set != nil && s.failures.since(now-repeatWithin) && !set.since(together) {
		set.add(now) // the same shard has failed again
	}
	s.failures.add(now)
	return true
}
