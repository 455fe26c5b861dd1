package transport

import (
	"context"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// Listen listens at a TCP address for the connections of other members. The end of their life
// lanes proves the death of a process only at such a listener; see Config.PeerDied.
func Listen(addr string) (net.Listener, error) {
	l := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_SAVE_SYN, 1) // if it fails, no lane is direct
		})
	}}
	l.SetMultipathTCP(false) // it saves no SYN
	ln, err := l.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	return listener{ln.(*net.TCPListener)}, nil
}

// listener frees its port when it is closed, although a child process has a copy of its socket, as
// each has between fork and exec.
type listener struct{ *net.TCPListener }

func (l listener) Close() error {
	// The shutdown comes last, on a copy, so that Accept fails with net.ErrClosed.
	if raw, err := l.SyscallConn(); err == nil {
		socket := -1
		if raw.Control(func(fd uintptr) { socket, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }) == nil && err == nil {
			defer func() {
				_ = unix.Shutdown(socket, unix.SHUT_RD)
				_ = unix.Close(socket)
			}()
		}
	}
	return l.TCPListener.Close()
}
