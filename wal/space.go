package wal

// A discarder is a File that can free the space of a part. The part then reads as zeros, or as before.
type discarder interface{ Discard(from, to int64) }

// SetSegmentBytes changes the size of the segments that are prepared from now on. It uses the nearest size
// that Options.SegmentBytes allows. Any goroutine may call it.
func (l *Log) SetSegmentBytes(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.size = (min(max(bytes, segmentBytesMin), segmentBytesMax) + 511) &^ 511
}

func (l *Log) segmentBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.size
}

// SaveSpace has the next Prepare remove the free segments that are kept for later. It is for a
// disk that is nearly full.
func (l *Log) SaveSpace() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.usual, l.saving = 0, len(l.released) > 0
}

// discardRest frees the unused end of the current segment if that is more than a quarter of it. Otherwise
// large writes could leave half of the log's space empty.
func (l *Log) discardRest() {
	from := (l.tail + sealSize + discardBytes - 1) &^ (discardBytes - 1)
	if f, ok := l.file.(discarder); ok && l.fileSize-from > l.fileSize/4 {
		f.Discard(from, l.fileSize)
	}
}

// shed frees what larger segments of an earlier process hold in vain, so that a full disk has room for the
// start. If the current segment is full, the next one must stay, since the seal has its size.
func (l *Log) shed(full bool) error {
	if l.fileSize <= 2*l.size {
		return nil
	}
	if l.ready != nil && l.readySize > 2*l.size && !full {
		_ = l.ready.Close() // it has no frames
		l.ready = nil
		if err := l.remove(l.next); err != nil {
			return err
		}
	}
	l.outsized = l.number
	l.discardRest()
	l.SaveSpace()
	return l.removeReleased()
}

// leavesEarly reports whether the current segment is a large one of an earlier process, which has outgrown the present
// size. None of it can be freed until it ends. That must take no further space, so the next one has to be ready.
func (l *Log) leavesEarly() bool {
	if l.outsized != l.number {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tail > 2*l.size && l.fileSize > 4*l.size && l.ready != nil && l.readySize >= l.size
}
