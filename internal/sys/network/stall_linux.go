package network

import (
	"net"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// backoffOf returns the pause between two retransmissions, and the round trip. Both are 0 unless TCP has timed out.
func backoffOf(conn *net.TCPConn) (pause, trip time.Duration) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, 0
	}
	var info unix.TCPInfo // stays zero after an error
	_ = raw.Control(func(fd uintptr) {
		size := uint32(unsafe.Sizeof(info))
		// The function of package unix would wake the runtime's monitor thread.
		_, _, _ = unix.RawSyscall6(unix.SYS_GETSOCKOPT, fd, unix.IPPROTO_TCP, unix.TCP_INFO,
			uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	})
	pause, trip = time.Duration(info.Rto)*time.Microsecond, time.Duration(info.Rtt)*time.Microsecond
	switch {
	case info.Retransmits > 0:
		return pause, trip
	case info.Probes > 0 && info.Notsent_bytes > 0 && info.Snd_wnd > 0: // this machine drops the packets, or has no route
		return pause << info.Backoff, trip
	}
	return 0, 0
}
