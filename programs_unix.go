//go:build linux || darwin || freebsd || openbsd

package veche

import (
	"cmp"
	"errors"
	"os/exec"
	"sync"
	"time"

	"veche/internal/sys/pgroup"
	"veche/internal/sys/process"
)

// termPrograms are those that Term.Start has started.
type termPrograms struct {
	node   *Node
	token  uint64
	groups pgroup.Groups
	warned sync.Once

	mu     sync.Mutex        // guards: marked
	marked *process.Programs // nil until the first start, and after the end
}

// prepare must precede the first start.
func (p *termPrograms) prepare(n *Node, token uint64) {
	p.node, p.token = n, token
	if n.transport == nil || !process.Guarded {
		return
	}
	// The tie of pgroup acts only when the memory of this process has been freed, and the next leader does not wait for that.
	p.groups.AlsoTie = func(group int) (func(), error) {
		kill, err := n.transport.Tie(group)
		if errors.Is(err, errors.ErrUnsupported) {
			p.warn(err)
			return func() {}, nil
		}
		return kill, err
	}
}

func (p *termPrograms) start(cmd *exec.Cmd) error {
	before := process.Now()
	err := p.groups.Start(cmd, func(program pgroup.Program) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !process.Guarded {
			p.warn(errors.New("only Linux kills it if this process dies"))
			return nil
		}
		if p.marked == nil {
			p.marked = &process.Programs{Mark: process.NewMark(), Since: before}
		}
		if err := cmp.Or(p.marked.Add(program), program.Unheld, pgroup.CheckTie(program.PID)); err != nil {
			p.warn(err) // the end of the term still kills its group
		}
		time.AfterFunc(process.ReviewEvery, p.review)
		return nil
	})
	if err == pgroup.ErrKilled {
		return ErrDeposed
	}
	return err
}

// warn logs the first reason in a term why a program is not fully guarded.
func (p *termPrograms) warn(why error) {
	p.warned.Do(func() {
		p.node.cfg.Logger.Warn("a program may outlive its term, since Veche cannot track it; have "+
			"the job end it", "err", why)
	})
}

func (p *termPrograms) review() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.marked != nil {
		p.marked.Review()
	}
}

// kill kills the programs and their descendants, and reports whether they have ended within a time.
func (p *termPrograms) kill(within time.Duration) bool {
	if p.groups.Kill() {
		p.node.cfg.Logger.Warn(pgroup.KilledText, "token", p.token, "to_prevent", pgroup.KilledRemedy)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.marked != nil && p.marked.Kill(within) {
		p.marked = nil
	}
	return p.marked == nil
}
