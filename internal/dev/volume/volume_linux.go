package volume

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
)

const ownMounts = "VOLUMES_TEST_HAS_OWN_MOUNTS"

// Isolate runs the tests in a mount namespace of their own, so that no volume outlives them. TestMain calls it, and
// it returns only in the process that has the namespace. Where there can be none, it returns at once, and Mount fails.
func Isolate() {
	if os.Getenv(ownMounts) != "" {
		return
	}
	runtime.LockOSThread() // the child dies with this thread
	defer runtime.UnlockOSThread()
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Args[0] = os.Args[0]
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), ownMounts+"=1"), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: unix.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if cmd.Start() != nil {
		return
	}
	if err := cmd.Wait(); err != nil {
		fmt.Println("the tests in a mount namespace:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Mount mounts a new volume at a directory, until the test ends. Its kind is tmpfs, or ext4 on a loop device.
func Mount(t testing.TB, dir, kind string, mib int64) {
	t.Helper()
	if os.Getenv(ownMounts) == "" {
		t.Fatal("a volume needs a mount namespace, and so root")
	}
	testenv.Check(t, mount(dir, kind, mib))
	t.Cleanup(func() { testenv.Check(t, unix.Unmount(dir, unix.MNT_DETACH)) })
}

func mount(dir, kind string, mib int64) error {
	if kind == "tmpfs" {
		return unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib))
	}
	image := dir + ".image"
	for _, line := range [][]string{ // large blocks leave the least space
		{"mkfs.ext4", "-q", "-F", "-b", "4096", image, fmt.Sprintf("%dm", mib)},
		{"mount", "-o", "loop", image, dir},
	} {
		if said, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", line, err, said)
		}
	}
	return nil
}

// Fill lets a file take all free space of its volume.
func Fill(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	for size, part := info.Size(), int64(16<<20); part >= 4096; {
		if size > 1<<30 {
			return errors.Join(errors.New("the file is not on a small volume"), f.Truncate(0))
		}
		switch err := unix.Fallocate(int(f.Fd()), 0, size, part); {
		case errors.Is(err, unix.ENOSPC):
			part /= 16
		case err == nil:
			size += part
		case !errors.Is(err, unix.EINTR):
			return fmt.Errorf("fill a volume: %w", err)
		}
	}
	return nil
}
