package wal

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"slices"

	"veche/raft"
)

// A Scrubber is what Scrub needs of the log's owner. All fields are required.
type Scrubber struct {
	// Rest is called after some bytes were read, and may wait. It reports whether to go on.
	Rest func(bytes int) bool
	// Found is called with each damage, before its repair.
	Found func(*DamageError)
	// RenewLog has the writer call Renew, and returns its result.
	RenewLog func() error
	// RenewSnapshot asks for a new snapshot of a group.
	RenewSnapshot func(raft.GroupID)
}

// extent is the part of the segments that the next Open needs intact.
type extent struct {
	oldest uint64 // as in the current segment's head; Open reads even free segments from there on
	needed uint64 // the first segment that is not free
	last   uint64
	synced int64    // of the last
	sealed []sealed // from needed on
}

var (
	errScrubOver = optionError("the scrub has ended, or its file is no longer needed")
	errNotOwn    = optionError("it was emptied, moved or replaced, so nothing is written to it")
)

// Scrub reads from the disk all that the next Open needs, and has damaged files written again from memory.
// It writes nothing unless it finds damage. An error means that a file is not checked or not repaired.
// One goroutine at a time may call it, concurrently with all other methods but Close.
func (l *Log) Scrub(s Scrubber) error {
	if err := l.alive(); err != nil {
		return err
	}
	if err := l.inPlace(); err != nil {
		return err
	}
	var errs []error
	mend := func(err error, repair func() error) {
		if d, ok := errors.AsType[*DamageError](err); ok {
			d.fresh = true
			if s.Found(d); l.ownsDirectory() {
				err = repair()
			} else {
				err = wrap("data directory "+l.dir, errNotOwn)
			}
		}
		if !errors.Is(err, errScrubOver) {
			errs = append(errs, err)
		}
	}
	l.smallMu.Lock()
	names := slices.Sorted(maps.Keys(l.small))
	l.smallMu.Unlock()
	for _, name := range names {
		mend(l.scrubSmall(name), func() error { return l.renewSmall(name) })
	}
	mend(l.scrubSegments(s.Rest), s.RenewLog)
	l.mu.Lock()
	groups := sortedKeys(l.recorded)
	l.mu.Unlock()
	for _, g := range groups {
		mend(l.scrubSnapshot(g, s.Rest), func() error { s.RenewSnapshot(g); return nil })
	}
	return errors.Join(errs...)
}

// Protect adds a file of the directory to those that Scrub checks and repairs, if it can be read and has at
// most 1 MiB. The file must not change while the log is open.
func (l *Log) Protect(name string) {
	f, err := l.fs.Open(l.dir + "/" + name)
	if err != nil {
		return
	}
	defer f.Close()
	if b, err := readAll(f, smallBytesMax+1); err == nil && len(b) <= smallBytesMax {
		l.smallMu.Lock()
		defer l.smallMu.Unlock()
		l.small[name] = b
	}
}

// ownsDirectory reports whether the path still leads to this log, by its identity or else by a frame of its segment.
// Otherwise a repair could overwrite what a restore or another process has put there.
func (l *Log) ownsDirectory() bool {
	if d, found, _ := readIdentity(l.fs, l.dir); found {
		return d.incarnation == l.incarnation && d.boot == l.boot
	}
	_, e := l.durableExtent()
	w, err := l.walk(e.last)
	if err != nil {
		return false
	}
	defer w.file.Close()
	_, _ = w.search() // the frames before an error count
	return len(w.stray) > 0
}

func (l *Log) scrubSmall(name string) error {
	l.smallMu.Lock()
	defer l.smallMu.Unlock()
	want, kept := l.small[name]
	if !kept {
		return nil
	}
	f, err := l.openScrubbed(l.dir+"/"+name, func(int) bool { return true })
	if err != nil {
		return err
	}
	defer f.Close()
	got, err := readAll(f, int64(len(want))+1)
	if err == nil && !bytes.Equal(got, want) {
		return &DamageError{File: f.name, What: "it differs from what was written"}
	}
	return err
}

func (l *Log) renewSmall(name string) error {
	l.smallMu.Lock()
	defer l.smallMu.Unlock()
	if b, kept := l.small[name]; kept {
		return replace(l.fs, l.dir, name, b)
	}
	return nil
}

// noteExtent tells Scrub what is durable. The caller is the writer, and holds mu.
func (l *Log) noteExtent() {
	l.durable = extent{oldest: l.oldest, needed: l.number - uint64(len(l.sealed)), last: l.number, synced: l.synced}
	l.durable.sealed = l.sealed
	l.notePlace()
}

// durableExtent also returns the first segment that Open would read now. That rises before a file is recycled.
func (l *Log) durableExtent() (first uint64, e extent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e, first = l.durable, l.durable.needed; len(l.released) > 0 {
		first = l.released[0]
	}
	return max(first, e.oldest), e
}

// scrubSegments returns the first damage in the segments, including the prepared one.
func (l *Log) scrubSegments(rest func(int) bool) error {
	first, e := l.durableExtent()
	last := e.last
	l.mu.Lock()
	if l.ready != nil && l.next == last+1 {
		last++
	}
	prepared := l.readySize
	l.mu.Unlock()
	for n := first; n <= last; n++ {
		inUse := func() bool { first, _ := l.durableExtent(); return n >= first }
		if err := l.scrubSegment(n, e, prepared, func(bytes int) bool { return rest(bytes) && inUse() }); err != nil && inUse() {
			return err
		}
	}
	return nil
}

// scrubSegment checks the durable frames of a segment. prepared is the size of the one after e.
func (l *Log) scrubSegment(n uint64, e extent, prepared int64, rest func(int) bool) error {
	f, err := l.openScrubbed(l.path(n), rest)
	if err != nil {
		return err
	}
	defer f.Close()
	w, h := walk{file: f, seed: bind(l.incarnation, n)}, head{size: prepared}
	if w.size, err = f.Size(); err != nil {
		return err
	}
	for n < e.last && !w.sealed || n == e.last && w.off < e.synced {
		_, payload, ok, err := w.next()
		if err != nil {
			return err
		}
		if !ok || w.at == 0 && h.decode(payload) != "" {
			return l.damage(n, w.off, 0, "a frame is bad that was durable")
		}
	}
	if what := w.checkSize(&h); what != "" {
		return l.damage(n, w.size, 0, what)
	}
	// Open searches the space after the last frame, so that must be readable. It is two segments at most, and needs no rest.
	f.rest = func(int) bool { return rest(0) }
	for off := w.off; !w.sealed && off < w.size && err == nil; off += readBytes {
		_, err = w.view(off, readBytes)
	}
	return err
}

func (l *Log) scrubSnapshot(g raft.GroupID, rest func(int) bool) error {
	index := l.recordedIndex(g)
	if index == 0 {
		return nil
	}
	inUse := func() bool { return l.recordedIndex(g) == index }
	f, err := l.openScrubbed(l.dir+"/"+snapshotName(g, index), func(bytes int) bool { return rest(bytes) && inUse() }) // an open file keeps its space
	if err == nil {
		defer f.Close()
		r := SnapshotReader{file: f, name: f.name, head: snapshotHead{group: g, base: raft.Base{Index: index}}}
		if err = r.open(); err == nil {
			err = r.Verify()
		}
	}
	if !inUse() {
		return nil
	}
	return err
}

// A scrubbedFile rests after each read, and reports a failed one as damage.
type scrubbedFile struct {
	File
	name string
	rest func(int) bool
}

// openScrubbed opens a file past the kernel's cache, if the FS is OS or unwraps to it.
func (l *Log) openScrubbed(name string, rest func(int) bool) (*scrubbedFile, error) {
	f, err := openUncached(l.fs, name)
	switch {
	case missing(err):
		return nil, &DamageError{File: name, What: "it is missing", missing: true}
	case err != nil:
		return nil, wrap("open "+name, err) // a lack of descriptors is no damage
	}
	return &scrubbedFile{f, name, rest}, nil
}

func openUncached(fs FS, name string) (File, error) {
	switch fs := fs.(type) {
	case interface{ Unwrap() FS }:
		return openUncached(fs.Unwrap(), name)
	case interface{ openUncached(string) (File, error) }:
		return fs.openUncached(name)
	}
	return fs.Open(name)
}

func (f *scrubbedFile) Size() (int64, error) {
	size, err := f.File.Size()
	if err != nil {
		return 0, &DamageError{File: f.name, What: err.Error()}
	}
	return size, nil
}

func (f *scrubbedFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	switch {
	case !f.rest(n):
		return 0, errScrubOver
	case err != nil && err != io.EOF:
		return n, &DamageError{File: f.name, Offset: off, What: err.Error()}
	}
	return n, err
}
