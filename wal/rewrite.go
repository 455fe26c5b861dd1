package wal

import (
	"errors"
	"io"

	"veche/raft"
)

// rewriteName is a file that exists in a directory while Make is at work.
const rewriteName = "unfinished"

// Rewrite makes a new data directory for another identity, usually one of another cluster,
// from what l held at Open or Read: the same snapshots, hard states and entries, followed
// by what extra returns for each group, say an EntryConfig. extra also gets the incarnation
// of the new directory. Release must not have been called, and nothing may have been
// appended to l. Neither l nor its directory is changed. Memory is limited to a few MiB,
// besides the entries that l already holds. For the rest see Make.
func (l *Log) Rewrite(dir string, id Identity, opt Options, extra func(raft.GroupID, *raft.Restored, raft.Incarnation) raft.Write) error {
	if err := l.alive(); err != nil && err != errReading {
		return err
	}
	opt.Boot = max(opt.Boot, l.boot)
	return Make(l.fs, dir, id, opt, func(n *Log) error { return n.copy(l, opt.Conversion, extra) })
}

// Make makes a new data directory with what fill writes to its log. Its boot is
// Options.Boot, or 1.
//
// dir must be empty, not exist, or hold what an interrupted Make has left. If the power
// fails before Make has returned nil, Open refuses dir or finds it complete; if Make had
// hardly begun, dir is empty. After an error, what was written is removed.
func Make(fs FS, dir string, id Identity, opt Options, fill func(*Log) error) error {
	size, err := opt.check(id)
	if err != nil {
		return err
	}
	if err := fs.MkdirAll(dir); err != nil {
		return wrap("make data directory "+dir, err)
	}
	lock, err := fs.Lock(dir + "/" + lockName)
	if errors.Is(err, ErrLocked) {
		return wrap("data directory "+dir+" is in use by another process", err)
	}
	if err != nil {
		return wrap("lock data directory "+dir, err)
	}
	n := &Log{fs: fs, dir: dir, id: id, size: size, lock: lock, boot: max(opt.Boot, 1), making: true,
		groups: map[raft.GroupID]*group{}, recorded: map[raft.GroupID]raft.Index{}, small: map[string][]byte{}}
	for n.incarnation == 0 {
		n.incarnation = raft.Incarnation(opt.Random())
	}
	if err = n.clear(); err == nil {
		if err = n.fill(opt.withBeside(fill)); err != nil {
			n.removeAll()
		}
	}
	if e := n.release(); err == nil {
		err = e
	}
	return err
}

// withBeside returns fill, followed by Beside.
func (o *Options) withBeside(fill func(*Log) error) func(*Log) error {
	return func(l *Log) error {
		if err := fill(l); err != nil || o.Beside == nil {
			return err
		}
		return o.Beside()
	}
}

// removeAll removes what Make has written, to free its space. Open refuses what remains.
func (l *Log) removeAll() {
	names, err := l.fs.List(l.dir)
	for _, name := range names {
		if name != lockName && name != rewriteName && name != lostAndFound && err == nil {
			err = l.fs.Remove(l.dir + "/" + name)
		}
	}
	if err == nil {
		_ = l.fs.Remove(l.dir + "/" + rewriteName)
	}
}

// clear empties dir and marks it as unfinished.
func (l *Log) clear() error {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return wrap("list data directory "+l.dir, err)
	}
	mark, used := false, ""
	for _, name := range names {
		switch name {
		case rewriteName:
			mark = true
		case identityName:
			return wrap("write to "+l.dir, optionError("it is already the data directory of a member; name another one"))
		case lockName, lostAndFound, rewriteName + tmpSuffix:
		default:
			used = name
		}
	}
	if used != "" && !mark {
		return wrap("write to "+l.dir, optionError("it is not empty, it holds "+used+"; name another directory"))
	}
	if err := replace(l.fs, l.dir, rewriteName, []byte("veche is making this data directory\n")); err != nil {
		return err
	}
	for _, name := range names {
		if name == lockName || name == lostAndFound || name == rewriteName || name == rewriteName+tmpSuffix {
			continue
		}
		if err := l.fs.Remove(l.dir + "/" + name); err != nil && !missing(err) {
			return wrap("remove the unfinished "+l.dir+"/"+name, err)
		}
	}
	return nil
}

// fill writes the directory. The identity comes last: without it, there is no log.
func (l *Log) fill(write func(*Log) error) error {
	if err := l.makeFirst(nil); err != nil {
		return err
	}
	if err := write(l); err != nil {
		return err
	}
	if err := l.Sync(); err != nil {
		return err
	}
	if err := l.file.Sync(); err != nil { // the mark
		return wrap("sync "+l.current(), err)
	}
	d := identity{Identity: l.id, incarnation: l.incarnation, boot: l.boot, format: l.format}
	if err := replace(l.fs, l.dir, identityName, d.encode()); err != nil {
		return err
	}
	if err := l.fs.Remove(l.dir + "/" + rewriteName); err != nil {
		return wrap("remove "+l.dir+"/"+rewriteName, err)
	}
	return nil
}

// copy writes what another log held, and then the writes of extra.
func (l *Log) copy(old *Log, c Conversion, extra func(raft.GroupID, *raft.Restored, raft.Incarnation) raft.Write) error {
	for _, g := range old.Groups() {
		r := old.Restored(g)
		if old.older != nil {
			if err := old.older.convertGroup(old, l, g, &r, c); err != nil {
				return err
			}
		} else if r.Snapshot.Index != 0 {
			if err := l.copySnapshot(old, g, r.Snapshot); err != nil {
				return err
			}
		}
		if err := l.copyGroup(g, &r); err != nil {
			return err
		}
		if err := l.Append([]Record{{g, extra(g, &r, l.incarnation)}}); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) copySnapshot(old *Log, g raft.GroupID, base raft.Base) error {
	r, err := old.OpenSnapshot(g, base.Index)
	if err != nil {
		return err
	}
	defer r.Close()
	w, err := l.CreateSnapshot(g, base)
	if err != nil {
		return err
	}
	if _, err := io.Copy(w, r); err != nil {
		w.Abort()
		return err
	}
	return w.Commit()
}

// copyGroup writes what the old log held. A snapshot that is ahead of the cut is recorded
// after the entries that it covers.
func (l *Log) copyGroup(g raft.GroupID, r *raft.Restored) error {
	w := raft.Write{HardChanged: true, Hard: r.Hard, Commit: r.Commit}
	if r.Cut.Index != 0 {
		w.Snapshot, w.Cut = &r.Cut, &r.Cut
	} else if len(r.Cut.Config.Members) > 0 {
		w.Cut = &r.Cut
	}
	if err := l.Append([]Record{{g, w}}); err != nil {
		return err
	}
	for es := r.Entries; len(es) > 0; {
		n := portion(es)
		if err := l.Append([]Record{{g, raft.Write{Entries: es[:n]}}}); err != nil {
			return err
		}
		es = es[n:]
	}
	if r.Snapshot.Index == 0 {
		return nil
	}
	return l.Append([]Record{{g, raft.Write{Snapshot: &r.Snapshot}}})
}

// portion returns how many of the entries go into one frame when a log is copied.
func portion(es []raft.Entry) int {
	n, bytes := 1, len(es[0].Data)
	for n < len(es) && bytes+len(es[n].Data) < flushBytes {
		bytes += len(es[n].Data)
		n++
	}
	return n
}
