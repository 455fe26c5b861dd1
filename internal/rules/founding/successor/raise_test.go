package successor

import (
	"math"
	"testing"

	"veche/internal/state/store"
	"veche/raft"
)

const (
	today Date = 1_798_000_000 * second
	hour       = 3600 * second
)

func TestAhead(t *testing.T) {
	for _, c := range []struct {
		name       string
		revision   store.Revision
		saved, now Date
		want       int64 // the revision afterwards
	}{
		{"a server's data jump to the date", 22, today - hour, today, int64(today)},
		{"so do data that have jumped before", store.Revision(today - hour), today - second, today, int64(today)},
		{"a clock that is behind a little still passes small revisions", 22, today, today - hour, int64(today - hour)},
		{"a clock that is behind the data adds the estimate", store.Revision(today - second), today, today - second/2, int64(today-second) + LeastRevisions},
		{"a clock at 1970", 22, today, 5 * second, 22 + LeastRevisions},
		{"data that are ahead of the date rise with their age", store.Revision(today + hour), today - 10*second, today, int64(today+hour) + LeastRevisions + 1_000_000},
	} {
		if _, by := Ahead(c.revision, c.saved, c.now); int64(c.revision)+by != c.want {
			t.Errorf("%s: got %d, want %d", c.name, int64(c.revision)+by, c.want)
		}
	}
}

// Goal: a thousand recoveries, each of data that are a century old, overflow nothing.
func TestAhead_LeavesRoom(t *testing.T) {
	terms, revision := raft.Term(0), store.Revision(0)
	for range 1000 {
		more, further := Ahead(revision, 0, 100*365*24*hour)
		terms, revision = terms+more, revision+store.Revision(further)
	}
	if terms > 1<<61/1000 || revision > math.MaxInt64/2 {
		t.Errorf("after 1,000 recoveries: term %d, revision %d", terms, revision)
	}
}

func TestRaised_CountsEachCommandOnce(t *testing.T) {
	entries := Raising(int64(today), 4, 1, 7, 9)
	if len(entries) != 2 || entries[1].Index != 6 {
		t.Fatalf("got the entries %+v", entries)
	}
	again := entries[0]
	again.Index = 7
	entries = append(entries, again)
	if got := Raised(entries, 4); got != store.Revision(today) {
		t.Errorf("got %d, want %d", got, today)
	}
	if got := Raised(entries, 5); got != store.Revision(today)-store.RaiseMax {
		t.Errorf("after a snapshot with the first entry: got %d", got)
	}
}
