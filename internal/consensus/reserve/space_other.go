//go:build !linux

package reserve

import (
	"io/fs"
	"os"

	"veche/wal"
)

func allocate(file *os.File, from, bytes int64) (added int64, err error) {
	return writeZeros(file, from, bytes)
}

func punch(wal.File, int64, int64) {}

// Allocated returns the size of a file.
func Allocated(info fs.FileInfo) int64 { return info.Size() }

// HasOverhead reports whether the file system of a directory may report less than the size of its volume.
func HasOverhead(string) bool { return true }
