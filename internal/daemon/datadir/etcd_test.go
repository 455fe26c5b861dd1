package datadir

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/protocols/etcdfile"
)

var check = testenv.Check

// touch makes files in dir.
func touch(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		check(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		check(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
}

// Goal: the removal of member is told from a directory that never had it, and is remembered until a new log
// begins. Method: guard a directory of an earlier release, and remove the folder in each way.
func TestGuard_RemembersItsRemoval(t *testing.T) {
	for _, removed := range []string{"member", "member/snap"} {
		dir := t.TempDir()
		touch(t, dir, "identity")
		for _, step := range []struct {
			what string
			do   func() error
			want bool
		}{
			{"an earlier release", func() error { return nil }, false},
			{"the first start", func() error { return Guard(dir) }, false},
			{"the removal", func() error { return os.RemoveAll(filepath.Join(dir, removed)) }, true},
			{"a start with the old data", func() error { return Guard(dir) }, true},
			{"a new log", func() error { return Begin(dir, true) }, false},
		} {
			if check(t, step.do()); Released(dir) != step.want {
				t.Errorf("%s: released after %s: %v", removed, step.what, !step.want)
			}
		}
		if check(t, Empty(dir)); Exists(dir) {
			t.Error("the files of the guard outlast the directory's log")
		}
	}
}

// Goal: files that are set aside end up together wherever the process dies, and no others move. Method: fail
// each rename in turn, and go on as a start does.
func TestSetAside_OutlastsCrashes(t *testing.T) {
	own := []string{"0000000000000001.wal", "applying", "identity", "keep-history", "values/1.sst"}
	for fails := 0; ; fails++ {
		dir, renames := t.TempDir(), 0
		touch(t, dir, append(own, "config", "set-aside/identity")...)
		kept, err := SetAside(dir, func(from, to string) error {
			if renames++; renames > fails {
				return errors.New("cut off")
			}
			return os.Rename(from, to)
		})
		whole := err == nil
		if !whole {
			if untouched := Exists(dir, "identity"); untouched == HalfAside(dir) || untouched != (Check(dir) == nil) {
				t.Errorf("after %d renames the directory is neither whole nor refused", fails)
			}
			kept, err = SetAside(dir, os.Rename)
			check(t, err)
		}
		if slices.ContainsFunc(own, func(name string) bool { return Exists(dir, name) || !Exists(kept, name) }) ||
			filepath.Base(kept) != "set-aside-2" || !Exists(dir, "config") || HalfAside(dir) {
			t.Errorf("after %d renames the files are not in %s", fails, kept)
		}
		if whole {
			return
		}
	}
}

// restoredByEtcdutl returns a directory as etcdutl leaves it for n2 of three, and the content of its log.
func restoredByEtcdutl(t *testing.T) (dir, path string, log []byte) {
	dir = t.TempDir()
	log, err := os.ReadFile("testdata/restored.wal")
	check(t, err)
	name := "member/wal/" + etcdfile.FirstLogName
	touch(t, dir, "member/snap/db", name)
	path = filepath.Join(dir, name)
	check(t, os.WriteFile(path, append(slices.Clone(log), make([]byte, 100)...), 0o600))
	return dir, path, log
}

// withState returns a log with one more record: an empty state, which has the checksum of the last one.
func withState(log []byte) []byte {
	var sum uint64
	for rest := log; len(rest) > 0; {
		frame := binary.LittleEndian.Uint64(rest)
		sum, _ = binary.Uvarint(rest[8+3:]) // behind the type and a tag
		rest = rest[8+uint64(uint32(frame))+frame>>56&7:]
	}
	record := binary.AppendUvarint([]byte{0x08, 3, 0x10}, sum)
	return append(binary.LittleEndian.AppendUint64(slices.Clone(log), uint64(len(record))), record...)
}

// Goal: only a whole log of etcdutl that no server has written to counts as a restore. Method: cut the log of
// a real one, change its records, and append to it.
func TestEtcdRestored_OnlyIfUnused(t *testing.T) {
	dir, path, log := restoredByEtcdutl(t)
	if r := FindEtcdRestored(dir, ""); r == nil || r.Self.Name != "n2" || len(r.Members) != 3 || r.Self.PeerURLs[0] != "http://127.0.0.1:2" {
		t.Fatalf("found %+v", r)
	}
	for at := range log {
		changed := slices.Clone(log)
		changed[at] ^= 0x41
		if r := etcdfile.ReadRestored(changed); r != nil && (r.Self.Name != "n2" || len(r.Members) != 3) || etcdfile.ReadRestored(log[:at]) != nil {
			t.Fatalf("a log that is cut or changed at %d counts", at)
		}
	}
	if etcdfile.ReadRestored(withState(log)) != nil || etcdfile.ReadRestored(append(slices.Clone(log), append(make([]byte, 99), 1)...)) != nil {
		t.Error("a log that was written to counts")
	}
	if touch(t, filepath.Dir(path), "0000000000000001-00000000000000ff.wal"); FindEtcdRestored(dir, "") != nil {
		t.Error("a log with a second file counts")
	}
}

// Goal: a start that dies while it restores etcdutl's files goes on with them, one that fails puts them back,
// and they are never restored a second time.
func TestEtcdRestored_IsTakenOnce(t *testing.T) {
	dir, _, _ := restoredByEtcdutl(t)
	take := func() *EtcdRestored {
		t.Helper()
		r := FindEtcdRestored(dir, "")
		if r == nil {
			t.Fatal("the files are not found")
		}
		db, err := r.Take()
		if err != nil || db != filepath.Join(dir, EtcdKeptName, "snap", "db") || !Exists(db) || !hasGuard(dir) {
			t.Fatalf("the database is %s: %v", db, err)
		}
		return r
	}
	take()
	check(t, take().PutBack())
	if files, _ := os.ReadDir(dir); len(files) != 1 || !Exists(dir, "member", "snap", "db") {
		t.Errorf("after a failure the directory has %v", files)
	}
	take()
	if touch(t, dir, "identity"); FindEtcdRestored(dir, "") != nil {
		t.Error("they are restored over the result")
	}
	check(t, errors.Join(EndTaking(dir), os.Remove(filepath.Join(dir, "identity"))))
	if FindEtcdRestored(dir, "") != nil {
		t.Error("they are restored after the server was wiped")
	}
}

// Goal: a member that has lost its data is not told to restore what etcd had before the move. Method: only
// before-veche is left, before and after Veche has served, and after etcd has used it again.
func TestRefusal_AdvisesNoOutdatedFiles(t *testing.T) {
	dir := t.TempDir()
	touch(t, dir, "before-veche/snap/db")
	advises := func() bool {
		t.Helper()
		err := RefuseEtcdData(dir, "n1", "", false)
		if err == nil || !strings.Contains(err.Error(), "etcdctl member add") || RefuseEtcdData(dir, "n1", "", true) != nil {
			t.Fatalf("the server must join, and found nothing: %v", err)
		}
		return strings.Contains(err.Error(), " restore ")
	}
	if !advises() {
		t.Error("the move is not explained")
	}
	if check(t, MarkOutdated(dir)); advises() {
		t.Error("outdated files are to be restored")
	}
	later := time.Now().Add(time.Hour)
	if check(t, os.Chtimes(filepath.Join(dir, "before-veche/snap/db"), later, later)); !advises() {
		t.Error("files that etcd has used again count as outdated")
	}
}

// Goal: a server whose files were set aside starts empty only to join, and is not sent back to them once it
// has served without them. Method: ask before and after the mark.
func TestRefusal_FilesThatWereSetAside(t *testing.T) {
	dir := t.TempDir()
	touch(t, dir, "identity", "before-veche/snap/db")
	check(t, MarkOutdated(dir))
	_, err := SetAside(dir, os.Rename)
	check(t, err)
	advises := func() bool {
		err := RefuseEtcdData(dir, "n1", "", false)
		return err != nil && strings.Contains(err.Error(), "set-aside")
	}
	if !advises() || RefuseEtcdData(dir, "n1", "", true) != nil {
		t.Error("the files are not named, or keep the server from joining")
	}
	if check(t, MarkOutdated(dir)); advises() {
		t.Error("outdated files are to be used")
	}
}
