package cluster

import (
	"errors"
	"os/exec"
	"runtime"
)

// Process is one run of a program.
type Process struct {
	Cmd  *exec.Cmd
	Done chan struct{} // closed when it has ended
	Err  error         // how it ended; valid after Done
}

// Started returns the process of a command that was started.
func Started(cmd *exec.Cmd) *Process {
	p := &Process{Cmd: cmd, Done: make(chan struct{})}
	go func() {
		p.Err = cmd.Wait()
		close(p.Done)
	}()
	return p
}

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.Done:
		return true
	default:
		return false
	}
}

type spawn struct {
	cmd   *exec.Cmd
	reply chan error
}

// spawnLoop starts processes, all from one thread: Linux kills a child whose
// parent thread ends, and a thread of Go's may end at any time otherwise.
func (c *Cluster) spawnLoop() {
	runtime.LockOSThread()
	for {
		select {
		case s := <-c.spawns:
			s.reply <- s.cmd.Start()
		case <-c.ended:
			return
		}
	}
}

// launch starts a process that ends with this one.
func (c *Cluster) launch(cmd *exec.Cmd) (*Process, error) {
	cmd.SysProcAttr = childAttributes()
	s := spawn{cmd, make(chan error, 1)}
	select {
	case c.spawns <- s:
	case <-c.ended:
		return nil, errors.New("the cluster has ended")
	}
	if err := <-s.reply; err != nil {
		return nil, err
	}
	return Started(cmd), nil
}
