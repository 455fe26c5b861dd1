package wal

import (
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"veche/raft"
)

// A group's raft.Write.Promise has a file of its own, which releases that do not know it pass
// over. It holds two copies in different blocks, each 8 bytes of nanoseconds and their checksum.
// They are overwritten in place, which works on a full disk, and one after the other, so that a
// power cut tears only one.
//
// If both copies are damaged or the file is missing, the bound is its ceiling, whatever the settings are now.
// That is in the name of an empty file. It changes only with a bound above those of the adaptive timeout.
const (
	ceilingSuffix = ".ceiling"
	promiseSuffix = ".promise"
	promiseBytes  = 8 + 4
	promiseSecond = 4096 // the offset of the second copy
)

func promiseName(g raft.GroupID) string { return hex(uint64(g)) + promiseSuffix }

func encodePromise(bound raft.Duration) []byte {
	b := binary.LittleEndian.AppendUint64(nil, uint64(bound))
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func ceilingName(g raft.GroupID, ceiling raft.Duration) string {
	return hex(uint64(g)) + "-" + hex(uint64(ceiling)) + ceilingSuffix
}

// ceilingAmong returns the highest ceiling of a group that the files name, or 0.
func ceilingAmong(names []string, g raft.GroupID) (ceiling raft.Duration) {
	prefix := hex(uint64(g)) + "-"
	for _, name := range names {
		if n, ok := unhex(strings.TrimSuffix(strings.TrimPrefix(name, prefix), ceilingSuffix)); ok && name == ceilingName(g, raft.Duration(n)) {
			ceiling = max(ceiling, raft.Duration(n))
		}
	}
	return ceiling
}

// writePromise durably stores a group's bound, and then its ceiling. No promise relies on either before it returns.
func (l *Log) writePromise(g raft.GroupID, bound raft.Duration) error {
	l.smallMu.Lock()
	defer l.smallMu.Unlock()
	if err := l.writeCopies(g, bound); err != nil {
		return err
	}
	return l.keepPromise(g, bound, ceilingAmong(slices.Collect(maps.Keys(l.small)), g))
}

// keepPromise replaces the old ceiling, which may be 0, by that of a stored bound, and passes both files to Scrub.
func (l *Log) keepPromise(g raft.GroupID, bound, old raft.Duration) error {
	ceiling, b := max(bound, raft.DefaultTimeoutLimit), encodePromise(bound)
	delete(l.small, ceilingName(g, old))
	l.small[promiseName(g)], l.small[ceilingName(g, ceiling)] = slices.Concat(b, make([]byte, promiseSecond-promiseBytes), b), nil
	if ceiling == old {
		return nil
	}
	err := replace(l.fs, l.dir, ceilingName(g, ceiling))
	if err == nil && old != 0 {
		_ = l.fs.Remove(l.dir + "/" + ceilingName(g, old)) // if it stays, the higher one counts
	}
	return err
}

func (l *Log) writeCopies(g raft.GroupID, bound raft.Duration) error {
	name, b := l.dir+"/"+promiseName(g), encodePromise(bound)
	f, err := l.fs.Open(name)
	if missing(err) {
		return replace(l.fs, l.dir, promiseName(g), b, make([]byte, promiseSecond-promiseBytes), b)
	}
	if err == nil {
		defer f.Close()
		err = overwrite(f, b, 0, promiseSecond)
	}
	if err != nil {
		return wrap("write "+name, err)
	}
	return nil
}

// overwrite writes b at each offset in turn, and syncs it.
func overwrite(f File, b []byte, offsets ...int64) error {
	for _, off := range offsets {
		if _, err := f.WriteAt(b, off); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// restorePromises adds the bounds to what Restored returns. names lists the directory.
func (l *Log) restorePromises(names []string) error {
	for _, g := range l.Groups() {
		ceiling := ceilingAmong(names, g)
		if ceiling == 0 && !slices.Contains(names, promiseName(g)) {
			continue
		}
		r, name := l.restored[g], l.dir+"/"+promiseName(g)
		var err error
		if r.Promise, err = recoverPromise(l.fs, name, max(ceiling, raft.DefaultTimeoutLimit)); missing(err) {
			r.Promise, err = ceiling, l.writeCopies(g, ceiling)
		}
		if err == nil {
			err = l.keepPromise(g, r.Promise, ceiling)
		}
		if err != nil {
			return wrap("recover "+name, err)
		}
		l.restored[g] = r
	}
	return nil
}

// recoverPromise returns the larger of the intact copies in a file, or the ceiling
// if there is none. Afterwards both copies hold it durably.
func recoverPromise(fs FS, name string, ceiling raft.Duration) (raft.Duration, error) {
	f, err := fs.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	b, err := readAll(f, promiseSecond+promiseBytes)
	if err == nil {
		err = f.Sync() // the process that wrote it may have ended before it did
	}
	if err != nil {
		return 0, err
	}
	first, second := decodePromise(b), decodePromise(b[min(len(b), promiseSecond):])
	switch {
	case first < 0 && second < 0:
		return ceiling, overwrite(f, encodePromise(ceiling), 0, promiseSecond)
	case first < second:
		return second, overwrite(f, encodePromise(second), 0)
	case second < first:
		return first, overwrite(f, encodePromise(first), promiseSecond)
	}
	return first, nil
}

// decodePromise returns the bound that b begins with, or -1.
func decodePromise(b []byte) raft.Duration {
	if len(b) < promiseBytes || binary.LittleEndian.Uint32(b[8:]) != crc32.Checksum(b[:8], castagnoli) {
		return -1
	}
	return raft.Duration(binary.LittleEndian.Uint64(b))
}
