package memory

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"math"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"veche/internal/consensus/capacity"
	"veche/internal/sys/cgroupfs"
	"veche/internal/sys/lazytimer"
)

const (
	// A limit that changes by less than one of changeParts is kept, since the memory of a virtual machine varies.
	changeParts = 100
)

// The origins of a Limit.
const (
	FromVariable = "GOMEMLIMIT"
	FromGroup    = "cgroup"
	FromMachine  = "machine"
	FromNothing  = "none"
	fromSharing  = "shared"
)

// A Limit is the memory that the process may use. The zero value means that it is not known.
type Limit struct {
	// Bytes is what the Go runtime may use, and Origin what determines that.
	Bytes  int64
	Origin string
	// Fatal is the memory at which the kernel ends the process; 0 if that is not known.
	Fatal int64

	setting *setting // nil unless it is from Enforce
}

// A setting is the present limit of a process. The copies of a Limit share it, so their methods follow it.
type setting struct {
	variable int64 // GOMEMLIMIT, or 0
	now      atomic.Pointer[division]
}

type division struct {
	limit  Limit
	shares capacity.Shares
}

func newSetting(l Limit, variable int64) *setting {
	s := &setting{variable: variable}
	s.set(l)
	return s
}

func (s *setting) set(l Limit) { s.now.Store(&division{l, capacity.Divide(l.Bytes)}) }

// Enforce finds the limit, and has the garbage collector keep to it. The fields of the result stay as
// they are. Its methods use what Follow has found last.
func Enforce() Limit { return enforce(os.DirFS("/")) }

func enforce(root fs.FS) Limit {
	variable := fromVariable()
	l, _ := find(variable, root, groupMounts(root)) // what cannot be read is not known
	l.setting = newSetting(l, variable)
	l.tellRuntime(0)
	return l
}

// Shared returns the limit of a member that shares its process. It is divided like any other, but is
// neither enforced nor compared with the heap.
func Shared(bytes int64) Limit { return Limit{Bytes: bytes, Origin: fromSharing} }

// Find returns the limit.
func Find() Limit {
	root := os.DirFS("/")
	l, _ := find(fromVariable(), root, groupMounts(root)) // what cannot be read is not known
	return l
}

// Now returns the present limit.
func (l Limit) Now() Limit {
	if l.setting == nil {
		return l
	}
	return l.setting.now.Load().limit
}

// Follow enforces the limit anew whenever it changes, as that of a container can, and then calls changed.
// It returns when ctx ends. l must be from Enforce.
func (l Limit) Follow(ctx context.Context, every time.Duration, changed func(now Limit)) {
	root := os.DirFS("/")
	for mounts, counted := groupMounts(root), int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(lazytimer.UntilBeat(every)):
			if l.refresh(root, mounts) {
				changed(l.Now())
				counted = 0
			}
			if outside := outsideGo(root); max(outside-counted, counted-outside) > outsideStep {
				l.Now().tellRuntime(outside)
				counted = outside
			}
		}
	}
}

// refresh enforces the limit anew, and reports whether it has changed. The limit stays if a file cannot
// be read, as when the process has no descriptor left.
func (l Limit) refresh(root fs.FS, mounts []cgroupfs.Mount) bool {
	near := func(a, b int64) bool { return max(a-b, b-a) <= a/changeParts }
	now, err := find(l.setting.variable, root, mounts)
	if was := l.Now(); err != nil || near(was.Bytes, now.Bytes) && near(was.Fatal, now.Fatal) {
		return false
	}
	l.setting.set(now)
	now.tellRuntime(0)
	return true
}

// tellRuntime sets the limit of the garbage collector. That leaves room for the engine, which allocates
// outside of Go's heap if the program was built with cgo, or for the bytes that were found there if they
// are more. GOMEMLIMIT is taken as it is.
func (l Limit) tellRuntime(outside int64) {
	if l.Origin == FromVariable {
		debug.SetMemoryLimit(l.Bytes)
	} else {
		debug.SetMemoryLimit(max(l.Bytes-max(capacity.Divide(l.Bytes).Engine, outside), l.Bytes/2))
	}
}

// outsideStep is the change of outsideGo for which the runtime is stopped to get a new limit.
const outsideStep = 2 << 20

// outsideGo returns the memory of the process that the Go runtime does not count, or 0 if that is not known.
func outsideGo(root fs.FS) int64 {
	var all, resident, ofFiles int64
	pages, _ := fs.ReadFile(root, "proc/self/statm") // only Linux has it
	_, _ = fmt.Sscan(string(pages), &all, &resident, &ofFiles)
	return max((resident-ofFiles)*int64(os.Getpagesize())-inUse(), 0)
}

// fromVariable returns GOMEMLIMIT as the runtime has it, or 0.
func fromVariable() int64 {
	if os.Getenv("GOMEMLIMIT") == "" {
		return 0
	}
	return debug.SetMemoryLimit(-1)
}

// find returns the limit, and an error if a file that exists cannot be read. root is the file system.
func find(variable int64, root fs.FS, mounts []cgroupfs.Mount) (Limit, error) {
	group, groupErr := groupLimit(root, mounts)
	machine, machineErr := machineBytes(root)
	return least(variable, group, machine), cmp.Or(groupErr, machineErr)
}

// OfContainer returns the limit of a process in a control group of a size.
func OfContainer(bytes int64) Limit { return least(0, bytes, 0) }

// least returns the limit that results from GOMEMLIMIT, the control group and the machine, each
// of which is 0 if it is not known.
func least(variable, group, machine int64) Limit {
	l := Limit{Bytes: math.MaxInt64, Origin: FromNothing}
	lower := func(bytes, fatal int64, origin string) {
		if bytes > 0 && bytes < l.Bytes {
			l.Bytes, l.Origin = bytes, origin
		}
		if fatal > 0 && (l.Fatal == 0 || fatal < l.Fatal) {
			l.Fatal = fatal
		}
	}
	lower(variable, 0, FromVariable)
	lower(group/10*9, group, FromGroup)      // the rest is for what Go does not count
	lower(machine/4*3, machine, FromMachine) // and for the kernel and other programs
	return l
}
