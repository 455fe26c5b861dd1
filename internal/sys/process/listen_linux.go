package process

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// Listen listens at a new abstract unix address, and accepts only connections that the ancestor has made.
// It fails if the ancestor could not reach that address.
func (a *Ancestor) Listen() (net.Listener, error) {
	own, err := os.Stat("/proc/self/net/unix") // unlike ns/net, it is visible to other users
	theirs, theirErr := os.Stat(fmt.Sprintf("/proc/%d/net/unix", a.pid))
	if err == nil && theirErr == nil && !os.SameFile(own, theirs) {
		return nil, errors.New("the application is in another network namespace")
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: "@veche-" + rand.Text()})
	if err != nil {
		return nil, err
	}
	return listener{l, a.pid}, nil
}

type listener struct {
	*net.UnixListener
	pid int
}

// Accept implements net.Listener. Any other process may connect too, and is ignored.
func (l listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}
		if peerOf(conn) == l.pid {
			return conn, nil
		}
		conn.Close()
	}
}

// peerOf returns the process that has made a connection, or 0.
func peerOf(conn *net.UnixConn) (pid int) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // it fails only after a close
			if peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
				pid = int(peer.Pid)
			}
		})
	}
	return pid
}
