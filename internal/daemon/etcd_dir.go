package daemon

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"veche/internal/cli"
	"veche/wal"
)

// A data directory of etcd has member/snap/db and, unless it has --wal-dir, member/wal. The move
// renames member, since the directory itself may be a mount point, and restores beside it.
const etcdKeptName = "before-veche"

var etcdLogName = regexp.MustCompile(`^[0-9a-f]{16}-[0-9a-f]{16}\.wal$`)

// keptOfEtcd reports whether a file of a data directory is what etcd had there before a move.
func keptOfEtcd(name string) bool { return strings.HasPrefix(name, etcdKeptName) }

// besideEtcd is a file system in which a directory that etcd was moved out of counts as empty,
// whatever else its set-up keeps there. The certificates of --auto-tls and claimedName may be in any.
type besideEtcd struct{ wal.FS }

func (b besideEtcd) List(dir string) ([]string, error) {
	names, err := b.FS.List(dir)
	moved := slices.ContainsFunc(names, keptOfEtcd)
	return slices.DeleteFunc(names, func(name string) bool {
		return name == fixturesName || name == claimedName || moved && !ownFile(name)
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
	isMember := func(dir string) bool { return exists(dir, "snap", "db") || hasEtcdLog(filepath.Join(dir, "wal")) }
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
	if exists(member, "snap", "db") {
		e.db = filepath.Join(member, "snap", "db")
	}
	if filepath.Base(member) == "member" {
		e.root = filepath.Dir(member)
	}
	return e
}

func exists(path ...string) bool {
	_, err := os.Lstat(filepath.Join(path...))
	return err == nil
}

// hasEtcdLog reports whether a directory has files of etcd's write-ahead log.
func hasEtcdLog(dir string) bool {
	files, _ := os.ReadDir(dir) // one that cannot be read is refused when it is opened
	return slices.ContainsFunc(files, func(f os.DirEntry) bool { return etcdLogName.MatchString(f.Name()) })
}

// keep returns the command that moves etcd's files aside, and where they are then.
func (e *etcdData) keep() (command, kept string) {
	kept = filepath.Join(e.root, etcdKeptName)
	for n := 2; exists(kept); n++ {
		kept = filepath.Join(e.root, fmt.Sprintf("%s-%d", etcdKeptName, n))
	}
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

// refuseEtcdData returns the commands for the move if a server is started on data of etcd. It
// changes nothing, and must be called before anything is written in the data directory.
func (c *Config) refuseEtcdData() error {
	e := findEtcd(c.DataDir)
	if e == nil {
		return c.refuseHalfMoved()
	}
	if e.root == e.given && exists(e.root, "identity") {
		move, _ := e.keep()
		return cli.Usagef("the data directory %s has data of both Veche and etcd; nothing was changed. If etcd was started here by mistake, move its files aside:\n  %s\n"+
			"If etcd's data are the current ones, move them into a directory of their own, and start with that", c.DataDir, move)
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
	return cli.Usagef("the data directory %s is one of etcd; nothing was changed. %s", c.DataDir, c.moveText(commands, db, dir, start))
}

// refuseHalfMoved refuses a directory without data that etcd has used. The server would start
// empty, or even found a cluster.
func (c *Config) refuseHalfMoved() error {
	dir, err := filepath.Abs(c.DataDir)
	if err != nil || exists(dir, "identity") {
		return nil // whoAmI reads it
	}
	files, _ := os.ReadDir(dir) // checkDataDir reports one that cannot be read
	for _, f := range slices.Backward(files) {
		if keptOfEtcd(f.Name()) {
			return cli.Usagef("the data directory %s has etcd's files in %s, and they are not restored yet; to start without them, move them elsewhere. %s",
				c.DataDir, f.Name(), c.moveText(nil, filepath.Join(dir, f.Name(), "snap", "db"), dir, "as before"))
		}
	}
	if c.etcdWALDir != "" && hasEtcdLog(c.etcdWALDir) {
		return cli.Usagef("--wal-dir %s has the log of etcd, and the data directory %s has no data; to start empty, move the log elsewhere. %s",
			c.etcdWALDir, c.DataDir, c.moveText(nil, "", dir, "as before"))
	}
	return nil
}

// moveText describes a move that ends with the restore of db into dir.
func (c *Config) moveText(commands []string, db, dir, start string) string {
	program, link := programWord()
	commands = append(append(link, commands...), fmt.Sprintf("%s restore %s %s %s --keep-members",
		program, cli.Word(cmp.Or(db, "SNAPSHOT")), "--name="+cli.Word(cmp.Or(c.Name, "NAME")), cli.FlagText("data-dir", dir)))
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
