package engine

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// lentBlobs are the blob files that Pebble has open. Batches borrow them, and so need no descriptors of their own.
//
// Tables name a blob file by an id, which is its number until it is rewritten.
type lentBlobs struct {
	mu      sync.RWMutex            // guards: files, numbers
	files   map[uint64]*checkedBlob // by number
	numbers map[uint64]uint64       // by id, where that may differ

	renumbered atomic.Uint64 // counts the changes of numbers
}

// blobNumber returns the number in the base name of a blob file, or 0.
func blobNumber(base string) uint64 {
	number, _ := strconv.ParseUint(strings.TrimSuffix(base, blobSuffix), 10, 64)
	return number
}

// find returns the file with an id, or nil. Pebble may close it at any time.
func (l *lentBlobs) find(id uint64) *checkedBlob {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.files[cmp.Or(l.numbers[id], id)]
}

// nameOf returns the base name of the file with an id, which need not be open.
func (l *lentBlobs) nameOf(id uint64) string {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return fmt.Sprintf("%06d%s", cmp.Or(l.numbers[id], id), blobSuffix)
}

func (l *lentBlobs) add(f *checkedBlob) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.files[f.number] = f
}

func (l *lentBlobs) remove(f *checkedBlob) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.files[f.number] == f { // a file may be open twice
		delete(l.files, f.number)
	}
}

// renumber records the number of the file with an id.
func (l *lentBlobs) renumber(id, number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.numbers[id] = number
	l.renumbered.Add(1)
}

// forget is called when a file is removed.
func (l *lentBlobs) forget(number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.numbers, func(_, other uint64) bool { return other == number })
}
