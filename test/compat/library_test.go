package compat

import (
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/consensus/format2"
	"veche/raft"
	"veche/test/compat/internal/journal"
	"veche/test/internal/releases"
	"veche/wal"
)

// storedDisk returns a disk with the directories of some members in a release's library.zip.
func storedDisk(t testing.TB, release string, ids ...raft.NodeID) *wal.MemFS {
	files, disk := fixture(t, release+"/library"), wal.NewMemFS()
	for _, id := range ids {
		dir := id.String()
		check(t, disk.MkdirAll(dir))
		names, err := fs.ReadDir(files, dir)
		check(t, err)
		for _, e := range names {
			name := path.Join(dir, e.Name())
			f, err := disk.Create(name)
			check(t, err)
			_, err = f.WriteAt([]byte(text(t, files, name)), 0)
			check(t, err)
			check(t, f.Sync())
		}
		check(t, disk.SyncDir(dir))
	}
	return disk
}

func options() wal.Options {
	return wal.Options{SegmentBytes: 512, Random: func() uint64 { return 1 }, Salvage: true}
}

func open(disk wal.FS, id raft.NodeID) (*wal.Log, error) {
	return wal.Open(disk, id.String(), wal.Identity{Member: id, Name: id.String()}, options())
}

// A program on wal and host has the state that it had under each release. The directories of
// 0ad6395 have torn ends, and commands that were repeated or overtaken; a1b0932 wrote its own
// on 2027-01-09 and 2027-01-11, and refuses them since.
func TestHost_OpensWhole(t *testing.T) {
	for _, r := range releases.All {
		t.Run(r.Commit, func(t *testing.T) { runJournal(t, r.Commit, storedDisk(t, r.Commit, journal.Members...)) })
	}
}

// A member whose snapshot of format 2 is damaged gets its state back from the others.
func TestHost_RepairsDamagedFormat2(t *testing.T) {
	disk := storedDisk(t, "0ad6395", journal.Members...)
	for name := range files(t, disk, "2") {
		if path.Ext(name) == ".snap" {
			disk.Rot(name, 500, 1)
		}
	}
	l, err := open(disk.Clone(), 2)
	check(t, err)
	if l.Salvaged() == nil {
		t.Fatal("nothing is damaged")
	}
	runJournal(t, "0ad6395", disk)
}

// runJournal starts the members twice. Each time they must have the expected text, take
// writes, and send equal digests.
func runJournal(t *testing.T, release string, disk *wal.MemFS) {
	want := text(t, fixture(t, release+"/library"), "want.txt")
	synctest.Test(t, func(t *testing.T) {
		for start := range 2 {
			var digests sync.Map
			c := journal.Cluster{Tap: func(m *raft.Message) {
				if d := m.Digest; m.Kind == raft.KindDigest {
					digests.Store(m.From, [3]uint64{uint64(d.Index), d.Log, d.State})
				}
			}}
			for _, id := range journal.Members {
				l, err := open(disk, id)
				check(t, err)
				if r := l.Restored(1); start > 0 && slices.ContainsFunc(r.Entries, func(e raft.Entry) bool {
					return e.Index > r.Snapshot.Index && string(e.Data) == format2.Noop
				}) {
					t.Fatalf("member %d has no snapshot behind its converted entries", id)
				}
				check(t, c.Start(id, l))
			}
			<-time.After(5 * time.Second)
			first, _ := digests.Load(journal.Members[0])
			for _, id := range journal.Members {
				if d, sent := digests.Load(id); !sent || d != first {
					t.Fatalf("member %d has the digests %v, the first one %v", id, d, first)
				}
				got, err := c.Read(deadline(t), id)
				check(t, err)
				equal(t, "member "+id.String(), got, want)
			}
			for _, id := range journal.Members {
				check(t, c.Write(deadline(t), id, 1))
			}
			got, err := c.Read(deadline(t), 1)
			check(t, err)
			if added := strings.TrimPrefix(got, want); strings.Count(added, "\n") != len(journal.Members) {
				t.Fatalf("a write of each member added %q", added)
			}
			want = got
			check(t, c.Stop(journal.Members...))
		}
	})
}
