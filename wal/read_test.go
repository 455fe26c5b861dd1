package wal

import (
	"errors"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// chronicle is every log that a group ever had, including the entries that were cut.
func (h *history) chronicle(id raft.GroupID) []map[raft.Index]raft.Entry {
	all := []map[raft.Index]raft.Entry{{}}
	for _, s := range h.states {
		now := map[raft.Index]raft.Entry{}
		for i, e := range all[len(all)-1] {
			if i <= s[id].Cut.Index {
				now[i] = e
			}
		}
		for _, e := range s[id].Entries {
			now[e.Index] = e
		}
		all = append(all, now)
	}
	return all
}

// judge returns what is wrong with what was read of a directory, or "". Entries are
// identified by index and term, as in Raft, whose rules random histories do not keep.
func (h *history) judge(l *Log, id raft.GroupID) string {
	got := l.Restored(id)
	last, term := lastOf(got)
	held := false
	for _, log := range h.chronicle(id) {
		all := true
		for _, e := range got.Entries {
			all = all && log[e.Index].Term == e.Term
		}
		held = held || all
	}
	want, _ := lastOf(h.states[h.confirmed][id])
	switch {
	case !held:
		return "the entries were never together in the log"
	case got.Snapshot.Index != got.Cut.Index || len(got.Entries) > 0 && got.Entries[0].Index != got.Cut.Index+1:
		return "the entries do not follow the snapshot"
	case got.Hard.Term < term:
		return "the term is below that of an entry"
	case last < want && (!got.Damaged || l.Salvaged() == nil):
		return "something is lost, and it does not say so"
	}
	return ""
}

// Goal: a whole directory is read as Open finds it, and nothing in it changes.
// Method: random histories, closed or after a power cut, read and then opened.
func TestRead_WholeDirectoryIsReadAndLeftAlone(t *testing.T) {
	for seed := range uint64(30) {
		h := makeHistory(t, seed, 2, 24, int(seed%3))
		before := map[string]string{}
		for _, name := range files(t, h.fs) {
			before[name] = string(content(t, h.fs, name))
		}
		r, err := Read(h.fs, "data")
		ok(t, err)
		if err := r.Salvaged(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if err := r.Append(nil); err != errReading {
			t.Fatalf("a log that was opened to be read takes writes: %v", err)
		}
		if _, err := Read(h.fs, "data"); !errors.Is(err, ErrLocked) {
			t.Fatalf("two read at once: %v", err)
		}
		ok(t, r.Close())
		for _, name := range files(t, h.fs) {
			if before[name] != string(content(t, h.fs, name)) {
				t.Fatalf("seed %d: %s has changed", seed, name)
			}
		}
		l := mustOpen(t, h.fs, 2048)
		for _, id := range l.Groups() {
			got, want := r.Restored(id), l.Restored(id)
			i, term := lastOf(got)
			j, other := lastOf(want)
			if got.Snapshot.Index > want.Snapshot.Index && seed%3 != 0 {
				continue // the power was cut before the log recorded a snapshot that was installed
			}
			if got.Hard != want.Hard || i != j || term != other || got.Damaged || !within(got.Entries, want) {
				t.Fatalf("seed %d, group %d: read %+v\nopened %+v", seed, id, got, want)
			}
		}
		if r.Boot() != l.Boot() || r.Incarnation() != l.Incarnation() {
			t.Fatalf("boot %d and disk %x; opened %d and %x", r.Boot(), r.Incarnation(), l.Boot(), l.Incarnation())
		}
	}
}

// Goal: what is left of a damaged directory is found, even if Open refuses it, and what is
// lost is reported. Method: rot bytes of every file of random histories; compare with
// everything that the log ever held, and with what Open salvages.
func TestRead_DamagedDirectoryGivesWhatIsLeft(t *testing.T) {
	testenv.Long(t)
	refused, better, unhurt, lossy := 0, 0, 0, 0
	for seed := uint64(60); seed < 66; seed++ {
		h := makeHistory(t, seed, 1, 24, int(seed%2))
		for _, name := range files(t, h.fs) {
			n, _ := h.fs.Length("data/" + name)
			for i := int64(seed % 31); i < n && name != identityName; i += 31 {
				m := h.fs.Clone()
				m.Rot("data/"+name, i, 1<<(i%8))
				r, err := Read(m, "data")
				ok(t, err)
				torn := "data/"+name == h.current && i >= h.proven // it looks like the end of the log; see Proven
				if what := h.judge(r, 1); what != "" && !torn {
					t.Fatalf("seed %d, %s at %d (%v): %s", seed, name, i, r.Salvaged(), what)
				}
				last, _ := lastOf(r.Restored(1))
				switch {
				case r.Restored(1).Damaged:
					lossy++
				case r.Salvaged() != nil:
					unhurt++
				}
				ok(t, r.Close())
				l, err := Open(m, "data", me, salvaging(2048))
				if err != nil {
					refused++
					continue
				}
				switch salvaged, _ := lastOf(l.Restored(1)); {
				case salvaged > last && within(r.Restored(1).Entries, l.Restored(1)): // and not a later log, which was shorter
					t.Fatalf("seed %d, %s at %d: Open has entries up to %d, and Read only to %d (%v)", seed, name, i, salvaged, last, r.Salvaged())
				case salvaged < last:
					better++
				}
			}
		}
	}
	t.Logf("%d lost entries, %d lost none; Open refused %d, and had less of %d", lossy, unhurt, refused, better)
	if refused < 5 || better < 5 || unhurt < 50 || lossy < 50 {
		t.Fatal("the test is void")
	}
}

// Goal: a directory with a sector that the disk can no longer read becomes a new one with
// what stands around the sector. Method: one sector after the other of a log cannot be
// read; the new directory must open with the entries before it.
func TestRead_UnreadableSector(t *testing.T) {
	m := NewMemFS()
	l := mustOpen(t, m, 64<<10)
	hard := raft.HardState{Term: 1, Vote: 1, Standing: raft.Admitted}
	ok(t, l.Append([]Record{{1, raft.Write{HardChanged: true, Hard: hard}}}))
	for i := raft.Index(1); i <= 30; i++ {
		ok(t, l.Append([]Record{{1, raft.Write{Entries: entries(i, i, 1000)}}}))
		ok(t, l.Sync())
	}
	ok(t, l.Close())
	for at := int64(4096); at < 28<<10; at += 4096 {
		disk := badDisk{m.Clone(), at}
		if _, err := Open(disk, "data", me, salvaging(64<<10)); !errors.Is(err, ErrIO) {
			t.Fatalf("the disk reads everything: the test is void (%v)", err)
		}
		r, err := Read(disk, "data")
		ok(t, err)
		last, _ := lastOf(r.Restored(1))
		if !r.Restored(1).Damaged || last < raft.Index(at/1100)-1 || last > raft.Index(at/1000) {
			t.Errorf("sector at %d: read up to entry %d (%v)", at, last, r.Salvaged())
		}
		ok(t, r.Rewrite("new", me, options(64<<10), lastWords))
		n, err := Open(disk.FS, "new", me, options(64<<10))
		ok(t, err)
		if now, _ := lastOf(n.Restored(1)); now != last+1 || n.Boot() != r.Boot()+1 {
			t.Errorf("sector at %d: read up to %d, and the new log ends with %d", at, last, now)
		}
	}
}

// badDisk cannot read one sector of each segment of the directory data.
type badDisk struct {
	FS
	at int64
}

func (d badDisk) Open(name string) (File, error) {
	f, err := d.FS.Open(name)
	if err != nil || !strings.HasPrefix(name, "data/") || !strings.HasSuffix(name, segmentSuffix) {
		return f, err
	}
	return badFile{f, d.at}, nil
}

type badFile struct {
	File
	at int64
}

func (f badFile) ReadAt(p []byte, off int64) (int, error) {
	if off < f.at+sectorBytesMax && off+int64(len(p)) > f.at {
		return 0, ErrIO
	}
	return f.File.ReadAt(p, off)
}
