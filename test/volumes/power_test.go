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

	"veche/cluster"
	"veche/wal"
)

// cutPower makes the first ext4 volume drop what it has not written to its device, and reboots. A file that
// is not synced shows that it has done so.
func (w *world) cutPower() {
	const shutdown, withoutFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	var volume, parent unix.Stat_t
	w.check(errors.Join(unix.Stat(w.volumes[0], &volume), unix.Stat(filepath.Dir(w.volumes[0]), &parent)))
	if volume.Dev == parent.Dev {
		w.t.Fatal("the volume is not mounted, so the cut would hit the machine's own disk")
	}
	f, err := os.Create(w.otherFile(0))
	w.check(err)
	_, err = f.WriteString("not synced")
	w.check(errors.Join(err, unix.IoctlSetPointerInt(int(f.Fd()), shutdown, withoutFlush)))
	_ = f.Close() // the file system is dead
	w.reboot("defaults")
	if text, _ := os.ReadFile(w.otherFile(0)); string(text) == "not synced" {
		w.t.Fatal("the cut has lost nothing")
	}
}

// Goal: Linux keeps the bytes and the size of a file that is synced, and a new name whose directory is synced.
// Method: each is the last sync before a cut, since any later one could save it too.
func TestPowerCut_KeepsWhatIsSynced(t *testing.T) {
	w, fs := newWorld(t, cluster.Options{}, disk{"ext4", 160}), wal.OS()
	first, second, want := w.volumes[0]+"/first", w.volumes[0]+"/second", valueOf(1, 10_000)
	survives := func(name string) {
		w.cutPower()
		if got, err := os.ReadFile(name); !bytes.Equal(got, want) {
			t.Fatalf("%s has %d other bytes: %v", name, len(got), err)
		}
	}
	f, err := fs.Create(first)
	w.check(errors.Join(err, fs.SyncDir(w.volumes[0])))
	_, err = f.WriteAt(want, 0)
	w.check(errors.Join(err, f.Sync(), f.Close()))
	survives(first)
	w.check(errors.Join(fs.Rename(first, second), fs.SyncDir(w.volumes[0])))
	survives(second)
}

// Goal: a server has all acknowledged writes after a cut, in its log and in its snapshots and values.
func TestPowerCut_KeepsAcknowledgedWrites(t *testing.T) {
	const count, size = 15, 100_000
	for name, flags := range map[string]string{"log": "", "values": "--snapshot-bytes=1MiB --values-in-memory=1"} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, cluster.Options{Serve: strings.Fields(flags)}, disk{"ext4", 400})
			w.restart()
			w.putAll(count, size)
			w.until("the snapshot is saved", func() bool { _, saved := w.files(0, "*.snap"); return (saved > 0) == (flags != "") })
			w.cutPower()
			w.restart()
			w.readAll(count, size)
		})
	}
}

// Goal: the lock of a directory keeps other processes out while its holder is stopped, and ends with that holder.
func TestLock_LastsAsLongAsItsProcess(t *testing.T) {
	w := newWorld(t, cluster.Options{}, disk{"ext4", 160})
	w.restart()
	w.Signal(0, unix.SIGSTOP)
	name := filepath.Join(w.Nodes[0].Dir, "LOCK")
	if _, err := wal.OS().Lock(name); !errors.Is(err, wal.ErrLocked) {
		t.Fatalf("beside a stopped server, Lock returns %v", err)
	}
	w.Kill(0)
	lock, err := wal.OS().Lock(name)
	w.check(err)
	w.check(lock.Close())
}
