package process

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// Mark is a number that a process passes on to all its descendants, whatever they do to their
// session, environment and files. It is kept in a resource limit that Linux does not enforce.
//
// The upper bits are random, and name a steward. The lower bits tell the steward's terms apart.
type Mark uint64

const (
	// termsMax is how many marks a steward has.
	termsMax = 1 << 20
	// markBase is in every mark, so that no limit that was set in earnest is taken for one.
	markBase = 1 << 62
	// watchdogMark keeps a watchdog alive when its steward is killed as a part of another steward's job.
	watchdogMark Mark = 1<<63 - 1
)

// NewMark returns the first of termsMax consecutive marks that no process has.
func NewMark() Mark { return Mark(markBase | rand.Uint64N(markBase)).First() }

// First returns the first mark of the same steward.
func (m Mark) First() Mark { return m &^ (termsMax - 1) }

// aside returns the mark for what a steward with a command starts beside that.
func (m Mark) aside() Mark { return m.First() + 1 }

// Enclosure tells the processes of a steward's jobs from all others, even after the steward's death.
type Enclosure struct {
	Mark   Mark   // the first of the steward's marks
	Cgroup string // a directory that exists only while it is in use; empty for none
}

// NewEnclosure returns an enclosure whose cgroup is below that of this process. It creates nothing.
func NewEnclosure() Enclosure {
	mark := NewMark()
	return Enclosure{mark, cgroupFor(mark)}
}

// String returns the text for ParseEnclosure.
func (e Enclosure) String() string { return fmt.Sprintf("%d %s", e.Mark, e.Cgroup) }

// ParseEnclosure returns the enclosure of a text from String, and reports whether it is one.
func ParseEnclosure(text string) (Enclosure, bool) {
	number, cgroup, _ := strings.Cut(text, " ")
	mark, err := strconv.ParseUint(number, 10, 63)
	named := cgroup == "" || strings.HasSuffix(cgroup, fmt.Sprintf("-%x", mark))
	return Enclosure{Mark(mark), cgroup}, err == nil && mark >= markBase && mark%termsMax == 0 && named
}

// Remove removes the cgroup, and kills what is left in it.
func (e Enclosure) Remove() { removeCgroup(e.Cgroup) }

// Chase kills the processes of a command that have forked while Family.Kill read their lists. It does not wait for their end.
func (e Enclosure) Chase() {
	if !killCgroup(e.Cgroup) {
		killMarked(e.Mark, e.Mark, Now())
	}
}

// Sweep kills all processes in the enclosure, waits until none can run again, and removes the cgroup.
func (e Enclosure) Sweep() {
	killCgroup(e.Cgroup)
	killMarked(e.Mark, e.Mark+termsMax-1, 0)
	removeCgroup(e.Cgroup)
}
