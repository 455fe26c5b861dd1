package datadir

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"veche/internal/daemon/cli"
	"veche/internal/protocols/etcdfile"
)

// takingName is a file among etcd's. It is there from before they are moved out of member until they
// are restored, so that a start that was cut off goes on with them.
const takingName = "being-restored"

// EtcdRestored is what etcdutl snapshot restore has written into a data directory.
type EtcdRestored struct {
	etcdfile.Restored
	dir    string
	folder string // member, or where Take has moved it
}

// FindEtcdRestored returns the output of etcdutl in dir, unless etcd has used it. walDir is the server's
// --wal-dir, and may be empty. It only reads.
func FindEtcdRestored(dir, walDir string) *EtcdRestored {
	folder := filepath.Join(dir, memberName)
	if !Exists(folder, "snap", "db") {
		if folder = beingRestored(dir); folder == "" || Exists(dir, "identity") {
			return nil
		}
	}
	if own := filepath.Join(folder, "wal"); Exists(own) || walDir == "" {
		walDir = own
	}
	f, err := os.Open(filepath.Join(walDir, etcdfile.FirstLogName))
	if err != nil || countEtcdLogs(walDir) != 1 {
		return nil
	}
	defer f.Close()
	log, err := io.ReadAll(io.LimitReader(f, etcdfile.RestoredLogMax))
	if r := etcdfile.ReadRestored(log); r != nil && err == nil {
		return &EtcdRestored{*r, dir, folder}
	}
	return nil
}

// beingRestored returns the folder that has takingName, or "".
func beingRestored(dir string) string {
	for _, folder := range keptFolders(dir) {
		if Exists(folder, takingName) {
			return folder
		}
	}
	return ""
}

// Take moves the files out of member, guards the directory, and returns the path of etcd's database.
// The directory must have no log of a server.
func (e *EtcdRestored) Take() (db string, err error) {
	if filepath.Base(e.folder) == memberName {
		kept := unused(e.dir, EtcdKeptName)
		if err := errors.Join(EndTaking(e.dir), Mark(e.folder, takingName)); err != nil {
			return "", err
		}
		if err := os.Rename(e.folder, kept); err != nil {
			return "", err
		}
		e.folder = kept
	}
	return filepath.Join(e.folder, "snap", "db"), cmp.Or(Guard(e.dir), Begin(e.dir, true))
}

// PutBack undoes Take.
func (e *EtcdRestored) PutBack() error {
	member := filepath.Join(e.dir, memberName)
	if e.folder != member {
		if err := unguard(e.dir); err != nil {
			return err
		}
		if err := os.Rename(e.folder, member); err != nil {
			return err
		}
	}
	return errors.Join(cli.SyncDir(e.dir), unmark(member, takingName), unmark(e.dir, historyName))
}

// EndTaking records that the files that Take has moved are not to be restored again.
func EndTaking(dir string) error {
	if folder := beingRestored(dir); folder != "" {
		return unmark(folder, takingName)
	}
	return nil
}
