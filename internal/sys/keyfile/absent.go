package keyfile

import (
	"errors"
	"io/fs"
	"os"
)

// Absent reports whether err, from reading an optional file, means that there is none. A
// symbolic link to a missing file is not absent: that file was meant to be read.
func Absent(name string, err error) bool {
	_, linkErr := os.Lstat(name)
	return errors.Is(err, fs.ErrNotExist) && linkErr != nil
}
