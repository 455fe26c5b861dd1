package store

import (
	"bytes"
	"slices"
	"sort"
)

// ChangesIn is Changes for a range of keys. Its cost follows the changes that it yields: it
// reads the log while that has enough of them, and otherwise asks the trees at which revisions
// the range has changed.
func (s *Store) ChangesIn(key, end []byte, from Revision, yield func(Change) bool) error {
	if from < s.compacted {
		return ErrCompacted
	}
	in, more := spanOf(key, end), true
	for more && from <= s.revision {
		// The log comes first, since only it has the deletes of the compacted revision.
		if from, more = s.changes.whileDense(in, from, yield); !more || from > s.revision {
			break
		}
		revisions, upTo := s.changedAt(in, from)
		for _, at := range revisions {
			s.changes.revisions(at, func(group []Change, sorted bool) bool {
				_, _, more = yieldIn(in, group, sorted, yield)
				return false
			})
			if !more {
				break
			}
		}
		from = upTo + 1
	}
	return nil
}

// whileDense yields the changes of a span from a revision on, until too few of those in the log
// belong to it. It returns the first revision that it has not read, and false if yield has.
func (l *changeLog) whileDense(in span, from Revision, yield func(Change) bool) (next Revision, more bool) {
	next, more = forever, true
	credit := changesCredit
	l.revisions(from, func(group []Change, sorted bool) bool {
		if credit <= 0 {
			next = group[0].Revision
			return false
		}
		var seen, found int
		seen, found, more = yieldIn(in, group, sorted, yield)
		credit = min(credit+found*changesEach-max(seen, 1), changesCredit)
		return more
	})
	return next, more
}

// revisions yields the changes of each revision from one on, and whether they are many and in
// order of keys.
func (l *changeLog) revisions(from Revision, yield func(group []Change, sorted bool) bool) {
	for i := l.find(from - 1); i <= len(l.full); i++ {
		p := l.get(i)
		for rest := p.changes[position(p.changes, from):]; len(rest) > 0; {
			n := 1
			if len(rest) > 1 && rest[1].Revision == rest[0].Revision {
				n = position(rest, rest[0].Revision+1)
			}
			if !yield(rest[:n], n >= pieceChanges && p.sorted) {
				return
			}
			rest = rest[n:]
		}
	}
}

// yieldIn yields the changes of one revision that are in a span. It returns how many it has
// looked at and yielded, and false if yield has.
func yieldIn(in span, group []Change, sorted bool, yield func(Change) bool) (seen, found int, more bool) {
	if sorted {
		group = group[sort.Search(len(group), func(i int) bool { return bytes.Compare(group[i].KV.Key, in.start) >= 0 }):]
	}
	for _, c := range group {
		switch seen++; {
		case in.contains(c.KV.Key):
			if found++; !yield(c) {
				return seen, found, false
			}
		case sorted:
			return seen, found, true
		}
	}
	return seen, found, true
}

// changedAt returns in order the revisions from one up to another at which a span has changed.
// from must be after the compacted revision. upTo is the present, unless there are many.
func (s *Store) changedAt(in span, from Revision) (revisions []Revision, upTo Revision) {
	wanted := interval{from, s.revision}
	trim := func() {
		sort.Slice(revisions, func(i, j int) bool { return revisions[i] < revisions[j] })
		if revisions = slices.Compact(revisions); len(revisions) >= changesFound {
			revisions, wanted.high = revisions[:changesFound], revisions[changesFound-1]
		}
	}
	w := walk{
		enter: func(sum *summary, _ bool) bool { return wanted.meets(sum.mod) || wanted.meets(sum.until) },
		yield: func(r record) bool {
			for _, at := range [...]Revision{r.mod, r.until} {
				if n := len(revisions); wanted.has(at) && (n == 0 || revisions[n-1] != at) {
					revisions = append(revisions, at)
				}
			}
			if len(revisions) >= 2*changesFound {
				trim()
			}
			return true
		},
	}
	s.past.walk(in, &w)
	s.present.walk(in, &w)
	trim()
	return revisions, wanted.high
}
