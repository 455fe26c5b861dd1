package etcdimport

import (
	"syscall"

	bolt "go.etcd.io/bbolt"
)

// readAhead lets the kernel read ahead in the first bytes of a database. bbolt turns that off, and a file
// that exceeds the memory would be read a page at a time.
func readAhead(db *bolt.DB, size int64) {
	_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, db.Info().Data, uintptr(size), syscall.MADV_NORMAL) // only advice
}
