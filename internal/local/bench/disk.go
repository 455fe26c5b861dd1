package bench

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"veche/internal/daemon/cli"
)

// needSpace returns an error unless the disk of dir has room for so many bytes of data, their
// overhead and a reserve.
func needSpace(dir string, data int64) error {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return fmt.Errorf("find the free space of %s: %w", dir, err)
	}
	free, need := st.Bavail*uint64(st.Bsize), uint64(data+data/diskOverhead+diskReserve)
	if free < need {
		return fmt.Errorf("%s has %s free, and the run needs at least %s; choose less data, or another disk with TMPDIR",
			dir, cli.SizeText(free), cli.SizeText(need))
	}
	return nil
}

// directoryBytes returns the space that the files below dir take on the disk.
func directoryBytes(dir string) (sum uint64) {
	eachFile(dir, func(path string) {
		var st unix.Stat_t
		if unix.Stat(path, &st) == nil {
			sum += uint64(st.Blocks) * 512
		}
	})
	return sum
}

// syncFiles hands the disk what the files below dir still have in the page cache, so that the
// disk's count includes it.
func syncFiles(dir string) {
	eachFile(dir, func(path string) {
		if f, err := os.Open(path); err == nil {
			_ = f.Sync() // the server notices a failed disk itself
			f.Close()
		}
	})
}

// eachFile calls f for the files below dir. It ignores errors, since servers remove files at any time.
func eachFile(dir string, f func(path string)) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			f(path)
		}
		return nil
	})
}
