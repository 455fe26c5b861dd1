package memory

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"runtime/metrics"

	"veche/internal/consensus/capacity"
)

// checkEvery is how much data a Load takes between two checks. Tiny keys need fifteen times as much
// memory.
const checkEvery = 64 << 10

// ErrTooLarge is wrapped by the error of a Load that has run out of memory.
var ErrTooLarge = errors.New("the data do not fit")

// A Load watches data that no quota has limited, such as that of a larger machine, being read into
// memory. It lets the process stop with a message before the kernel ends it without one.
type Load struct {
	limit         Limit
	before        int64 // memory in use when it began
	done, checked int64 // bytes of data
}

// Begin begins a Load.
func (l Limit) Begin() *Load { return &Load{limit: l, before: inUse()} }

// Add counts bytes of data, and reports whether there is memory for more.
func (l *Load) Add(bytes int) bool {
	if l.done += int64(bytes); l.done-l.checked < checkEvery {
		return true
	}
	l.checked = l.done
	// Indexes grow in steps, so a part of what is used beyond the data stays free.
	return l.limit.holds(func(used int64) int64 { return max(used-l.before-l.done, 0) / 5 })
}

// Holds reports whether the process survives allocating that many bytes.
func (l Limit) Holds(bytes int64) bool { return l.holds(func(int64) int64 { return bytes }) }

// holds is Holds for an amount that depends on the memory in use. It collects garbage before it
// returns false.
func (l Limit) holds(more func(used int64) int64) bool {
	l = l.Now()
	fits := func() bool {
		used := inUse()
		return used+more(used)+capacity.Divide(l.Bytes).Engine <= l.Fatal/20*19 // the rest is for the program's code and the kernel
	}
	if l.Fatal == 0 || fits() {
		return true
	}
	debug.FreeOSMemory()
	return fits()
}

// Err returns the error for a Load that has run out of memory with some bytes of data left.
func (l *Load) Err(left int64) error { return l.err(left, 1) }

// err is Err for data of which each byte takes at least factor bytes of memory.
func (l *Load) err(left int64, factor float64) error {
	used, limit := inUse(), l.limit.Now()
	need := float64(used+capacity.Divide(limit.Bytes).Engine) + float64(left)*max(factor, float64(used-l.before)/float64(max(l.done, 1)))
	need *= 1.5 // for the margins of holds, and for requests
	return fmt.Errorf("%w into the %d MiB of memory that this process has: give it about %d MiB; "+
		"it can do with less again once keys are deleted and the history is compacted", ErrTooLarge, limit.Fatal>>20, int64(need)>>20)
}

// Reader returns a reader of r that counts what it reads. If memory runs out, it skips the rest of r
// and returns Err.
func (l *Load) Reader(r io.Reader) io.Reader { return loadReader{l, r} }

type loadReader struct {
	load *Load
	r    io.Reader
}

func (r loadReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	if err != nil || r.load.Add(n) {
		return n, err
	}
	left, _ := io.Copy(io.Discard, r.r) // only for the estimate
	return 0, r.load.err(left, 0)       // large values go to disk
}

// Exceeded reports whether the process uses more than the limit even without garbage, as it can
// with a fragmented heap.
func (l Limit) Exceeded() bool {
	l = l.Now()
	over := func() bool { return l.Bytes > 0 && l.Origin != fromSharing && inUse()-l.Bytes > l.Bytes/64 }
	if !over() {
		return false
	}
	debug.FreeOSMemory()
	return over()
}

// Tight reports whether what the garbage collector last found in use comes near the limit.
func (l Limit) Tight() bool {
	l = l.Now()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return l.Bytes > 0 && l.Origin != fromSharing && int64(live[0].Value.Uint64()) > l.Bytes/3*2
}

// inUse returns the memory that the Go runtime has from the system, garbage included.
func inUse() int64 {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64())
}
