package process

import (
	"os"
	"slices"
)

// holdScript runs its arguments once its standard input has ended.
const holdScript = `read -r _; exec "$@" </dev/null`

// StartAside is Start for a program without input that is no part of the gate's command. It has a mark of its own from
// its first instruction, by which Descendants knows its orphans. Those that have lost it count as the command's.
func (f *Family) StartAside(s Start) (*Child, error) {
	held, release, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer held.Close()
	defer release.Close()
	s.Path, s.Args = "/bin/sh", slices.Concat([]string{"sh", "-c", holdScript, "sh", s.Path}, s.Args[1:])
	s.Files = slices.Concat([]*os.File{held}, s.Files[1:])
	c, err := f.Start(s)
	if err != nil {
		return nil, err
	}
	f.mu.Lock() // so that the id is not reused meanwhile
	defer f.mu.Unlock()
	if f.children[c.pid] == c {
		_ = f.enclosure.Mark.aside().set(c.pid) // Gate.Unmarked has the cause
	}
	return c, nil
}
