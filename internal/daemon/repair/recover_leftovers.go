package repair

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/wal"
)

// workFolders are those of a data directory that a recovery in its place deletes first.
var workFolders = []string{datadir.FreshName, datadir.ReadyName}

// checkWorkFolders refuses a recovery that would delete more than an interrupted one has left, or whose
// target a later one would take for that.
func (r *Recovery) checkWorkFolders() error {
	for _, name := range workFolders {
		folder := filepath.Join(r.Dir, name)
		switch {
		case r.To == "" && !isLeftover(folder):
			return cli.Usagef("a recovery needs the folder %s for its work, and that has other data; move it away, or name another directory with --to", folder)
		case r.To != "" && filepath.Base(r.To) == name && isSameFile(filepath.Dir(filepath.Clean(r.To)), r.Dir):
			return cli.Usagef("--to is %s, and a recovery needs that folder for its work; choose another name", r.To)
		}
	}
	return nil
}

// isLeftover reports whether a folder is missing, or has only files that a recovery has written and no server has used.
func isLeftover(folder string) bool {
	names, err := wal.OS().List(folder)
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "LOCK" || name == "unfinished.tmp" })
	if slices.ContainsFunc(names, func(name string) bool { return !datadir.OwnFile(name) }) {
		return false
	}
	if !slices.Contains(names, "identity") {
		return len(names) == 0 || slices.Contains(names, "unfinished")
	}
	log, err := wal.Read(wal.OS(), folder)
	if err != nil {
		return false // a server may be running there
	}
	defer log.Close()
	return log.Salvaged() == nil && isUnserved(log.Restored(datadir.Group).Entries)
}

func isSameFile(a, b string) bool {
	first, err := os.Stat(a)
	second, missing := os.Stat(b)
	return err == nil && missing == nil && os.SameFile(first, second)
}
