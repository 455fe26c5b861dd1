package process

import (
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Roots are processes below which a kill may be refused. The zero value has none.
type Roots struct {
	started map[int]time.Duration // by id; the time tells a process from a later one
	pruneAt int                   // the size at which those that have ended are dropped
}

// Add adds a process, unless it has ended.
func (r *Roots) Add(pid int) {
	if r.started == nil {
		r.started = map[int]time.Duration{}
	}
	if len(r.started) >= r.pruneAt {
		r.prune()
	}
	if s, err := readStat(pid, pid); err == nil {
		r.started[pid] = s.started
	}
}

// Foreign returns the roots and their descendants that run, and that no signal from here reaches. They
// become roots, so that they are found again after their parents have been killed.
func (r *Roots) Foreign() []int {
	r.prune()
	childrenOf, foreign := childLister(), map[int]bool{}
	for queue := slices.Collect(maps.Keys(r.started)); len(queue) > 0; queue = append(queue[1:], childrenOf(queue[0])...) {
		if pid := queue[0]; unix.Kill(pid, 0) == unix.EPERM && !exited(pid) {
			foreign[pid] = true
			r.Add(pid)
		}
	}
	return slices.Sorted(maps.Keys(foreign))
}

func (r *Roots) prune() {
	maps.DeleteFunc(r.started, func(pid int, started time.Duration) bool {
		s, err := readStat(pid, pid)
		return err != nil || s.started != started
	})
	r.pruneAt = 2 * len(r.started)
}
