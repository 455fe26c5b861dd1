package wal

import (
	"errors"

	"veche/raft"
)

// renewalName is the file in which Renew writes its segment.
const renewalName = "renewal" + tmpSuffix

// Renew replaces all segments by one that it writes from memory, atomically, and so repairs any damage in
// them. entries has those of each group after its cut, as they were appended. Only the writer may call it.
//
// It needs room for a copy of the entries, which must be less than 1 GiB. After an error other than
// ErrDead, the log goes on with its old segments.
func (l *Log) Renew(entries map[raft.GroupID][]raft.Entry) error {
	if err := l.Sync(); err != nil {
		return err
	}
	var groups []*group
	for _, g := range l.sorted() {
		whole := *g
		if whole.entries = entries[g.id]; !g.has(whole.entries) {
			return wrap("renew the log of group "+hex(uint64(g.id)), optionError("the entries are not those that were appended"))
		}
		groups = append(groups, &whole)
	}
	l.lockAsWriter()
	defer l.prepareMu.Unlock()
	tmp := l.dir + "/" + renewalName
	end, err := l.stageSegment(tmp, l.number+1, l.boot, groups)
	if err != nil {
		return err
	}
	f, err := l.fs.Open(tmp) // now, since an error after the rename would end the log
	if err != nil {
		return errors.Join(wrap("open "+tmp, err), l.fs.Remove(tmp))
	}
	if err := l.continueIn(f, end); err != nil {
		return l.die(wrap("a failed renewal of "+l.current(), err))
	}
	l.SaveSpace() // a file with a bad sector must not be recycled
	return l.removeReleased()
}

// has reports whether es are the group's entries after its cut. Equal indexes and terms mean equal entries (§5.3).
func (g *group) has(es []raft.Entry) bool {
	for k := range es {
		if term, known := g.term(es[k].Index); !known || term != es[k].Term || es[k].Index != g.cut.Index+raft.Index(k+1) {
			return false
		}
	}
	return g.cut.Index+raft.Index(len(es)) == g.last
}

// continueIn puts renewalName, which f has open, in the place of the prepared segment, and releases all others.
// end is the position after its frames.
func (l *Log) continueIn(f File, end int64) (err error) {
	if prepared, _ := l.take(); prepared != nil {
		_ = prepared.Close() // nothing was written to it
	}
	_ = l.file.Close() // it is synced
	l.file = f
	if l.fileSize, err = f.Size(); err != nil {
		return err
	}
	if err := l.fs.Rename(l.dir+"/"+renewalName, l.path(l.number+1)); err != nil {
		return err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := l.number - uint64(len(l.sealed)); n <= l.number; n++ {
		l.released = append(l.released, n)
	}
	l.number++
	l.oldest, l.sealed, l.stats.Segments = l.number, nil, 1
	l.seed, l.tally = bind(l.incarnation, l.number), tally{}
	l.tail, l.synced, l.bufAt, l.proven = end, end, end, 0
	for _, g := range l.sorted() {
		g.changed, g.here, g.low = false, g.last, 0
	}
	l.noteExtent()
	return nil
}
