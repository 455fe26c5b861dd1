package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"veche/internal/sys/cgroupfs"
)

// cgroupName has the id of the process that chose it, and its mark.
const cgroupName = "veche-%d-%x"

// cgroupFor returns a directory for a cgroup below that of this process, or "" without cgroups of version 2.
func cgroupFor(mark Mark) string {
	groups, _ := cgroupfs.Own(os.DirFS("/")) // the kernel may have no cgroups
	path, found := groups[""]
	for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		own := filepath.Join(mount, path)
		var info unix.Statfs_t
		if !found || unix.Statfs(own, &info) != nil || info.Type != unix.CGROUP2_SUPER_MAGIC {
			continue
		}
		// In a container the path may be relative to another root than that of the mount.
		if slices.Contains(numbers(strings.Fields(readCgroup(own, "cgroup.procs"))), os.Getpid()) {
			return filepath.Join(own, fmt.Sprintf(cgroupName, os.Getpid(), mark))
		}
	}
	return ""
}

// HiddenLimit returns the name of a limit that a command would not find in the enclosure's cgroup, or
// "". It would still be enforced, but runtimes size their heaps and pools by the limits that they find.
func (e Enclosure) HiddenLimit() string {
	for _, name := range []string{"memory.max", "memory.high", "cpu.max"} {
		if limit := readCgroup(filepath.Dir(e.Cgroup), name); limit != "" && !strings.HasPrefix(limit, "max") {
			return name
		}
	}
	return ""
}

// readCgroup returns a file of a cgroup, or "" if there is none.
func readCgroup(dir, name string) string {
	text, _ := os.ReadFile(filepath.Join(dir, name))
	return string(text)
}

// intoCgroup creates a cgroup, and has a child start in it. That is much faster than to move the child.
// It returns a function to call after the start.
func intoCgroup(dir string, attr *syscall.SysProcAttr) (started func(), err error) {
	removeCgroup(dir) // some kernels kill every child that starts in a cgroup that was once killed
	removeAbandoned(filepath.Dir(dir))
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(dir, "cgroup.kill")); err != nil {
		return nil, errors.New("killing a cgroup needs Linux 5.14")
	}
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	attr.UseCgroupFD, attr.CgroupFD = true, int(d.Fd())
	return func() { d.Close() }, nil
}

// killCgroup kills all processes in a cgroup and below it, whoever owns them. It reports whether there is one.
func killCgroup(dir string) bool {
	if dir == "" {
		return false
	}
	f, err := os.OpenFile(filepath.Join(dir, "cgroup.kill"), os.O_WRONLY, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = f.WriteString("1")
	return err == nil
}

// removeCgroup kills the processes of a cgroup, waits for their end, and removes it, if it exists.
func removeCgroup(dir string) {
	for killCgroup(dir) && strings.Contains(readCgroup(dir, "cgroup.events"), "populated 1") {
		pause(sweepEvery)
	}
	if dir != "" {
		removeEmpty(dir)
	}
}

// removeEmpty removes a cgroup and those below it, unless they have processes.
func removeEmpty(dir string) {
	if unix.Rmdir(dir) != unix.EBUSY {
		return
	}
	entries, _ := os.ReadDir(dir) // another process may be removing it
	for _, entry := range entries {
		if entry.IsDir() {
			removeEmpty(filepath.Join(dir, entry.Name()))
		}
	}
	_ = unix.Rmdir(dir) // it fails if there are processes
}

// removeAbandoned removes the empty cgroups of stewards that were killed together with their watchdogs.
func removeAbandoned(parent string) {
	entries, _ := os.ReadDir(parent) // the caller's next step reports that
	for _, entry := range slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() }) {
		var (
			pid  int
			mark Mark
		)
		dir := filepath.Join(parent, entry.Name())
		if _, err := fmt.Sscanf(entry.Name(), cgroupName, &pid, &mark); err == nil && mark >= markBase &&
			unix.Kill(pid, 0) == unix.ESRCH && strings.Contains(readCgroup(dir, "cgroup.events"), "populated 0") {
			removeEmpty(dir)
		}
	}
}
