package beam

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Family is a process and all that it starts, such as a node and its steward.
type Family struct {
	First *os.Process
	Input io.Writer     // open as long as the caller lives
	Gone  chan struct{} // closed when no process has the output open any longer

	cmd         *exec.Cmd
	descendants map[int]relative // as far as Survey has seen them
}

type relative struct {
	*os.Process // on Linux a pidfd, so a reused pid gets no signal
	program     string
}

// Launch starts a command in a process group of its own, and passes its output to line.
func Launch(cmd *exec.Cmd, line func(string)) (*Family, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	cmd.Stdout, cmd.Stderr = w, w
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setpgid = true
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	f := &Family{First: cmd.Process, Input: input, Gone: make(chan struct{}), cmd: cmd, descendants: map[int]relative{}}
	go func() {
		defer close(f.Gone)
		defer r.Close()
		for lines := bufio.NewScanner(r); lines.Scan(); {
			line(lines.Text())
		}
	}()
	return f, nil
}

// Survey adds the present descendants to the family.
func (f *Family) Survey() error {
	out, err := exec.Command("ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "comm=").Output()
	if err != nil {
		return fmt.Errorf("ps: %w", err)
	}
	children, programs := map[int][]int{}, map[int]string{}
	for line := range strings.Lines(string(out)) {
		var pid, parent int
		var program string
		if _, err := fmt.Sscan(line, &pid, &parent, &program); err == nil {
			children[parent], programs[pid] = append(children[parent], pid), filepath.Base(program)
		}
	}
	for todo := children[f.First.Pid]; len(todo) > 0; todo = append(todo[1:], children[todo[0]]...) {
		if _, known := f.descendants[todo[0]]; !known {
			p, err := os.FindProcess(todo[0])
			if err != nil {
				return err
			}
			f.descendants[p.Pid] = relative{p, programs[p.Pid]}
		}
	}
	return nil
}

// Steward returns the steward of an Erlang node, after a Survey.
func (f *Family) Steward() (*os.Process, error) {
	for _, r := range f.descendants {
		if r.program == "veche" && r.Signal(syscall.Signal(0)) == nil {
			return r.Process, nil
		}
	}
	return nil, fmt.Errorf("find the steward of process %d", f.First.Pid)
}

// Descendant returns a process that a Survey has seen.
func (f *Family) Descendant(pid int) (*os.Process, error) {
	r, ok := f.descendants[pid]
	if !ok {
		return nil, fmt.Errorf("find descendant %d: %w", pid, os.ErrProcessDone)
	}
	return r.Process, nil
}

// SignalAll signals the first process and then the others, of which some may have exited.
func (f *Family) SignalAll(sig syscall.Signal) {
	_ = f.First.Signal(sig)
	for _, r := range f.descendants {
		_ = r.Signal(sig)
	}
}

// Freeze stops all processes, like the loss of their machine.
func (f *Family) Freeze() error {
	err := f.Survey()
	f.SignalAll(syscall.SIGSTOP)
	return err
}

// End kills the first process, waits for the others to exit, and kills those that remain.
func (f *Family) End(timeout time.Duration) error {
	err := f.Survey()
	_ = f.First.Kill()
	if timeout > 0 {
		f.SignalAll(syscall.SIGCONT)
		select {
		case <-f.Gone:
		case <-time.After(timeout):
		}
	}
	f.SignalAll(syscall.SIGKILL)
	_ = f.cmd.Wait()
	select {
	case <-f.Gone:
	case <-time.After(time.Minute):
		err = fmt.Errorf("a descendant of process %d still runs", f.First.Pid)
	}
	for _, r := range f.descendants {
		_ = r.Release()
	}
	return err
}
