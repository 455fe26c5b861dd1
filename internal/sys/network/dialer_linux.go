package network

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// NewDialer returns a dialer whose connections fail once sent data was not acknowledged for
// that long. By default the kernel would send it again for 15 minutes, after pauses that
// double each time, and so stay silent for long after the network works again.
//
// Keep-alive probes are left to the accepting side: with this option, a single lost probe
// would end an idle connection.
//
// If segment is not 0, the connection is a life lane, and the packet that opens it has that maximum
// segment size. It does send probes: nothing is written on it, so nothing else would show that a
// firewall has forgotten it, or the acceptor during a partition. A lost probe costs a dial.
func NewDialer(silence time.Duration, segment uint16) *net.Dialer {
	probes := net.KeepAliveConfig{Enable: segment > 0, Idle: silence, Interval: silence}
	return &net.Dialer{KeepAlive: -1, KeepAliveConfig: probes, Control: func(network, _ string, c syscall.RawConn) error {
		if network == "unix" {
			return nil
		}
		var err error
		if e := c.Control(func(fd uintptr) {
			err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(silence.Milliseconds()))
			if err == nil && segment > 0 {
				err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, int(segment))
			}
		}); e != nil {
			return e
		}
		return err
	}}
}
