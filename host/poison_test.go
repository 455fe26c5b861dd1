package host

import (
	"testing"

	"veche/raft"
	"veche/wal"
)

// Goal: an entry that crashes the process each time it is applied is found, and no other
// one, however often the process crashes. Method: processes over one directory that apply a
// log of 13 entries in batches of four, and crash at one of them or in between.
func TestAttempts_FindTheEntryThatKills(t *testing.T) {
	const last = 13
	disk := raft.Restored{Entries: make([]raft.Entry, last)}
	for k := range disk.Entries {
		disk.Entries[k].Index = raft.Index(k + 1)
	}
	for _, c := range []struct {
		deaths []raft.Index // of one process after the other; 0: between two batches
		hold   raft.Index   // of the process after them
	}{
		{nil, 0},
		{[]raft.Index{6}, 0},
		{[]raft.Index{6, 6}, 0},
		{[]raft.Index{6, 6, 6}, 6},
		{[]raft.Index{9, 9, 9}, 9}, // the first of its batch
		{[]raft.Index{10, 10, 10}, 10},
		{[]raft.Index{13}, 0},
		{[]raft.Index{13, 13}, 13}, // a batch of its own
		{[]raft.Index{6, 7}, 0},    // killed while it started, twice
		{[]raft.Index{6, 7, 6}, 0},
		{[]raft.Index{6, 7, 7}, 7},
		{[]raft.Index{6, 0, 6}, 0},
		{[]raft.Index{0, 0, 0, 0}, 0},
		{[]raft.Index{6, 2, 6}, 0},
	} {
		fs := wal.NewMemFS()
		process := func(dies raft.Index) (hold raft.Index) {
			log, err := wal.Open(fs, "data", wal.Identity{Member: 1, Name: "n1"}, wal.Options{SegmentBytes: 64 << 10, Random: func() uint64 { return 7 }})
			if err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			a, hold := newAttempts(log, &disk)
			if hold != 0 {
				return hold
			}
			for from := 0; from < last; from += 4 {
				batch := disk.Entries[from:min(from+4, last)]
				a.begin(batch)
				for _, e := range batch {
					if a.entry(e.Index); e.Index == dies {
						return 0
					}
				}
				if a.end(batch[len(batch)-1].Index); dies == 0 {
					return 0
				}
			}
			return 0
		}
		for _, dies := range c.deaths {
			if hold := process(dies); hold != 0 {
				t.Errorf("%v: it waits before %d already", c.deaths, hold)
			}
		}
		hold := process(last + 1)
		if hold != c.hold {
			t.Errorf("%v: it waits before %d; want %d", c.deaths, hold, c.hold)
		}
		if hold == 0 {
			continue
		}
		if again := process(hold); again != 0 {
			t.Errorf("%v: the start after one that waits does not try again", c.deaths)
		}
		if again := process(hold); again != hold {
			t.Errorf("%v: it tried again and died, and the next waits before %d", c.deaths, again)
		}
	}
}

// Goal: of two entries that kill, the one behind a skipped one is found as well, and one
// that was passed is not taken for it. Method: a process that died in the first batch, and
// then at an entry behind it, in a batch that holds both; the entry before it is skipped.
func TestAttempts_LookBehindTheFirstSuspect(t *testing.T) {
	const poison = 7
	disk := raft.Restored{Entries: make([]raft.Entry, 10)}
	for k := range disk.Entries {
		disk.Entries[k].Index = raft.Index(k + 1)
	}
	fs := wal.NewMemFS()
	note := wal.Attempt{First: poison - 2, Last: poison - 1} // it waited before 6, which the cluster has skipped
	for start := range 5 {
		log, err := wal.Open(fs, "data", wal.Identity{Member: 1, Name: "n1"}, wal.Options{SegmentBytes: 64 << 10, Random: func() uint64 { return 7 }})
		if err != nil {
			t.Fatal(err)
		}
		if start == 0 && log.NoteAttempt(note) != nil {
			t.Fatal("the note was not written")
		}
		a, hold := newAttempts(log, &disk)
		if hold == poison {
			return
		} else if hold != 0 {
			t.Fatalf("start %d waits before %d", start, hold)
		}
		a.begin(disk.Entries)
		for i := raft.Index(1); i <= poison; i++ {
			a.entry(i)
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
	}
	t.Errorf("it dies of entry %d again and again", poison)
}
