package compat

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
	"veche/wal"
)

func files(t *testing.T, disk wal.FS, dir string) map[string]string {
	names, err := disk.List(dir)
	check(t, err)
	all := map[string]string{}
	for _, name := range names {
		f, err := disk.Open(dir + "/" + name)
		check(t, err)
		b, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
		check(t, errors.Join(err, f.Close()))
		all[dir+"/"+name] = string(b)
	}
	return all
}

// format returns the format in the identity of a member's directory.
func format(t *testing.T, disk wal.FS, id raft.NodeID) byte {
	f, err := disk.Open(id.String() + "/identity")
	check(t, err)
	var b [1]byte
	_, err = f.ReadAt(b[:], 8)
	check(t, errors.Join(err, f.Close()))
	return b[0]
}

// group is all that a log has of a group.
type group struct {
	raft.Restored
	snapshot    string
	incarnation raft.Incarnation
}

// contents closes a log, and returns what it had.
func contents(t *testing.T, l *wal.Log) map[raft.GroupID]group {
	all := map[raft.GroupID]group{}
	for _, id := range l.Groups() {
		g := group{Restored: l.Restored(id), incarnation: l.Incarnation()}
		if g.Snapshot.Index != 0 {
			r, err := l.OpenSnapshot(id, g.Snapshot.Index)
			check(t, err)
			b, err := io.ReadAll(r)
			check(t, errors.Join(err, r.Close()))
			g.snapshot = string(b)
		}
		all[id] = g
	}
	check(t, l.Close())
	return all
}

// converted opens a directory, which must then be of format 3, whole, and without leftovers.
func converted(t *testing.T, disk wal.FS, id raft.NodeID) map[raft.GroupID]group {
	t.Helper()
	l, err := open(disk, id)
	check(t, err)
	check(t, l.Salvaged())
	names, err := disk.List(id.String())
	check(t, err)
	if n := format(t, disk, id); n != 3 || strings.Contains(fmt.Sprint(names), "converted") {
		t.Fatalf("format %d, with the files %q", n, names)
	}
	return contents(t, l)
}

// interrupt opens a directory on a disk that fails at its step'th change, and at all later
// ones unless once is set. It reports whether that step was reached.
func interrupt(disk *wal.MemFS, id raft.NodeID, step int, once bool) bool {
	disk.Fail = func(op wal.Op, _ string, _ int64) error {
		if op == wal.OpRead || op == wal.OpOpen {
			return nil
		}
		if step--; step == -1 || step < 0 && !once {
			return errors.New("interrupted")
		}
		return nil
	}
	_, _ = open(disk, id)
	disk.Fail = nil
	return step < 0
}

// A conversion that ends at any step loses nothing, nor does a power cut in the next attempt:
// the result is that of an undisturbed one.
func TestConversion_InterruptedAtEveryStep(t *testing.T) {
	testenv.Long(t)
	rng := rand.New(rand.NewPCG(1, 2))
	some := func(d *wal.MemFS) { d.Crash(func(int) bool { return rng.IntN(3) > 0 }) }
	ends := []struct {
		name string
		once bool
		end  func(*wal.MemFS)
	}{
		{"power cut that keeps nothing", false, func(d *wal.MemFS) { d.Crash(nil) }},
		{"power cut that keeps some", false, some},
		{"power cut within a write", false, func(d *wal.MemFS) { d.CrashMid() }},
		{"kill", false, (*wal.MemFS).Kill},
		{"one failed call", true, (*wal.MemFS).Kill},
	}
	for id := raft.NodeID(1); id <= 4; id++ {
		stored := storedDisk(t, "0ad6395", id)
		want := converted(t, stored.Clone(), id)
		for _, e := range ends {
			t.Run(fmt.Sprint(id, " ", e.name), func(t *testing.T) {
				formats := map[byte]int{}
				for step, disk := 0, stored.Clone(); interrupt(disk, id, step, e.once); step, disk = step+1, stored.Clone() {
					e.end(disk)
					formats[format(t, disk, id)]++
					twice := disk.Clone()
					interrupt(twice, id, rng.IntN(30), false)
					some(twice)
					if !reflect.DeepEqual(converted(t, disk, id), want) || !reflect.DeepEqual(converted(t, twice, id), want) {
						t.Fatalf("after step %d the contents differ", step)
					}
				}
				if t.Log("steps by the format that they left:", formats); formats[2] < 10 || formats[3] < 10 {
					t.Fatal("too few")
				}
			})
		}
	}
}

// On a disk that fills up, a conversion fails with ErrNoSpace, gives its space back, and works
// once there is room.
func TestConversion_FullDisk(t *testing.T) {
	stored := storedDisk(t, "0ad6395", 2)
	want := converted(t, stored.Clone(), 2)
	for room := int64(0); ; room += 50 {
		disk := stored.Clone()
		disk.SetSpace(stored.Used() + room)
		_, err := open(disk, 2)
		if err == nil && room > 0 {
			return
		}
		if !errors.Is(err, wal.ErrNoSpace) || format(t, disk, 2) != 2 || disk.Used() > stored.Used() {
			t.Fatalf("with room for %d bytes: %v; %d more are in use", room, err, disk.Used()-stored.Used())
		}
		disk.SetSpace(0)
		if !reflect.DeepEqual(converted(t, disk, 2), want) {
			t.Fatalf("with room for %d bytes the contents differ", room)
		}
	}
}

// A flipped bit anywhere is harmless, or refused without a conversion, or leaves a member that
// has its vote and knows that it is damaged.
func TestConversion_Damage(t *testing.T) {
	stored := storedDisk(t, "0ad6395", 2)
	want, before := converted(t, stored.Clone(), 2), files(t, stored, "2")
	damaged := want[1].Hard
	damaged.Standing = raft.Damaged
	outcomes := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		for off := 0; off < len(before[name]); off += 13 {
			disk := stored.Clone()
			disk.Rot(name, int64(off), 4)
			switch l, err := open(disk, 2); {
			case errors.Is(err, wal.ErrDamaged) && format(t, disk, 2) == 2 && !strings.Contains(err.Error(), "empty directory"):
				outcomes["refused"]++
			case err == nil && l.Salvaged() != nil && l.Restored(1).Hard == damaged:
				outcomes["salvaged"]++
			case err == nil && reflect.DeepEqual(contents(t, l), want):
				outcomes["harmless"]++
			default:
				t.Fatalf("%s at %d: unnoticed, or %v", name, off, err)
			}
		}
	}
	if t.Log(outcomes); len(outcomes) != 3 {
		t.Fatal("an outcome did not occur")
	}
}

// The data of a program without package host stay as they are.
func TestConversion_WithoutHost(t *testing.T) {
	got := converted(t, storedDisk(t, "0ad6395", 4), 4)
	hard := raft.HardState{Term: 5, Vote: 4, Standing: raft.Admitted, Cluster: raft.ClusterID{42}}
	entries := []raft.Entry{{Index: 1, Term: 1, Kind: raft.EntryNoop}, {Index: 2, Term: 1, Kind: raft.EntryCommand, Data: []byte("raw")}}
	for id, snapshot := range map[raft.GroupID]string{7: "", 8: strings.Repeat("raw", 50_000)} {
		if g := got[id]; g.Hard != hard || !reflect.DeepEqual(g.Entries, entries) || g.snapshot != snapshot {
			t.Errorf("group %d: %+v, and a snapshot of %d bytes", id, g.Restored, len(g.snapshot))
		}
	}
}

// With Conversion.Raw, commands stay as they are even if they look like those of package host.
func TestConversion_Raw(t *testing.T) {
	disk, opt := storedDisk(t, "0ad6395", 1), options()
	old, err := wal.Read(disk.Clone(), "1")
	check(t, err)
	opt.Conversion.Raw = true
	l, err := wal.Open(disk, "1", old.Identity(), opt)
	check(t, err)
	if got := l.Restored(1).Entries; len(got) == 0 || !reflect.DeepEqual(got, old.Restored(1).Entries) {
		t.Fatalf("the entries have changed: %v", got)
	}
}

// The directory of another member or cluster is not touched.
func TestConversion_Foreign(t *testing.T) {
	disk := storedDisk(t, "0ad6395", 1)
	before := files(t, disk, "1")
	for _, id := range []wal.Identity{{Member: 2, Name: "1"}, {Member: 1, Name: "2"}, {Member: 1, Name: "1", Cluster: raft.ClusterID{43}}} {
		if _, err := wal.Open(disk, "1", id, options()); !errors.Is(err, wal.ErrForeign) || !maps.Equal(files(t, disk, "1"), before) {
			t.Errorf("%v: %v, or the files have changed", id, err)
		}
	}
}
