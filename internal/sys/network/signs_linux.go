package network

import (
	"net"
	"unsafe"

	"golang.org/x/sys/unix"
)

// stampOf returns the time stamp that a packet on this connection would have now.
func stampOf(conn *net.TCPConn) (stamp uint32, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	if e := raw.Control(func(fd uintptr) {
		var n int
		n, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_TIMESTAMP)
		stamp = uint32(n)
	}); e != nil {
		return 0, e
	}
	return stamp, err
}

// SavedSYN returns the headers of the packet that opened an accepted connection.
func SavedSYN(conn net.Conn) ([]byte, error) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return nil, errNoSYN
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil, err
	}
	b := make([]byte, 256)
	size := uint32(len(b))
	if e := raw.Control(func(fd uintptr) {
		// Package unix has only variants for numbers and text.
		if _, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, fd, unix.IPPROTO_TCP, unix.TCP_SAVED_SYN,
			uintptr(unsafe.Pointer(&b[0])), uintptr(unsafe.Pointer(&size)), 0); errno != 0 {
			err = errno
		}
	}); e != nil {
		return nil, e
	}
	if err != nil {
		return nil, err
	}
	return b[:size], nil
}
