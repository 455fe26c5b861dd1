package transport

import (
	"errors"
	"net"
	"os"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

// lifeThread is the lifeHolder of Linux: a thread with a table of files of its own.
//
// It must not end before the process while it holds connections. The loop has no return then, and
// a panic ends the process. A seccomp filter could end a thread alone for a system call, but
// this one has made all its calls before it holds the first connection, except close, fcntl and
// socketpair, which other threads have made.
type lifeThread struct {
	orders chan order // one for each message on out

	mu  sync.Mutex // guards: out, and sending on orders
	out int        // a socket to the thread; -1 once it is closed
}

// order is what the thread does for a message. fd is the file in the message, or -1.
type order func(files *lifeFiles, fd int)

// newLifeHolder starts the thread. It is that of a goroutine which run starts.
func newLifeHolder(run func(func())) (lifeHolder, error) {
	keep, err := pollerFiles()
	if err != nil {
		return nil, err
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	h := &lifeThread{orders: make(chan order), out: pair[0]}
	started := make(chan error)
	err = onSpareThread(run, spareThreadTries, func() {
		err := isolateThread(append(keep, pair[1]))
		started <- err
		if err == nil {
			h.loop(pair[1])
		}
	})
	if err == nil {
		err = <-started
	}
	unix.Close(pair[1])
	if err != nil {
		unix.Close(pair[0])
		return nil, err
	}
	return h, nil
}

// pollerFiles returns the files that Go's scheduler uses on any thread, to wait for others. It
// may return more of their kind.
func pollerFiles() (fds []int, err error) {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return nil, err
	}
	kinds := map[string]bool{}
	for _, e := range entries {
		kind, err := os.Readlink("/proc/self/fd/" + e.Name())
		if err != nil || kind != "anon_inode:[eventpoll]" && kind != "anon_inode:[eventfd]" {
			continue // it may be closed by now
		}
		fd, err := strconv.Atoi(e.Name())
		if err != nil {
			return nil, err
		}
		kinds[kind] = true
		fds = append(fds, fd)
	}
	if len(kinds) < 2 {
		return nil, errors.New("the files of Go's scheduler were not found")
	}
	return fds, nil
}

func (h *lifeThread) hold(conn net.Conn) (*heldConn, error) {
	raw, err := below(conn).(*net.TCPConn).SyscallConn()
	if err != nil {
		return nil, err
	}
	c, armed := newHeldConn(conn, h), make(chan struct{})
	hold := func(files *lifeFiles, fd int) {
		files.hold(c, fd)
		close(armed)
	}
	if e := raw.Control(func(fd uintptr) { err = h.tell(hold, unix.UnixRights(int(fd))) }); e != nil {
		return nil, e
	}
	if err == nil {
		<-armed // until then a death resets the lane, so the peer must not count on it
	}
	return c, err
}

func (h *lifeThread) reset(c *heldConn) error {
	return h.tell(func(files *lifeFiles, _ int) { files.drop(c) }, nil)
}

func (h *lifeThread) tie(group int) (func(), error) {
	var made *tieFiles
	result := make(chan error, 1)
	err := h.tell(func(files *lifeFiles, _ int) {
		t, err := files.tie(group)
		made = t
		result <- err
	}, nil)
	if err != nil {
		return nil, err
	}
	return func() {
		_ = h.tell(func(files *lifeFiles, _ int) { files.kill(made) }, nil) // a thread that has ended has done that
	}, <-result
}

// tell passes an order to the thread, with the rights to a file or nil.
func (h *lifeThread) tell(o order, rights []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := unix.Sendmsg(h.out, []byte{0}, rights, nil, 0); err != nil {
		return err
	}
	h.orders <- o
	return nil
}

func (h *lifeThread) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	_ = unix.Shutdown(h.out, unix.SHUT_WR) // a child process may have a copy
	unix.Close(h.out)
	h.out = -1
}

// loop holds connections until the other end of in is closed. It must not return, nor close a
// connection, without a reset.
func (h *lifeThread) loop(in int) {
	files := &lifeFiles{polled: []unix.PollFd{{Fd: int32(in), Events: unix.POLLIN}}, conns: []*heldConn{nil}}
	for {
		if _, err := unix.Poll(files.polled, -1); err != nil {
			continue // a signal
		}
		for i := len(files.polled) - 1; i > 0; i-- {
			if files.polled[i].Revents != 0 {
				files.drop(files.conns[i]) // the other side has closed it, since it never writes
			}
		}
		if files.polled[0].Revents == 0 {
			continue
		}
		n, fd, err := receiveFile(in)
		if err != nil {
			continue
		}
		if n == 0 {
			break
		}
		(<-h.orders)(files, fd)
	}
	files.close()
}

// receiveFile reads a message. It returns its length, and the file in it or -1.
func receiveFile(in int) (n, fd int, err error) {
	rights := make([]byte, unix.CmsgSpace(4))
	n, size, _, _, err := unix.Recvmsg(in, make([]byte, 1), rights, unix.MSG_CMSG_CLOEXEC)
	if err != nil {
		return 0, -1, err
	}
	if messages, err := unix.ParseSocketControlMessage(rights[:size]); err == nil && len(messages) > 0 {
		if fds, err := unix.ParseUnixRights(&messages[0]); err == nil && len(fds) > 0 {
			return n, fds[0], nil
		}
	}
	return n, -1, nil
}
