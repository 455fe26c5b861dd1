//go:build unix

package listen

import "syscall"

// OpenFilesMax returns how many files the process may open. Go has raised that to the hard limit.
func OpenFilesMax() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return filesGuess
	}
	return int(min(limit.Cur, 1<<30))
}
