package testbed

import (
	"os"
	"path/filepath"
	"slices"

	"veche/internal/dev/testenv"
)

// Beside adds a member for a secondary process on the same machine. It has the same address, ports, keys and files, and
// its candidate has the same name. The first call must come before the machine has started a process.
func (m *Member) Beside(name string) *Member {
	m.c.Helper()
	if m.sharers == nil {
		if m.process != nil {
			m.c.Fatalf("%s has started before the first call of Beside", m)
		}
		m.sharers, m.root = &[]*Member{m}, m.c.link(m.root)
	}
	other := &Member{
		Name: name, IP: m.IP, Flags: slices.Concat([]string{"--name=" + m.Name}, m.Flags), Memory: m.Memory, Program: m.Program, Starter: m.Starter,
		Host: m.Host, ClockRate: m.ClockRate,
		c: m.c, ports: m.ports, disk: m.disk, root: m.c.link(m.files()), sharers: m.sharers,
	}
	*m.sharers, m.c.Members = append(*m.sharers, other), append(m.c.Members, other)
	return other
}

// files returns the directory with the member's files. Members that share one each reach it by a link of their own.
func (m *Member) files() string {
	dir, err := filepath.EvalSymlinks(m.root)
	testenv.Check(m.c, err)
	return dir
}

// moveTo changes the directory of the member, and of the running processes beside it. Its own latest process keeps the old one.
func (m *Member) moveTo(dir string) {
	if m.root = dir; m.sharers == nil {
		return
	}
	m.root = m.c.link(dir)
	for _, other := range *m.sharers {
		testenv.Check(m.c, os.Rename(m.c.link(dir), other.root))
	}
}

func (c *Cluster) link(dir string) string {
	name := filepath.Join(c.TempDir(), "files")
	testenv.Check(c, os.Symlink(dir, name))
	return name
}
