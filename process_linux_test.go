//go:build system

package veche

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// A member and the rest of its process do not disturb each other.

// openSole opens the only member of a cluster.
func openSole(w *cluster, cfg Config) *Node {
	w.T.Helper()
	cfg.Found = true
	n := w.Open("a", &list{}, cfg)
	_, err := n.Propose(w.T.Context(), []byte("x"))
	succeed(w.T, err)
	return n
}

// openFiles returns what the descriptors in a directory of /proc lead to, by their paths.
func openFiles(t *testing.T, pattern string) map[string]string {
	t.Helper()
	links, err := filepath.Glob(pattern)
	if err != nil || len(links) == 0 {
		t.Fatalf("%s: %d files, %v", pattern, len(links), err)
	}
	files := map[string]string{}
	for _, l := range links {
		if target, err := os.Readlink(l); err == nil {
			files[l] = target
		}
	}
	return files
}

// Goal: relative directories stay where they were during Open. Method: the working directory is
// reached by a symbolic link, and then changes to one beside directories of the same names; a
// snapshot is saved, and the keys are read again.
func TestOpen_RelativePathsSurviveChdir(t *testing.T) {
	home, elsewhere, keys := t.TempDir(), t.TempDir(), securetest.New(t)
	if err := errors.Join(os.Mkdir(home+"/work", 0o700), os.Symlink(home+"/work", elsewhere+"/link"), os.Mkdir(elsewhere+"/work", 0o700),
		os.Mkdir(elsewhere+"/data", 0o700), os.Rename(keys.Dir(secure.Member, "a"), home+"/keys")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(elsewhere + "/link")
	var log securetest.Log
	n, err := Open("../data", "a", map[string]string{"a": testenv.FreeAddr(t)}, &list{}, Config{Found: true, TLS: "../keys", Logger: log.Logger()})
	succeed(t, err)
	defer n.Close(t.Context())
	_, err = n.Propose(t.Context(), []byte("x"))
	succeed(t, err)
	t.Chdir(elsewhere + "/work")
	if _, err := secure.Open(n.cfg.TLS, nil); err != nil {
		t.Error(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := n.Propose(ctx, []byte(strings.Repeat("x", 2*snapshotBytesMin))); err != nil {
		t.Fatal(err)
	}
	for n.host.Status().Snapshot == 0 {
		if err := n.pause(ctx, 10*time.Millisecond, nil); err != nil {
			t.Fatalf("no snapshot: %v\n%s", err, log.String())
		}
	}
	if files, err := os.ReadDir(elsewhere + "/data"); err != nil || len(files) > 0 {
		t.Errorf("the other directory holds %v, %v", files, err)
	}
}

// Goal: Close frees the directory and the port, although a child process has copies of all files
// until its exec. Method: the test makes such copies.
func TestOpen_AgainWhileFilesAreCopied(t *testing.T) {
	w := bed.Real(t, "a")
	n := openSole(w, Config{})
	lock, listener := false, false
	for link, target := range openFiles(t, "/proc/self/fd/*") {
		var fd int
		if _, err := fmt.Sscan(filepath.Base(link), &fd); err != nil {
			t.Fatal(err)
		}
		copied, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		if err != nil {
			continue // it is closed by now
		}
		defer unix.Close(copied)
		listens, _ := unix.GetsockoptInt(copied, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
		lock, listener = lock || strings.EqualFold(filepath.Base(target), "lock"), listener || listens == 1
	}
	if !lock || !listener {
		t.Fatalf("copied the lock: %v, the listener: %v", lock, listener)
	}
	if err := n.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	openSole(w, Config{})
}

// Goal: Close ends no thread that has started a child, which would get its Pdeathsig. Method: as
// many threads as there are start a child each, and become idle.
func TestClose_SparesThreadsWithChildren(t *testing.T) {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	children := make([]*exec.Cmd, len(threads)+4)
	var started, idle sync.WaitGroup
	started.Add(len(children))
	for k := range children {
		child := exec.Command("sleep", "600")
		child.SysProcAttr, children[k] = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}, child
		idle.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			if err := child.Start(); err != nil {
				t.Error(err)
			}
			started.Done()
			started.Wait()
		})
	}
	if idle.Wait(); t.Failed() {
		return
	}
	for range 5 { // on a busy machine Go has started further threads, of which each round uses up two
		awaitNoLifeThreads(t)
		n := openSole(bed.Real(t, "a"), Config{})
		life := lifeThreads(t)
		if err := n.Close(t.Context()); err != nil || len(life) != 2 {
			t.Errorf("Close: %v, after life lanes on the threads %v", err, life)
		}
		for _, thread := range life {
			for _, err := os.Stat(thread); err == nil; _, err = os.Stat(thread) {
				runtime.Gosched() // it ends a moment after its goroutine
			}
		}
	}
	for _, child := range children {
		_ = child.Process.Signal(syscall.SIGTERM)
		if err := child.Wait(); child.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
			t.Errorf("a child has ended with %v", err)
		}
	}
}

// awaitNoLifeThreads waits for the threads of members that were closed, which end a moment later.
func awaitNoLifeThreads(t *testing.T) {
	t.Helper()
	for began := time.Now(); len(lifeThreads(t)) > 0; runtime.Gosched() {
		if time.Since(began) > time.Minute {
			t.Fatalf("the threads %v do not end", lifeThreads(t))
		}
	}
}

// lifeThreads returns the directories in /proc of the threads that have a standard output of
// their own.
func lifeThreads(t *testing.T) (dirs []string) {
	t.Helper()
	for link, target := range openFiles(t, "/proc/self/task/*/fd/1") {
		if target == "/" {
			dirs = append(dirs, filepath.Dir(filepath.Dir(link)))
		}
	}
	return dirs
}

// Goal: no thread keeps a file of the program open, so that it can redirect its output and rotate
// its logs; a child inherits no file of a member; and Close leaves no file or goroutine. Method:
// look into /proc.
func TestOpen_KeepsFilesApart(t *testing.T) {
	w := bed.Real(t, "a")
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	inherited := func() string {
		out, err := exec.Command("ls", "/proc/self/fd").Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	childBefore, before := inherited(), slices.Collect(maps.Values(openFiles(t, "/proc/self/fd/*")))
	awaitNoLifeThreads(t)
	n := openSole(w, Config{})
	life := lifeThreads(t)
	if len(life) != 2 {
		t.Errorf("the threads without the program's output are %v", life)
	}
	for _, thread := range life {
		for link, target := range openFiles(t, thread+"/fd/*") {
			if slices.Contains(before, target) && !strings.HasPrefix(target, "anon_inode:") {
				t.Errorf("%s keeps %s open", link, target)
			}
		}
	}
	if now := inherited(); now != childBefore {
		t.Errorf("a child has the files %q, and had %q before Open", now, childBefore)
	}
	if err := n.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	for link, target := range openFiles(t, "/proc/self/fd/*") {
		if !slices.Contains(before, target) {
			t.Errorf("after Close, %s is %s", link, target)
		}
	}
}
