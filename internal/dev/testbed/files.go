package testbed

import (
	"bytes"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"veche/internal/consensus/reserve"
)

// sizeOf returns the space that the files below a directory take.
func sizeOf(root string) (size int64) {
	files, _ := os.ReadDir(root) // what is removed meanwhile takes none
	for _, f := range files {
		if f.IsDir() {
			size += sizeOf(filepath.Join(root, f.Name()))
		} else if info, err := f.Info(); err == nil {
			size += reserve.Allocated(info)
		}
	}
	return size
}

// copyFiles copies all below a directory, so that it takes the same space.
func copyFiles(from, to string) error {
	return filepath.Walk(from, func(path string, info fs.FileInfo, err error) error {
		switch name := to + strings.TrimPrefix(path, from); {
		case err != nil:
			return err
		case info.IsDir():
			return os.MkdirAll(name, info.Mode())
		case info.Name() == reserve.Name: // it is large, and has no data
			reserve.Replace(filepath.Dir(name), info.Size(), func() int64 { return math.MaxInt64 })
			return nil
		case strings.HasPrefix(info.Name(), "veche-witness-"): // its inode identifies a candidate
			return os.Link(path, name)
		default:
			return copyFile(path, name, info)
		}
	})
}

// copyFile copies a file. A segment of the log may end in a hole, which stays one.
func copyFile(from, to string, info fs.FileInfo) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	dense := reserve.Allocated(info)
	dense += int64(len(bytes.TrimRight(data[dense:], "\x00")))
	return errors.Join(os.WriteFile(to, data[:dense], info.Mode()), os.Truncate(to, info.Size()))
}
