package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"veche/internal/state/store"
)

// The small files of a voter with a list. Earlier releases ignore them.
const (
	// AddressName has the voter's peer address, which it needs once its list omits it.
	AddressName = "address"
	// RemovedName says that an operator has removed the voter while it ran.
	RemovedName = "removed"
	// FloorName has the largest token of files that were set aside.
	FloorName = "largest-token"
)

// tokenMax is the largest number that JSON keeps exactly. A file with a larger one is damaged.
const tokenMax = 1 << 53

// ReadAddress returns the peer address that a voter in dir has had last, or "".
func ReadAddress(dir string) string {
	for _, folder := range append([]string{dir}, foldersNamed(dir, asideName)...) {
		if line := readLine(filepath.Join(folder, AddressName)); line != "" {
			return line
		}
	}
	return ""
}

// WriteAddress records a voter's peer address.
func WriteAddress(dir, addr string) error { return writeLine(filepath.Join(dir, AddressName), addr) }

// ReadFloor returns the token in a file, and the release that has written it. The token is 0 if there is none.
func ReadFloor(path string) (token store.Revision, release string) {
	word, release, _ := strings.Cut(readLine(path), " ")
	if n, err := strconv.ParseInt(word, 10, 64); err == nil && n < tokenMax {
		return store.Revision(n), release
	}
	return 0, ""
}

// WriteFloor writes what ReadFloor returns.
func WriteFloor(path string, token store.Revision, release string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return writeLine(path, fmt.Sprint(int64(token), " ", release))
}

// FloorAside returns the largest token of all files that were set aside in dir, or 0.
func FloorAside(dir string) (largest store.Revision) {
	for _, folder := range foldersNamed(dir, asideName) {
		token, _ := ReadFloor(filepath.Join(folder, FloorName))
		largest = max(largest, token)
	}
	return largest
}

func readLine(path string) string {
	text, _ := os.ReadFile(path) // each of these files may be missing
	line, _, _ := strings.Cut(string(text), "\n")
	return strings.TrimSpace(line)
}

// writeLine overwrites a file in place, so that it is never empty, and needs no new block of a full disk.
func writeLine(path, line string) error {
	if readLine(path) == line {
		return nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	n, err := f.WriteString(line + "\n")
	if err == nil {
		err = errors.Join(f.Truncate(int64(n)), f.Sync())
	}
	return errors.Join(err, f.Close())
}
