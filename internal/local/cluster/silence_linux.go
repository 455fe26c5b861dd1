package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Silence stops node i as if its process had been killed on another machine: it uses no
// processor any more, its life lanes have ended in good order, and all other connections are
// open. It returns the moment just before the lanes ended. The node can only be killed then.
func (c *Cluster) Silence(i int) (at time.Time, err error) {
	pid := c.PID(i)
	lanes, err := lifeLanes(pid)
	defer func() {
		for _, fd := range lanes {
			unix.Close(fd)
		}
	}()
	if err != nil {
		return at, fmt.Errorf("end the life lanes of %s, which needs Linux 6.9: %w", c.Nodes[i].Name, err)
	}
	if len(lanes) == 0 {
		return at, fmt.Errorf("%s has no life lanes; see %s", c.Nodes[i].Name, c.logFile(i))
	}
	c.Signal(i, syscall.SIGSTOP)
	for !stopped(pid) {
		time.Sleep(stopEvery)
	}
	at = time.Now()
	for _, fd := range lanes {
		if err := unix.Shutdown(fd, unix.SHUT_WR); err != nil {
			return at, fmt.Errorf("end a life lane of %s: %w", c.Nodes[i].Name, err)
		}
	}
	return at, nil
}

// lifeLanes returns copies of the sockets that only one thread of a process has.
func lifeLanes(pid int) (fds []int, err error) {
	shared, err := socketsIn(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		return nil, err
	}
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	if err != nil {
		return nil, err
	}
	for _, thread := range threads {
		own, err := socketsIn(thread + "/fd")
		if err != nil {
			continue // it has ended
		}
		for socket, fd := range own {
			if _, known := shared[socket]; known {
				continue
			}
			tid, _ := strconv.Atoi(filepath.Base(thread))
			if fd, err = copyOf(tid, fd); err != nil {
				return fds, err
			}
			if domain, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DOMAIN); err != nil || domain == unix.AF_UNIX {
				unix.Close(fd)
				continue
			}
			fds = append(fds, fd)
		}
	}
	return fds, nil
}

// socketsIn returns the sockets in a directory of /proc, with their numbers there.
func socketsIn(dir string) (map[string]int, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	sockets := map[string]int{}
	for _, f := range files {
		if to, err := os.Readlink(filepath.Join(dir, f.Name())); err == nil && strings.HasPrefix(to, "socket:") {
			sockets[to], _ = strconv.Atoi(f.Name())
		}
	}
	return sockets, nil
}

// copyOf returns a copy of a file that a thread has open.
func copyOf(tid, fd int) (int, error) {
	const thread = unix.O_EXCL // PIDFD_THREAD
	p, err := unix.PidfdOpen(tid, thread)
	if err != nil {
		return -1, err
	}
	defer unix.Close(p)
	return unix.PidfdGetfd(p, fd, 0)
}

// stopped reports whether no thread of a process runs.
func stopped(pid int) bool {
	stats, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for _, file := range stats {
		stat, _ := os.ReadFile(file)
		if _, after, found := strings.Cut(string(stat), ") "); found && after[0] != 'T' {
			return false
		}
	}
	return true
}
