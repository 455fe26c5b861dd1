package process

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"veche/internal/sys/pgroup"
)

// GateArg is the first argument with which this program must call PassGate.
const GateArg = "elect-gate"

// Gate is a process that waits, and then becomes a command. So the command's process group exists,
// and is tied to this process, before the command's first instruction.
type Gate struct {
	*Child
	Unmarked error // why the command has no mark; nil if it has one

	opener *os.File
	kill   func() // nil after Close
}

// NewGate starts a gate for a command in an enclosure, with the standard files of this process.
func (f *Family) NewGate(path string, args []string, e Enclosure) (*Gate, error) {
	program, err := self()
	if err != nil {
		return nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	g := &Gate{opener: w}
	g.Child, err = f.Start(Start{
		Path: program, Args: append([]string{os.Args[0], GateArg, path}, args...), Env: os.Environ(),
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr, r}, Cgroup: e.Cgroup,
	})
	if err == nil {
		g.kill, err = pgroup.Tie(g.pid)
	}
	if err != nil {
		w.Close()
		removeCgroup(e.Cgroup)
		return nil, err
	}
	g.Unmarked = e.Mark.set(g.pid)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.enclosure = e
	return g, nil
}

// Open lets the command run with more variables, each NAME=VALUE. It fails if the gate has ended.
func (g *Gate) Open(env ...string) error {
	_, err := io.WriteString(g.opener, strings.Join(env, "\x00")+"\x00")
	return errors.Join(err, g.opener.Close())
}

// Close kills the process group.
func (g *Gate) Close() {
	if g.kill != nil {
		g.opener.Close()
		g.kill()
		g.kill = nil
	}
}

// PassGate is the program of a gate; args follow GateArg. It returns an exit code unless it has
// become the command.
func PassGate(args []string) int {
	opener := os.NewFile(3, "gate")
	text, err := io.ReadAll(opener)
	opener.Close()
	variables, opened := strings.CutSuffix(string(text), "\x00")
	if err != nil || !opened || len(args) < 2 {
		return 1
	}
	for v := range strings.SplitSeq(variables, "\x00") {
		name, value, _ := strings.Cut(v, "=")
		if err := os.Setenv(name, value); err != nil {
			return 1
		}
	}
	path, argv := args[0], args[1:]
	err = syscall.Exec(path, argv, os.Environ())
	if err == syscall.ENOEXEC && isText(path) { // a script without #!, which execvp also runs
		err = syscall.Exec("/bin/sh", append([]string{"sh", path}, argv[1:]...), os.Environ())
	}
	fmt.Fprintf(os.Stderr, "veche: %q cannot be run: %v\n", argv[0], err)
	return ExitCodeOf(err)
}
