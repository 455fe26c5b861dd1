package process

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/sys/pgroup"
)

// execLooks is how often an empty environment is read. It is empty during an exec.
const execLooks = 10

// Add gives the mark to a program, and to what it has started so far. Review must follow.
func (p *Programs) Add(program pgroup.Program) error {
	if !procIsOurs() {
		return errors.New("only its process group will be killed, since /proc is missing or belongs to another PID namespace")
	}
	p.pending = append(p.pending, program)
	return p.mark(program)
}

// Review marks the children whose fork was under way when their parent was marked. It reports whether
// it must be called again.
func (p *Programs) Review() bool {
	for _, program := range p.pending {
		_ = p.mark(program) // Add has reported that
	}
	p.pending = nil
	return false
}

// Kill kills the programs and their descendants. It waits until none can run again, and reports whether
// that was within a time.
func (p *Programs) Kill(within time.Duration) bool {
	p.Review()
	maps.DeleteFunc(p.unmarked, func(pid int, started time.Duration) bool {
		s, err := readStat(pid, pid)
		return err == nil && s.started > started // the id was reused
	})
	return killAll(func(pid int) bool {
		chosen := markOf(pid) == p.Mark || p.ofUnmarked(pid)
		p.Struck = p.Struck || (chosen && lives(pid))
		return chosen
	}, Now()+within)
}

func (p *Programs) ofUnmarked(pid int) bool {
	if len(p.unmarked) == 0 {
		return false
	}
	s, err := readStat(pid, pid)
	return err == nil && (p.unmarked[pid] != 0 || p.unmarked[s.group] != 0 || p.unmarked[s.session] != 0)
}

// mark finds the descendants of a program by their group, session, parent or tag. It runs so soon after the
// program's start that the program's id cannot have been reused.
func (p *Programs) mark(program pgroup.Program) (failure error) {
	inherited := markOf(os.Getpid()) // if the application is itself a command of veche elect
	visit := func(pid int) {
		if mark := markOf(pid); mark != inherited && mark>>62 == markBase>>62 {
			return // it belongs to a term already
		}
		s, err := readStat(pid, pid)
		if err != nil || s.exiting || s.started < p.Since.Truncate(clockTick) {
			return
		}
		if pid == program.PID || s.group == program.PID || s.session == program.PID ||
			(s.parent != 0 && markOf(s.parent) == p.Mark) || hasTag(pid, program.Tag) {
			if err := p.Mark.set(pid); err != nil && !errors.Is(err, unix.ESRCH) {
				failure = fmt.Errorf("only its process group and its descendants will be killed, since it cannot be marked; "+
					"to run it as another user, start it through setpriv or a script: %w", err)
				if p.unmarked == nil {
					p.unmarked = map[int]time.Duration{}
				}
				p.unmarked[program.PID] = cmp.Or(p.unmarked[program.PID], s.started)
			}
		}
	}
	visit(program.PID) // before anything else, and so usually before its first fork
	walk(program.PID+1, visit)
	return failure
}

func hasTag(pid int, tag string) bool {
	for range execLooks {
		if tag == "" {
			break
		}
		variables, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		if err != nil || len(variables) > 0 {
			return bytes.Contains(variables, []byte(pgroup.TagVariable+"="+tag+"\x00"))
		}
		pause(exitPoll)
	}
	return false
}

// MayHaveStarted reports false if a process is certainly no program of the ancestor. A nil ancestor is
// one that cannot be watched, and whose process ids may be of another PID namespace.
func (a *Ancestor) MayHaveStarted(pid int) bool {
	if a == nil || pid == a.pid || pid == os.Getpid() {
		return false
	}
	for pid != a.pid {
		s, err := readStat(pid, pid)
		if err != nil {
			return true // it has ended, and may have left children
		}
		if pid = s.parent; pid == 0 {
			return a.dead() || readable([]int{a.pidfd}, 0) // then its children have another parent
		}
	}
	return true
}
