//go:build system

package veche

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

var (
	backupMiB    = flag.Int64("backup-mib", 72, "size of the backup that is restored in bounded memory")
	backupLogMiB = flag.Int("backup-log-mib", 8, "Config.MaxLogBytes meanwhile; 0 for the default")
)

// heapMeter keeps the largest live heap that it has seen.
type heapMeter struct {
	mu   sync.Mutex // guards: peak
	peak int64
}

func (h *heapMeter) look() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	h.peak = max(h.peak, int64(s.HeapAlloc))
	return h.peak
}

// blank is a state of so many zeros. It measures the heap whenever it is saved or restored.
type blank struct {
	size  int64
	heap  *heapMeter
	saved atomic.Int64
}

func (b *blank) Apply(Entry) (any, error) { return b.size, nil }

func (b *blank) Snapshot() func(io.Writer) error {
	b.heap.look()
	b.saved.Add(1)
	size := b.size
	return func(w io.Writer) (err error) {
		zeros := make([]byte, 64<<10)
		for ; size > 0 && err == nil; size -= int64(len(zeros)) {
			_, err = w.Write(zeros)
		}
		return err
	}
}

func (b *blank) Restore(r io.Reader) (err error) {
	b.heap.look()
	b.size, err = io.Copy(io.Discard, r)
	return err
}

// Goal: the memory of a restore depends on the limit of the log, and not on the backup or the state.
// Method: real files; the live heap is measured at each snapshot and each Restore, also of a start
// from a snapshot that has most of the backup.
func TestRestore_InBoundedMemory(t *testing.T) {
	size, heap := *backupMiB<<20, new(heapMeter)
	size /= int64(unlessShort(1, 6))
	runtime.GC() // a second one empties the pools of earlier tests
	c, before := bed.Real(t, "a"), heap.look()
	cfg := Config{Found: true, MaxLogBytes: *backupLogMiB << 20}
	c.Peers["a"] = "127.0.0.1:0" // founds at once
	machine := &blank{size: size, heap: heap}
	n := c.Open("a", machine, cfg)
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(n.Snapshot(t.Context(), w)) }()
	file := bufio.NewReader(r)
	_, err := file.Peek(1) // the state is captured
	succeed(t, err)
	succeed(t, n.Read(t.Context(), func() { machine.size = min(size/3, 24<<20) }))
	succeed(t, n.Restore(t.Context(), file))
	saved := machine.saved.Load()
	succeed(t, n.Close(t.Context()))
	n = nil // with its log
	n = c.Open("a", &blank{heap: heap}, cfg)
	if got, err := n.Propose(t.Context(), nil); got != size || err != nil {
		t.Errorf("the state has %v bytes, %v", got, err)
	}
	log := min(int64(n.host.Status().LogBytesMax), max(int64(cfg.snapshotBytes(nil))*5/4, size/8)+trailBytes)
	used, allowed := (heap.look()-before)>>20, 2*log>>20+8
	report := fmt.Sprintf("a backup of %d MiB took %d MiB of heap, of %d allowed, and %d captures", size>>20, used, allowed, saved)
	if t.Log(report); used > allowed || saved < 3 {
		t.Fail()
	}
}
