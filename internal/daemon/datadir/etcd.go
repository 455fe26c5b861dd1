package datadir

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/wal"
)

// A data directory of etcd has member/snap/db and, unless it has --wal-dir, member/wal. The move
// renames member, since the directory itself may be a mount point, and restores beside it.
const EtcdKeptName = "before-veche"

var etcdLogName = regexp.MustCompile(`^[0-9a-f]{16}-[0-9a-f]{16}\.wal$`)

// keptOfEtcd reports whether a file of a data directory is what etcd had there before a move.
func keptOfEtcd(name string) bool { return strings.HasPrefix(name, EtcdKeptName) }

// BesideEtcd returns a file system in which a directory that etcd was moved out of counts as empty,
// whatever else its set-up keeps there. The certificates of --auto-tls and ClaimedName may be in any.
func BesideEtcd(fs wal.FS) wal.FS { return besideEtcd{fs} }

type besideEtcd struct{ wal.FS }

func (b besideEtcd) List(dir string) ([]string, error) {
	names, err := b.FS.List(dir)
	moved := slices.ContainsFunc(names, keptOfEtcd)
	return slices.DeleteFunc(names, func(name string) bool {
		return name == FixturesName || name == ClaimedName || strings.HasPrefix(name, UnadoptedName) || standIn(name) || moved && !OwnFile(name)
	}), err
}

// etcdData is data of etcd in a directory that was given as a data directory.
type etcdData struct {
	given string
	root  string // etcd's data directory; empty if given is a part of it that lies elsewhere
	db    string // empty if it is not known
}

// findEtcd returns the data of etcd in a directory, or nil. It only reads.
func findEtcd(dir string) *etcdData {
	at, err := filepath.Abs(dir)
	if err != nil {
		at = dir
	}
	isMember := func(dir string) bool { return Exists(dir, "snap", "db") || hasEtcdLog(filepath.Join(dir, "wal")) }
	member := ""
	switch {
	case isMember(filepath.Join(at, "member")):
		member = filepath.Join(at, "member")
	case isMember(at):
		member = at
	case slices.Contains([]string{"snap", "wal"}, filepath.Base(at)) && isMember(filepath.Dir(at)):
		member = filepath.Dir(at)
	case hasEtcdLog(at):
		return &etcdData{given: at}
	default:
		return nil
	}
	e := &etcdData{given: at}
	if Exists(member, "snap", "db") {
		e.db = filepath.Join(member, "snap", "db")
	}
	if filepath.Base(member) == "member" {
		e.root = filepath.Dir(member)
	}
	return e
}

// hasEtcdLog reports whether a directory has files of etcd's write-ahead log.
func hasEtcdLog(dir string) bool { return countEtcdLogs(dir) > 0 }

func countEtcdLogs(dir string) int {
	files, _ := os.ReadDir(dir) // one that cannot be read is refused when it is opened
	return len(slices.DeleteFunc(files, func(f os.DirEntry) bool { return !etcdLogName.MatchString(f.Name()) }))
}

// keptFolders returns the paths of what etcd had in dir before a move.
func keptFolders(dir string) []string { return foldersNamed(dir, EtcdKeptName) }

// foldersNamed returns the paths in dir whose names begin with prefix.
func foldersNamed(dir, prefix string) (folders []string) {
	files, _ := os.ReadDir(dir) // Check reports one that cannot be read
	for _, f := range files {
		if strings.HasPrefix(f.Name(), prefix) {
			folders = append(folders, filepath.Join(dir, f.Name()))
		}
	}
	return folders
}

// outdatedName is a file among etcd's, or among those that were set aside. It says that Veche has served in their place.
const outdatedName = "outdated"

// outdated reports whether Veche has served in the place of etcd's files in a folder, and etcd has not since.
func outdated(folder string) bool {
	mark, err := os.Stat(filepath.Join(folder, outdatedName))
	db, missing := os.Stat(filepath.Join(folder, "snap", "db"))
	return err == nil && (missing != nil || !db.ModTime().After(mark.ModTime()))
}

// MarkOutdated records that the server of dir has served, so that no message advises going back to earlier files.
func MarkOutdated(dir string) (err error) {
	for _, folder := range currentAside(dir) {
		err = cmp.Or(err, Mark(folder, outdatedName))
	}
	for _, folder := range keptFolders(dir) {
		if Exists(folder, "snap") && !outdated(folder) {
			err = cmp.Or(err, unmark(folder, outdatedName), Mark(folder, outdatedName))
		}
	}
	return err
}

// keep returns the command that moves etcd's files aside, and where they are then.
func (e *etcdData) keep() (command, kept string) {
	kept = unused(e.root, EtcdKeptName)
	return "mv " + cli.Word(filepath.Join(e.root, "member")) + " " + cli.Word(kept), kept
}

// inTheWay returns the error of a command that would write into the directory.
func (e *etcdData) inTheWay() error {
	if e.root != e.given {
		return cli.Usagef("the directory %s has files of etcd; name another one with --data-dir", e.given)
	}
	command, kept := e.keep()
	return cli.Usagef("the data directory %s is one of etcd; name another one with --data-dir. Or stop etcd and move its files aside, after which its database is %s:\n  %s",
		e.given, filepath.Join(kept, "snap", "db"), command)
}

// RefuseEtcdData returns the commands for the move if a server is started on data of etcd. It
// changes nothing, and must be called before anything is written in the data directory.
// name is that of the server, and walDir is its --wal-dir; both may be empty. A server that
// joins gets its data from the cluster, so what etcd has left does not matter.
func RefuseEtcdData(dataDir, name, walDir string, joins bool) error {
	e := findEtcd(dataDir)
	if e == nil && joins {
		return nil
	}
	if e == nil {
		return refuseHalfMoved(dataDir, name, walDir)
	}
	if e.root == e.given && Exists(e.root, "identity") {
		move, _ := e.keep()
		return cli.Usagef("the data directory %s has data of both Veche and etcd; nothing was changed. If etcd was started here by mistake, move its files aside:\n  %s\n"+
			"If etcd's data are the current ones, move them into a directory of their own, and start with that", dataDir, move)
	}
	var commands []string
	dir, db, start := e.root, e.db, "as before"
	if dir != "" {
		move, kept := e.keep()
		if commands = append(commands, move); db != "" {
			db = filepath.Join(kept, "snap", "db")
		}
	} else {
		dir = e.given + ".veche"
	}
	if dir != e.given {
		start = "with " + cli.FlagText("data-dir", dir)
	}
	return cli.Usagef("the data directory %s is one of etcd; nothing was changed. %s", dataDir, moveText(name, commands, db, dir, start))
}

// refuseHalfMoved refuses a directory without data that etcd has used, or whose data were set aside. The
// server would start empty, or even found a cluster.
func refuseHalfMoved(dataDir, name, walDir string) error {
	dir, err := filepath.Abs(dataDir)
	if err != nil || Exists(dir, "identity") {
		return nil // the server reads it
	}
	if aside := currentAside(dir); len(aside) > 0 {
		return cli.Usagef("the data directory %s has no data, since this server's files were set aside for a restore or a replacement that did not finish. "+
			"To start empty, move that folder elsewhere. To start with those files again:\n  mv %s/* %s", dataDir, cli.Word(aside[0]), cli.Word(dir))
	}
	const rejoin = "etcdctl member remove, etcdctl member add, and start this server with the settings that this prints"
	folders := keptFolders(dir)
	for _, folder := range slices.Backward(folders) {
		if !outdated(folder) {
			return cli.Usagef("the data directory %s has etcd's files in %s, and they are not restored yet; to start without them, move them elsewhere. "+
				"If the cluster has moved to Veche before, they are outdated: run %s. %s",
				dataDir, filepath.Base(folder), rejoin, moveText(name, nil, filepath.Join(folder, "snap", "db"), dir, "as before"))
		}
	}
	if len(folders) > 0 {
		return cli.Usagef("the data directory %s has lost this server's data. etcd's files in %s are outdated, since Veche has served here after them. "+
			"If other members run, replace this one: run %s. If none has data, use the newest backup. To start empty, move that folder elsewhere",
			dataDir, filepath.Base(folders[0]), rejoin)
	}
	if walDir != "" && hasEtcdLog(walDir) {
		return cli.Usagef("--wal-dir %s has the log of etcd, and the data directory %s has no data; to start empty, move the log elsewhere. %s",
			walDir, dataDir, moveText(name, nil, "", dir, "as before"))
	}
	return nil
}

// moveText describes a move that ends with the restore of db into dir.
func moveText(name string, commands []string, db, dir, start string) string {
	program, link := programWord()
	commands = append(append(link, commands...), fmt.Sprintf("%s restore %s %s %s --keep-members",
		program, cli.Word(cmp.Or(db, "SNAPSHOT")), "--name="+cli.Word(cmp.Or(name, "NAME")), cli.FlagText("data-dir", dir)))
	which := "The file db has what this member had applied. If others took writes after it stopped, or it crashed, start etcd again, and restore the file of"
	if db == "" {
		which = "etcd's database is not here; SNAPSHOT is its member/snap/db, or the file of"
	}
	return fmt.Sprintf("To move the data, stop the clients, then etcd on all machines, and run on each, as the server's user:\n  %s\nThen start the servers %s.\n%s\n  etcdctl snapshot save etcd.db",
		strings.Join(commands, " &&\n  "), start, which)
}

// programWord returns how a shell calls this program as veche, and the command that it needs first, if any.
func programWord() (word string, link []string) {
	self, err := os.Executable()
	if _, missing := exec.LookPath("veche"); err != nil || missing == nil {
		return "veche", nil
	}
	if filepath.Base(self) != "etcd" {
		return cli.Word(self), nil
	}
	return "./veche", []string{"ln -s " + cli.Word(self) + " veche"}
}
