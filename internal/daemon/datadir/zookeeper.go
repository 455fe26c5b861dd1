package datadir

import (
	"cmp"
	"path/filepath"

	"veche/internal/daemon/cli"
	"veche/internal/protocols/zkfile"
)

// RefuseZooKeeperData returns the command for the move if a directory has ZooKeeper's files, and none of a server. It
// changes nothing. name is that of the server, and may be empty.
func RefuseZooKeeperData(dir, name string) error {
	if !zkfile.Holds(dir) || Exists(dir, "identity") {
		return nil
	}
	name = cmp.Or(name, "NAME")
	to := filepath.Clean(dir)
	if filepath.Base(to) == zkfile.Folder {
		to = filepath.Dir(to)
	}
	if abs, err := filepath.Abs(to); err == nil {
		to = abs
	}
	return cli.Usagef("the data directory %s is one of ZooKeeper; nothing was changed. Stop all its members, import it into another directory, and start with that:\n"+
		"  veche restore %s --name %s --data-dir %s\n"+
		"For several members, add --initial-cluster; see docs/operate/migrating.md#from-zookeeper",
		dir, cli.Word(dir), name, cli.Word(to+".veche"))
}
