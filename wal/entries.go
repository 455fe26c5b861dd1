package wal

import "veche/raft"

// Entries reads the entries of a group from first to last, which must be committed and durable. If it cannot read all,
// it returns the last ones that it can, and the first error, which is nil if they are no longer in the log. After an
// error, an entry may be one that was overwritten, so the caller must check the terms.
//
// It may be called concurrently with all other methods but Close.
func (l *Log) Entries(group raft.GroupID, first, last raft.Index) (_ []raft.Entry, err error) {
	all := make([]raft.Entry, last+1-first)
	lacking := len(all)
	_, e := l.durableExtent()
	for n := e.last; lacking > 0 && err == nil && n >= max(e.needed, 1); n-- {
		if n < e.last && !e.sealed[n-e.needed].hasUpTo(group, first+raft.Index(lacking)-1) {
			continue
		}
		err = l.readEntries(n, e, group, first, all[:lacking])
		for lacking > 0 && all[lacking-1].Index != 0 {
			lacking--
		}
	}
	if oldest, _ := l.durableExtent(); lacking == 0 || oldest > e.needed { // a file may have been recycled meanwhile
		err = nil
	}
	return all[lacking:], err
}

// readEntries fills the places in found, which begin at an index, with the entries of a segment. The latest write of
// a committed entry is the right one, so it leaves those of later segments.
func (l *Log) readEntries(n uint64, e extent, group raft.GroupID, first raft.Index, found []raft.Entry) error {
	w, err := l.walk(n)
	if err != nil {
		return err
	}
	defer w.file.Close()
	for n < e.last && !w.sealed || n == e.last && w.off < e.synced {
		f, payload, ok, err := w.next()
		if err != nil {
			return err
		}
		var write raft.Write
		ours := ok && f.group == group && (f.kind == frameWrite || f.kind == frameReset)
		if !ok || ours && raft.DecodeWrite(payload, &write) != nil {
			return &DamageError{File: w.name, Offset: w.off, Group: group, What: "a frame is bad that was durable", fresh: true}
		}
		for _, entry := range write.Entries {
			if entry.Index >= first && entry.Index-first < raft.Index(len(found)) {
				found[entry.Index-first] = entry
			}
		}
	}
	return nil
}
