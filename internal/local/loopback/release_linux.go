package loopback

import (
	"net"
	"syscall"
)

// Release closes a listener so that another program can listen on its port at once. Close alone is not enough,
// since a child that any goroutine has just forked keeps a copy of the socket until its exec.
func Release(l net.Listener) {
	if raw, err := l.(syscall.Conn).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) }) // it may be closed
	}
	l.Close()
}
