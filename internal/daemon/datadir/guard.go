package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/wal"
)

// etcd keeps all its data in the folder member, and takes a directory without it for an empty one. So a
// server in its place has that folder too, with a plain file where etcd needs the folder snap:
//
//	member/snap     makes etcd fail at its start
//	guarded         says that member/snap was made, so that it was removed if it is missing
//	member-removed  says that this has happened; etcd's operators do it before they replace a member
//	keep-history    says that the cluster discards no history without a setting
//
// A folder, unlike a file, goes with each spelling of rm -rf. Earlier releases ignore all four.
const (
	memberName   = "member"
	guardedName  = "guarded"
	releasedName = "member-removed"
	historyName  = "keep-history"
)

const guardText = `Veche keeps its data in the directory above this one. This file makes etcd fail here,
since it would start with an empty store. To go back to etcd, see docs/operate/migrating.md#from-etcd of Veche.
`

// standIn reports whether a file of a data directory is one of those above, or has files that were set aside.
func standIn(name string) bool {
	return slices.Contains([]string{memberName, guardedName, releasedName, historyName}, name) || strings.HasPrefix(name, asideName)
}

// hasGuard reports whether etcd fails in dir.
func hasGuard(dir string) bool {
	info, err := os.Lstat(filepath.Join(dir, memberName, "snap"))
	return err == nil && info.Mode().IsRegular()
}

// Released reports whether an operator has removed the folder member since the log in dir was made.
func Released(dir string) bool {
	return Exists(dir, "identity") && (Exists(dir, releasedName) || Exists(dir, guardedName) && !hasGuard(dir))
}

// Guard makes etcd fail in dir, which has no data of etcd.
func Guard(dir string) error {
	if hasGuard(dir) && Exists(dir, guardedName) {
		return nil
	}
	if Released(dir) {
		if err := Mark(dir, releasedName); err != nil {
			return err
		}
	}
	member := filepath.Join(dir, memberName)
	if err := os.MkdirAll(member, 0o700); err != nil {
		return err
	}
	if err := Mark(member, "snap"); err != nil {
		return err
	}
	_ = os.WriteFile(filepath.Join(member, "snap"), []byte(guardText), 0o600) // an empty one does as well
	if err := cli.SyncDir(dir); err != nil {
		return err
	}
	return Mark(dir, guardedName)
}

// unguard undoes Guard, but for what others have put into the folder.
func unguard(dir string) error {
	err := unmark(dir, guardedName)
	if err == nil && hasGuard(dir) {
		err = errors.Join(os.Remove(filepath.Join(dir, memberName, "snap")), os.Remove(filepath.Join(dir, memberName)))
	}
	return err
}

// KeepsHistory reports whether the cluster of dir discards no history without a setting, if it runs as etcd.
func KeepsHistory(dir string) bool { return Exists(dir, historyName) }

// Begin prepares dir for a new log, with the answer of KeepsHistory.
func Begin(dir string, keepsHistory bool) error {
	if err := errors.Join(wal.OS().MkdirAll(dir), unmark(dir, releasedName)); err != nil {
		return err
	}
	if keepsHistory {
		return Mark(dir, historyName)
	}
	return unmark(dir, historyName)
}

// Inherit gives a directory that was made from another one its guard and its answer of KeepsHistory.
func Inherit(dir, from string) error {
	if err := Begin(dir, KeepsHistory(from)); err != nil || !Exists(from, guardedName) {
		return err
	}
	return Guard(dir)
}

// MarkRestored records that a restore has made dir. One in the place of etcd is guarded before its first start.
func MarkRestored(dir string, fromEtcd bool) error {
	if err := errors.Join(unmark(dir, guardedName), Begin(dir, true)); err != nil || !fromEtcd && !hasGuard(dir) {
		return err
	}
	return Guard(dir)
}

// unmark removes a file of dir if there is one, durably.
func unmark(dir, name string) error {
	if !Exists(dir, name) {
		return nil
	}
	if err := os.Remove(filepath.Join(dir, name)); err != nil {
		return err
	}
	return cli.SyncDir(dir)
}
