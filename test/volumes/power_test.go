//go:build faults && linux

package volumes

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testbed"
	"veche/wal"
)

// cutPower makes the first ext4 volume drop what it has not written to its device, and reboots. A file that
// is not synced shows that it has done so.
func (w *world) cutPower() {
	const shutdown, withoutFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	var volume, parent unix.Stat_t
	w.check(errors.Join(unix.Stat(volumeOf(w.n1), &volume), unix.Stat(filepath.Dir(volumeOf(w.n1)), &parent)))
	if volume.Dev == parent.Dev {
		w.Fatal("the volume is not mounted, so the cut would hit the machine's own disk")
	}
	f, err := os.Create(w.otherFile(w.n1))
	w.check(err)
	_, err = f.WriteString("not synced")
	w.check(errors.Join(err, unix.IoctlSetPointerInt(int(f.Fd()), shutdown, withoutFlush)))
	_ = f.Close() // the file system is dead
	w.reboot("defaults")
	if text, _ := os.ReadFile(w.otherFile(w.n1)); string(text) == "not synced" {
		w.Fatal("the cut has lost nothing")
	}
}

// Goal: Linux keeps the bytes and the size of a file that is synced, and a new name whose directory is synced.
// Method: each is the last sync before a cut, since any later one could save it too.
func TestPowerCut_KeepsWhatIsSynced(t *testing.T) {
	w, fs := newWorld(t, testbed.Options{}, disk{"ext4", 160}), wal.OS()
	first, second, want := volumeOf(w.n1)+"/first", volumeOf(w.n1)+"/second", valueOf(1, 10_000)
	survives := func(name string) {
		w.cutPower()
		if got, err := os.ReadFile(name); !bytes.Equal(got, want) {
			t.Fatalf("%s has %d other bytes: %v", name, len(got), err)
		}
	}
	f, err := fs.Create(first)
	w.check(errors.Join(err, fs.SyncDir(volumeOf(w.n1))))
	_, err = f.WriteAt(want, 0)
	w.check(errors.Join(err, f.Sync(), f.Close()))
	survives(first)
	w.check(errors.Join(fs.Rename(first, second), fs.SyncDir(volumeOf(w.n1))))
	survives(second)
}

// Goal: a server has all acknowledged writes after a cut, in its log and in its snapshots and values.
func TestPowerCut_KeepsAcknowledgedWrites(t *testing.T) {
	const count, size = 15, 100_000
	for name, flags := range map[string]string{"log": "", "values": "--snapshot-bytes=1MiB --values-in-memory=1"} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testbed.Options{Flags: strings.Fields(flags)}, disk{"ext4", 400})
			w.Found(w.n1)
			w.putAll(count, size)
			w.until("the snapshot is saved", func() bool { _, saved := w.files(w.n1, "*.snap"); return (saved > 0) == (flags != "") })
			w.cutPower()
			w.comesBack()
			w.readAll(count, size)
		})
	}
}

// Goal: the lock of a directory keeps other processes out while its holder is stopped, and ends with that holder.
func TestLock_LastsAsLongAsItsProcess(t *testing.T) {
	w := newWorld(t, testbed.Options{}, disk{"ext4", 160})
	w.Found(w.n1)
	w.n1.Pause()
	name := filepath.Join(w.n1.Dir(), "LOCK")
	if _, err := wal.OS().Lock(name); !errors.Is(err, wal.ErrLocked) {
		t.Fatalf("beside a stopped server, Lock returns %v", err)
	}
	w.n1.Kill()
	lock, err := wal.OS().Lock(name)
	w.check(err)
	w.check(lock.Close())
}
