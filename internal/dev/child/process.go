package child

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// exitMark follows the last byte that a process has written to a pipe. Its descendants may keep the pipe open.
const exitMark = "\x00the process has exited\n"

// A Process is one run of a program.
type Process struct {
	*exec.Cmd
	// In, Out and Log are its standard input, output and error, unless the command had its own.
	In       io.WriteCloser
	Out, Log *Lines
	// Ended is closed when it has exited, and Out and Log have all that it wrote.
	Ended chan struct{}

	t      testing.TB
	name   string
	pipes  []*os.File     // the ends to which it writes
	unread sync.WaitGroup // the pipes that are not yet read up to exitMark
}

// Start starts a command.
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	return NewTimeline(t).Start(filepath.Base(cmd.Path), cmd)
}

// Start starts a command, whose lines appear on the time line under a name.
func (h *Timeline) Start(name string, cmd *exec.Cmd) *Process {
	t := h.t
	t.Helper()
	p := &Process{Cmd: cmd, t: t, name: name, Out: h.Lines(name), Log: h.Lines(name), Ended: make(chan struct{})}
	if cmd.Stdin == nil {
		var err error
		p.In, err = cmd.StdinPipe()
		testenv.Check(t, err)
	}
	p.collect(&cmd.Stdout, p.Out)
	p.collect(&cmd.Stderr, p.Log)
	h.Add(name, fmt.Sprintf("runs %q", cmd.Args))
	started := make(chan error)
	go func() {
		defer close(p.Ended)
		p.run(started)
		h.Add(name, "has ended: "+cmd.ProcessState.String())
	}()
	testenv.Check(t, <-started)
	t.Cleanup(p.Kill)
	return p
}

// Runs reports whether the process has not ended yet.
func (p *Process) Runs() bool {
	select {
	case <-p.Ended:
		return false
	default:
		return true
	}
}

// Say writes a line to its input.
func (p *Process) Say(line string) {
	p.t.Helper()
	_, err := io.WriteString(p.In, line+"\n")
	testenv.Check(p.t, err)
}

// Signal sends it a signal.
func (p *Process) Signal(sig os.Signal) {
	p.t.Helper()
	testenv.Check(p.t, p.Process.Signal(sig))
}

// Kill kills it, if it still runs, and waits for its end. Any goroutine may call it.
func (p *Process) Kill() {
	_ = p.Process.Kill() // it may have ended
	<-p.Ended
}

// Exit waits for its end, and returns its exit code. That is -1 if a signal has ended it.
func (p *Process) Exit() int {
	p.t.Helper()
	select {
	case <-p.Ended:
	case <-time.After(Timeout):
		p.t.Fatalf("%s does not exit", p.name)
	}
	return p.ProcessState.ExitCode()
}

// MustExit ends the test unless the process exits with a code.
func (p *Process) MustExit(want int) {
	p.t.Helper()
	if got := p.Exit(); got != want {
		p.t.Fatalf("%s has exited with %d, want %d", p.name, got, want)
	}
}

// run starts the process, reports that, and waits for its end and its output.
func (p *Process) run(started chan<- error) {
	runtime.LockOSThread() // the process dies with this thread
	defer runtime.UnlockOSThread()
	dieWithParent(p.Cmd)
	err := p.Start()
	if started <- err; err == nil {
		_ = p.Wait() // ProcessState has the result
	}
	for _, w := range p.pipes {
		for _, err := w.WriteString(exitMark); err != nil; _, err = w.WriteString(exitMark) {
			time.Sleep(time.Millisecond) // the pipe is full, and the process has made it non-blocking
		}
		w.Close()
	}
	p.unread.Wait()
}

// collect copies an output of the process to lines, unless the command sends it elsewhere.
func (p *Process) collect(output *io.Writer, lines *Lines) {
	if *output != nil {
		lines.End()
		return
	}
	r, w, err := os.Pipe()
	testenv.Check(p.t, err)
	*output, p.pipes = w, append(p.pipes, w)
	p.unread.Add(1)
	go func() {
		defer lines.End()
		defer r.Close()
		for in := bufio.NewReader(r); ; {
			line, err := in.ReadString('\n')
			line, exited := strings.CutSuffix(line, exitMark)
			if line != "" {
				_, _ = io.WriteString(lines, line) // never fails
			}
			if exited {
				p.unread.Done()
			} else if err != nil {
				return
			}
		}
	}()
}
