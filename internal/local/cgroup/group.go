package cgroup

import (
	"fmt"
	"os"
	"path/filepath"

	"veche/internal/sys/cgroupfs"
)

// A Group is a control group for memory, within which each run of a server gets its own.
// The zero value means that this process may not make one.
type Group struct {
	dir  string
	file string // the name of the file for the limit
}

// Make makes a group of version 1 or 2 within that of this process, if it may.
func Make() Group {
	own, _ := cgroupfs.Own(os.DirFS("/")) // without the file there are no groups
	for _, v := range []struct{ controller, root, file string }{
		{"memory", "/sys/fs/cgroup/memory", "memory.limit_in_bytes"},
		{"", "/sys/fs/cgroup", "memory.max"},
	} {
		at, member := own[v.controller]
		if !member {
			continue
		}
		parent := filepath.Join(v.root, at)
		if _, err := os.Stat(filepath.Join(parent, "cgroup.procs")); err != nil {
			continue
		}
		dir, err := os.MkdirTemp(parent, "veche-")
		if err != nil {
			continue
		}
		_ = os.WriteFile(filepath.Join(dir, "cgroup.subtree_control"), []byte("+memory"), 0o600) // version 2 only
		if _, err := os.Stat(filepath.Join(dir, v.file)); err == nil {
			return Group{dir, v.file}
		}
		os.Remove(dir)
	}
	return Group{}
}

// Starter returns a command that runs its arguments with a limit of memory.
func (g Group) Starter(limit int64) ([]string, error) {
	if g.dir == "" {
		return []string{"env", fmt.Sprint("GOMEMLIMIT=", limit/10*9)}, nil // what a server sets in a container
	}
	dir, err := os.MkdirTemp(g.dir, "server")
	if err != nil {
		return nil, err
	}
	return []string{"sh", "-c", `unset GOMEMLIMIT; echo $$ > "$0/cgroup.procs" && exec "$@"`, dir},
		os.WriteFile(filepath.Join(dir, g.file), fmt.Append(nil, limit), 0o600)
}

// Remove removes the group, in which nothing may run any more.
func (g Group) Remove() {
	if g.dir == "" {
		return
	}
	inner, _ := filepath.Glob(filepath.Join(g.dir, "server*"))
	for _, dir := range append(inner, g.dir) {
		os.Remove(dir)
	}
}

// Limiter returns what enforces a limit: "cgroup", or "GOMEMLIMIT" for the zero value.
func (g Group) Limiter() string {
	if g.dir == "" {
		return "GOMEMLIMIT"
	}
	return "cgroup"
}
