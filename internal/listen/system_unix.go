//go:build linux || darwin

package listen

import "golang.org/x/sys/unix"

func limitUnsentOf(socket uintptr) {
	_ = unix.SetsockoptInt(int(socket), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentMax) // fails unless it is of TCP
}

// OpenFilesMax returns how many files the process may open. Go has raised that to the hard limit.
func OpenFilesMax() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return filesGuess
	}
	return int(min(limit.Cur, 1<<30))
}
