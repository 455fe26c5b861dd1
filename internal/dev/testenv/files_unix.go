//go:build unix

package testenv

import "syscall"

// openFilesMax returns how many files this process may open.
func openFilesMax() int {
	var limit syscall.Rlimit
	must(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	return int(min(limit.Cur, 1<<30))
}
