//go:build faults && linux

package volumes

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testbed"
	"veche/internal/sys/uncached"
)

// rot flips a bit of a file on the first ext4 volume's device, below the kernel's cache, which keeps the intact file.
func (w *world) rot(name string, off int64) {
	const blockBytes, fibmap = 4096, 1
	intact, err := os.ReadFile(name)
	w.check(err)
	f, err := os.Open(name)
	w.check(err)
	defer f.Close()
	w.check(f.Sync())
	block := int32(off / blockBytes)
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), fibmap, uintptr(unsafe.Pointer(&block))); errno != 0 || block == 0 {
		w.Fatalf("%s has no block at %d: %v", name, off, errno)
	}
	device, err := os.OpenFile(volumeOf(w.n1)+".image", os.O_WRONLY, 0)
	w.check(err)
	_, err = device.WriteAt([]byte{intact[off] ^ 1}, int64(block)*blockBytes+off%blockBytes)
	w.check(errors.Join(err, device.Close()))
}

// pin keeps a file in the cache, whatever asks the kernel to drop it.
func (w *world) pin(name string) (unpin func()) {
	f, err := os.Open(name)
	w.check(err)
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	w.check(err)
	pages, err := unix.Mmap(int(f.Fd()), 0, int(size), unix.PROT_READ, unix.MAP_SHARED|unix.MAP_POPULATE)
	w.check(err)
	return func() { w.check(unix.Munmap(pages)) }
}

// reboot kills the first server, and mounts its volume again, which empties the cache.
func (w *world) reboot(options string) {
	if w.n1.Runs() {
		w.n1.Process().Kill() // after a cut it may end by itself at any time
	}
	w.check(insist(w.Context(), "unmount", func(context.Context) error { return unix.Unmount(volumeOf(w.n1), 0) }))
	if said, err := exec.Command("mount", "-o", "loop,"+options, volumeOf(w.n1)+".image", volumeOf(w.n1)).CombinedOutput(); err != nil {
		w.Fatalf("%v: %s", err, said)
	}
}

func (w *world) until(what string, holds func() bool) {
	w.Helper()
	w.must(what, func(context.Context) error {
		if !holds() {
			return errors.New("it does not happen")
		}
		return nil
	})
}

// Goal: a lone server finds damage that only its device has, and has all keys after a reboot.
func TestScrub_RepairsWhatTheCacheHides(t *testing.T) {
	const count, size = 15, 100_000
	for name, tc := range map[string]struct {
		flags, files string
		off          int64
	}{
		"identity": {"", "identity", 20},
		"log":      {"", "*1.wal", 5000},
		"snapshot": {"--snapshot-bytes=1MiB", "*.snap", 500_000},
		"values":   {"--snapshot-bytes=1MiB --values-in-memory=1", "values/*.blob", 50_000},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testbed.Options{Flags: strings.Fields(tc.flags + " --scrub-every=1s")}, disk{"ext4", 400})
			w.Found(w.n1)
			w.putAll(count, size)
			var files []string
			w.until("the files are written", func() bool {
				_, saved := w.files(w.n1, "*.snap")
				files, _ = w.files(w.n1, tc.files)
				return len(files) > 0 && (saved > 0) == (tc.flags != "")
			})
			before, err := os.Stat(files[0])
			w.check(err)
			unpin := w.pin(files[0])
			w.rot(files[0], tc.off)
			w.until("the file is replaced", func() bool {
				now, _ := os.Stat(files[0])
				aside, _ := w.files(w.n1, "values/*.aside")
				return !os.SameFile(before, now) && len(aside) == 0 && strings.Contains(w.n1.Logs(), "damaged")
			})
			unpin()
			w.reboot("defaults")
			w.comesBack()
			w.readAll(count, size)
		})
	}
}

// Goal: what package uncached expects of Linux holds. It reads the device, up to a file's last partial page, and
// changes no access time. With O_DIRECT the cache keeps its intact copy. Method: ext4 has no O_DIRECT with data=journal.
func TestUncached_ReadsTheDevice(t *testing.T) {
	w, intact := newWorld(t, testbed.Options{}, disk{"ext4", 160}), valueOf(1, 300_010)
	for mode, direct := range map[string]bool{"ordered": true, "journal": false} {
		name := filepath.Join(volumeOf(w.n1), mode)
		w.check(os.WriteFile(name, intact, 0o600))
		if _, differs := uncached.Drop(name); differs {
			t.Errorf("%s: a file that is not synced differs", mode)
		}
		w.reboot("strictatime,data=" + mode)
		w.rot(name, int64(len(intact)-1))
		w.check(os.Chtimes(name, time.Unix(1, 0), time.Time{}))
		f, err := uncached.Open(name)
		w.check(err)
		got, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
		_, differs := uncached.Drop(name)
		var stat unix.Stat_t
		w.check(errors.Join(err, f.Close(), unix.Stat(name, &stat)))
		if got[len(got)-1] ^= 1; !bytes.Equal(got, intact) || stat.Atim.Sec != 1 {
			t.Errorf("%s: it has not read the device, or has changed the access time, which is %d", mode, stat.Atim.Sec)
		}
		if cached, _ := os.ReadFile(name); direct && (!differs || !bytes.Equal(cached, intact)) {
			t.Errorf("%s: the intact copy has left the cache", mode)
		}
	}
}
