//go:build system

package veche

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

var (
	backupMiB     = flag.Int64("backup-mib", 72, "size of the backup that is restored in bounded memory")
	backupLogMiB  = flag.Int("backup-log-mib", 8, "Config.MaxLogBytes meanwhile; 0 for the default")
	backupMembers = flag.String("backup-members", "a", "the members that restore it")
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
	names, size, heap := strings.Fields(*backupMembers), *backupMiB<<20, new(heapMeter)
	size /= int64(unlessShort(1, 6))
	runtime.GC() // a second one empties the pools of earlier tests
	c, before := bed.Real(t, *backupMembers), heap.look()
	cfg := Config{Found: len(names) == 1, MaxLogBytes: *backupLogMiB << 20}
	if len(names) == 1 {
		c.Peers[names[0]] = "127.0.0.1:0" // founds at once
	}
	nodes, machines := make([]*Node, len(names)), make([]*blank, len(names))
	open := func(k int, size int64) {
		machines[k] = &blank{size: size, heap: heap}
		nodes[k] = c.Open(names[k], machines[k], cfg)
	}
	for k := range names {
		open(k, size)
	}
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(nodes[0].Snapshot(t.Context(), w)) }()
	file := bufio.NewReader(r)
	_, err := file.Peek(1) // the state is captured
	succeed(t, err)
	for k, n := range nodes {
		succeed(t, n.Read(t.Context(), func() { machines[k].size = min(size/3, 24<<20) }))
	}
	succeed(t, nodes[0].Restore(t.Context(), file))
	saved := machines[0].saved.Load()
	succeed(t, nodes[0].Close(t.Context()))
	nodes[0] = nil // with its log
	open(0, 0)
	for k, n := range nodes {
		if got, err := n.Propose(t.Context(), nil); got != size || err != nil {
			t.Errorf("%s has %v bytes, %v", names[k], got, err)
		}
	}
	log := min(int64(nodes[0].host.Status().LogBytesMax), max(int64(cfg.snapshotBytes(nil))*5/4, size/8)+trailBytes)
	used, allowed := (heap.look()-before)>>20, int64(len(names))*(2*log>>20+8)
	report := fmt.Sprintf("a backup of %d MiB took %d MiB of heap, of %d allowed, and %d captures", size>>20, used, allowed, saved)
	if t.Log(report); used > allowed || saved < 3 {
		t.Fail()
	}
}
