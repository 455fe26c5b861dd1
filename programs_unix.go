//go:build linux || darwin || freebsd || openbsd

package veche

import (
	"os/exec"
	"sync"
	"time"

	"veche/internal/pgroup"
	"veche/internal/process"
)

// termPrograms are those that Term.Start has started.
type termPrograms struct {
	groups pgroup.Groups

	mu     sync.Mutex        // guards: marked
	marked *process.Programs // nil until the first start, and after the end
}

func (p *termPrograms) start(cmd *exec.Cmd) error {
	before := process.Now()
	err := p.groups.Start(cmd, func(program pgroup.Program) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !process.Guarded {
			return nil
		}
		if p.marked == nil {
			p.marked = &process.Programs{Mark: process.NewMark(), Since: before}
		}
		_ = p.marked.Add(program) // without a mark, its group is still killed
		time.AfterFunc(process.ReviewEvery, p.review)
		return nil
	})
	if err == pgroup.ErrKilled {
		return ErrDeposed
	}
	return err
}

func (p *termPrograms) review() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.marked != nil {
		p.marked.Review()
	}
}

// kill kills the programs and their descendants, and waits for at most some time until they have ended.
func (p *termPrograms) kill(within time.Duration) {
	p.groups.Kill()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.marked != nil {
		p.marked.Kill(within) // a process that takes longer is stuck in the kernel, and will not run again
		p.marked = nil
	}
}
