package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"veche/internal/consensus/reserve"
	"veche/internal/daemon/cli"
	"veche/wal"
)

// A server's files are set aside in a folder of the data directory, which may be a mount point. The identity
// goes first, and from then on the move is finished at any later start:
//
//	set-aside.part/  the files, while they move
//	set-aside/       all of them; set-aside-2 and so on, if there is one already
const (
	asideName  = "set-aside"
	movingName = asideName + ".part"
)

// SetAside moves the files of a server out of the way, and returns where they are. It deletes only the reserve,
// which has no data, and whose space the next log may need.
// rename is os.Rename, but in tests.
func SetAside(dir string, rename func(from, to string) error) (string, error) {
	lock, err := wal.OS().Lock(filepath.Join(dir, "LOCK"))
	if err != nil {
		return "", fmt.Errorf("lock the directory, which another process may use: %w", err)
	}
	defer lock.Close()
	moving := filepath.Join(dir, movingName)
	move := func(name string) error { return rename(filepath.Join(dir, name), filepath.Join(moving, name)) }
	sync := func() error { return errors.Join(cli.SyncDir(moving), cli.SyncDir(dir)) }
	// The reserve goes first, since the folder needs space too.
	if err := os.RemoveAll(filepath.Join(dir, reserve.Name)); err != nil {
		return "", err
	}
	if err := os.MkdirAll(moving, 0o700); err != nil {
		return "", err
	}
	if Exists(moving, "identity") && Exists(dir, "identity") {
		return "", fmt.Errorf("%s has the files of an earlier log; move it elsewhere", moving)
	}
	if !Exists(moving, "identity") {
		if err := errors.Join(sync(), move("identity"), sync()); err != nil {
			return "", err
		}
	}
	files, err := os.ReadDir(dir)
	for _, f := range files {
		switch name := f.Name(); {
		case err != nil:
		case OwnFile(name) || name == historyName:
			err = move(name)
		}
	}
	if err = errors.Join(err, sync()); err != nil {
		return "", err
	}
	kept := unused(dir, asideName)
	return kept, errors.Join(rename(moving, kept), cli.SyncDir(dir))
}

// HalfAside reports whether SetAside was cut off in dir, and must be called again.
func HalfAside(dir string) bool {
	return Exists(dir, movingName, "identity") && !Exists(dir, "identity")
}

// currentAside returns the folders of dir with files that were set aside, if no server has served in dir since.
func currentAside(dir string) []string {
	return slices.DeleteFunc(foldersNamed(dir, asideName), func(folder string) bool {
		return !Exists(folder, "identity") || Exists(folder, outdatedName)
	})
}

// unused returns the path of a name in dir, with a number if it is taken.
func unused(dir, name string) string {
	path := filepath.Join(dir, name)
	for n := 2; Exists(path); n++ {
		path = filepath.Join(dir, fmt.Sprintf("%s-%d", name, n))
	}
	return path
}
