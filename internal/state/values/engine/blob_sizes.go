package engine

import (
	"strings"
	"sync"
)

// blobSizes has the sizes of the blob files. Pebble's own list cannot be read while a compaction may release it.
type blobSizes struct {
	mu    sync.Mutex // guards: bytes
	bytes map[string]int64
}

// add records that a file has grown. It ignores files of other kinds.
func (s *blobSizes) add(name string, bytes int64) {
	if strings.HasSuffix(name, blobSuffix) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.bytes[name] += bytes
	}
}

func (s *blobSizes) forget(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.bytes, name)
}

func (s *blobSizes) largest() (most int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, bytes := range s.bytes {
		most = max(most, bytes)
	}
	return most
}
