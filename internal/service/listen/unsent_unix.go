//go:build linux || darwin

package listen

import "golang.org/x/sys/unix"

func limitUnsentOf(socket uintptr) {
	_ = unix.SetsockoptInt(int(socket), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentMax) // fails unless it is of TCP
}
