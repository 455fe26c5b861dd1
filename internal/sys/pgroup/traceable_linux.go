package pgroup

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
)

const (
	// interpretersMax is how many scripts Linux follows to a program.
	interpretersMax = 5
	// firstLineBytes is how much of a script Linux reads to find its interpreter.
	firstLineBytes = 256
)

// checkTraceable returns why a command would fail or run differently if this thread traced its exec.
func checkTraceable(cmd *exec.Cmd) error {
	status, _ := os.ReadFile("/proc/thread-self/status") // without /proc, the trial below must do
	if bytes.Contains(status, []byte("TracerPid:")) && !bytes.Contains(status, []byte("TracerPid:\t0\n")) {
		return errors.New("a debugger traces this process")
	}
	for path, n := cmd.Path, 0; path != "" && n <= interpretersMax; n++ {
		if !filepath.IsAbs(path) {
			path = filepath.Join(cmd.Dir, path)
		}
		if path = filepath.Join(cmd.SysProcAttr.Chroot, path); grantsPrivileges(path) {
			return fmt.Errorf("%s runs with privileges, which a traced program does not get", path)
		}
		path = interpreterOf(path)
	}
	return tracingRefused()
}

// grantsPrivileges reports whether a file is setuid or setgid, or has capabilities.
func grantsPrivileges(path string) bool {
	info, err := os.Stat(path)
	size, _ := syscall.Getxattr(path, "security.capability", nil) // most files have none
	return size > 0 || err == nil && info.Mode()&(os.ModeSetuid|os.ModeSetgid) != 0
}

// interpreterOf returns the program that runs a script, or "" for any other file.
func interpreterOf(path string) string {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a named pipe
	if err != nil {
		return ""
	}
	defer f.Close()
	text := make([]byte, firstLineBytes)
	n, _ := f.ReadAt(text, 0) // it may be shorter
	text, isScript := bytes.CutPrefix(text[:n], []byte("#!"))
	if words := bytes.Fields(text); isScript && len(words) > 0 {
		return string(words[0])
	}
	return ""
}

// tracingRefused returns an error if this process may not trace its children. It tries that once, with a
// program that does not exist, since an exec.Cmd cannot be started a second time.
var tracingRefused = sync.OnceValue(func() error {
	// A seccomp filter may kill the child while it shares this process's memory. Its core dump would
	// contain that memory, and before Linux 5.16 would end this process too.
	filtered, _, _ := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_GET_SECCOMP, 0, 0)
	if dumpable, _, _ := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_GET_DUMPABLE, 0, 0); filtered != 0 && dumpable == 1 {
		setDumpable(0)
		defer setDumpable(1)
	}
	child, err := os.StartProcess("", nil, &os.ProcAttr{Sys: &syscall.SysProcAttr{Ptrace: true, Setpgid: true}})
	switch {
	case err == nil:
		_, _ = child.Wait() // it was killed
		return errors.New("a seccomp filter forbids ptrace")
	case errors.Is(err, syscall.ENOENT):
		return nil
	}
	return fmt.Errorf("ptrace: %w", errors.Unwrap(err))
})

func setDumpable(to uintptr) {
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, to, 0) // 0 and 1 are always valid
}
