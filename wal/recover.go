package wal

import (
	"errors"
	"slices"
	"strconv"

	"veche/raft"
)

// start reads or makes the identity, recovers the log, and begins a new boot.
func (l *Log) start(opt *Options) error {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return wrap("list data directory "+l.dir, err)
	}
	d, found, err := readIdentity(l.fs, l.dir)
	if err != nil {
		return err
	}
	if d.older != nil {
		if err := d.older.convert(l, names, opt); err != nil {
			return err
		}
		return l.start(opt)
	}
	if found {
		err = d.belongs(l.dir, l.id)
	} else {
		d, err = l.newIdentity(names, opt.Random)
	}
	if err != nil {
		return err
	}
	if names, err = l.finishConversion(&d, names); err != nil {
		return err
	}
	l.incarnation, l.boot, l.lastBoot = d.incarnation, d.boot+1, d.boot
	l.format = d.format
	numbers := segmentNumbers(names)
	full := false
	if d.boot == 0 {
		err = l.makeFirst(numbers)
	} else {
		full, err = l.recoverOrSalvage(numbers, d.boot, opt.Salvage)
	}
	if err == nil {
		err = l.restorePromises(names)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		unfinished := len(name) >= len(tmpSuffix) && name[len(name)-len(tmpSuffix):] == tmpSuffix && name != identityName+tmpSuffix
		if unfinished || name == rewriteName { // rewriteName is a leftover, since there is an identity
			if err := l.fs.Remove(l.dir + "/" + name); err != nil && !missing(err) {
				return wrap("remove the unfinished "+l.dir+"/"+name, err)
			}
		}
	}
	if err := l.shed(full); err != nil {
		return err
	}
	// The new boot is durable before any frame of it is written.
	l.boot = l.nextBoot(opt)
	d.boot = l.boot
	l.small[identityName] = d.encode()
	if err := replace(l.fs, l.dir, identityName, d.encode()); err != nil {
		return err
	}
	if full {
		return l.beginFull()
	}
	return l.mark()
}

// recoverOrSalvage recovers the log, or salvages it if it is damaged and try is set.
func (l *Log) recoverOrSalvage(numbers []uint64, boot raft.Boot, try bool) (full bool, err error) {
	full, err = l.recover(numbers)
	intact := err == nil
	if intact && try {
		err = l.checkSnapshots()
	}
	var cause *DamageError
	if !try || !errors.As(err, &cause) {
		return full, err
	}
	if l.alone(numbers) {
		report := *cause
		report.fresh, report.What = true, cause.What+"; "+onlyVoter+l.dir
		return false, &report
	}
	number, lost, err := l.salvage(numbers, boot, cause, intact)
	if err != nil {
		return false, err
	}
	if l.older == nil {
		l.forget()
		if full, err = l.recover(append(numbers, number)); err != nil {
			return false, err
		}
	}
	for _, id := range lost {
		r := l.restored[id]
		r.Damaged = true
		l.restored[id] = r
	}
	salvaged := *cause
	salvaged.fresh = true
	l.salvaged = &salvaged
	return full, nil
}

// newIdentity makes a directory's identity, with a boot of 0 until its first segment
// exists. It refuses a directory that has a log but lost its identity.
func (l *Log) newIdentity(names []string, random func() uint64) (identity, error) {
	d := identity{Identity: l.id}
	if slices.Contains(names, rewriteName) {
		return d, &DamageError{File: l.dir + "/" + rewriteName, fresh: true, What: "the directory was not completed; run the command that makes it again, or move it away"}
	}
	for _, name := range names {
		_, segment := segmentNumber(name)
		_, _, snapshot := snapshotParts(name)
		if segment || snapshot || isStaged(name) {
			return d, &DamageError{File: l.dir + "/" + identityName, What: "it is missing, but there are files of a log, such as " + name}
		}
	}
	for range 10 { // a random number is 0 once in 2⁶⁴ times
		if d.incarnation = raft.Incarnation(random()); d.incarnation != 0 {
			break
		}
	}
	if d.incarnation == 0 {
		return d, optionError("Options.Random returns only 0")
	}
	return d, replace(l.fs, l.dir, identityName, d.encode())
}

// makeFirst makes the first segment. Existing segments come from an Open that was
// interrupted.
func (l *Log) makeFirst(numbers []uint64) error {
	if err := l.checkUnused(numbers); err != nil {
		return err
	}
	for _, n := range numbers {
		if err := l.fs.Remove(l.dir + "/" + segmentName(n)); err != nil {
			return wrap("remove the unfinished "+l.dir+"/"+segmentName(n), err)
		}
	}
	l.next = 1
	if err := l.ensure(l.size); err != nil {
		return err
	}
	f, size := l.take()
	h := head{oldest: 1}
	if err := l.begin(f, size, &h); err != nil {
		return err
	}
	return l.commitHead()
}

// checkUnused returns an error unless the segments confirm an identity by which the log was never used. An
// interrupted Open leaves only the first segment, with no frame after its head.
func (l *Log) checkUnused(numbers []uint64) error {
	for _, n := range numbers {
		w, err := l.walk(n)
		if err != nil {
			return err
		}
		proof, err := w.search()
		if _ = w.file.Close(); err != nil {
			return err
		}
		if n != 1 || proof > 0 {
			return &DamageError{File: l.dir + "/" + identityName, What: "it is older than the log: it is that of a new directory, and " + segmentName(n) + " has been in use"}
		}
	}
	return nil
}

// beginFull begins the next segment if the last one was sealed when the process ended.
func (l *Log) beginFull() error {
	h := l.head()
	if err := l.ensure(frameSize(len(h.append(nil))) + sealSize); err != nil {
		return err
	}
	f, size := l.take()
	if err := l.file.Close(); err != nil {
		return wrap("close "+l.current(), err)
	}
	l.file = nil
	if err := l.begin(f, size, &h); err != nil {
		return err
	}
	if err := l.commitHead(); err != nil {
		return err
	}
	return l.mark()
}

// commitHead makes the head of the current segment durable.
func (l *Log) commitHead() error {
	if err := l.file.Sync(); err != nil {
		return wrap("sync "+l.current(), err)
	}
	l.synced = l.tail
	l.afterSync()
	return nil
}

// recover reads the log. It changes nothing before it is sure that nothing durable was
// lost. It reports whether the last segment is full.
func (l *Log) recover(numbers []uint64) (full bool, err error) {
	slices.Sort(numbers)
	last, h, err := l.lastBegun(numbers)
	if err != nil {
		return false, err
	}
	first := max(h.oldest, numbers[0])
	at, _ := slices.BinarySearch(numbers, first)
	free, numbers := numbers[:at], numbers[at:]
	for i, n := range numbers {
		if n != first+uint64(i) {
			return false, l.damage(first+uint64(i), 0, 0, "the segment is missing, and later ones are there")
		}
	}
	var w *walk
	for n := first; ; n++ {
		if w, err = l.replay(n, first, last, w); err != nil {
			return false, err
		}
		if n == last {
			break
		}
		l.sealed = append(l.sealed, l.closed(n))
		if err := w.file.Close(); err != nil {
			return false, wrap("close "+l.path(n), err)
		}
	}
	l.file = w.file
	later, err := l.checkEnd(w, numbers[last-first+1:])
	if err != nil {
		return false, err
	}
	if err := l.checkIdentityAge(); err != nil {
		return false, err
	}
	if err := l.restore(); err != nil {
		return false, err
	}
	l.number, l.fileSize, l.seed = last, w.size, w.seed
	l.tail, l.synced, l.bufAt = w.off, w.off, w.off
	l.tally = w.frame.tally
	l.next = last + 1
	l.released = free
	l.stats.Segments = len(l.sealed) + 1
	l.usual = l.stats.Segments + len(free)
	l.stale = true
	l.oldest = h.oldest
	l.noteExtent()
	if err := l.repair(w, later); err != nil {
		return false, err
	}
	for _, g := range l.sorted() {
		l.recorded[g.id] = g.snapshot.Index
	}
	l.outdated = true
	return w.sealed, nil
}

// lastBegun returns the last segment with an intact head, and that head. All segments
// before it are complete.
func (l *Log) lastBegun(numbers []uint64) (uint64, *head, error) {
	for i := len(numbers) - 1; i >= 0; i-- {
		w, err := l.walk(numbers[i])
		if err != nil {
			return 0, nil, err
		}
		_, payload, ok, err := w.next()
		var h head
		if err == nil && ok && w.frame.kind == frameHead {
			if what := h.decode(payload); what != "" {
				err = l.damage(numbers[i], 0, 0, what)
			} else {
				return numbers[i], &h, w.file.Close()
			}
		}
		_ = w.file.Close()
		if err != nil {
			return 0, nil, err
		}
	}
	if len(numbers) == 0 {
		return 0, nil, l.damage(1, 0, 0, "there is no segment, but the directory has been in use")
	}
	return 0, nil, l.damage(numbers[0], 0, 0, "no segment has a readable head, but the directory has been in use")
}

// replay reads segment n, which follows the segment before. All but the last must be
// complete.
func (l *Log) replay(n, first, last uint64, before *walk) (*walk, error) {
	w, err := l.walk(n)
	if err != nil {
		return nil, err
	}
	fail := func(err error) (*walk, error) { _ = w.file.Close(); return nil, err }
	for {
		f, payload, ok, err := w.next()
		if err != nil {
			return fail(err)
		}
		if ok || w.marked {
			l.trail.note(f.boot)
		}
		if !ok {
			break
		}
		what := ""
		switch {
		case (f.kind == frameHead) != (w.at == 0):
			what = "a segment begins with its head, and only there"
		case f.kind == frameHead && n == first:
			what = l.load(w, payload)
		case f.kind == frameHead:
			what = l.compare(w, payload, before)
		case f.kind == frameWrite || f.kind == frameReset:
			what = l.redo(&f, payload)
		}
		if what != "" {
			if err := checkFrameRelease(w, &f, payload); err != nil {
				return fail(err)
			}
			return fail(l.damage(n, w.at, f.group, what))
		}
		if l.loaded != nil {
			if err := l.loaded(len(payload)); err != nil {
				return fail(err)
			}
		}
	}
	if n != last && !w.sealed {
		return fail(l.damage(n, w.off, w.groupAt(), "a frame is bad, and a later segment shows that all of this one was durable"))
	}
	return w, nil
}

// load takes the state of all groups from the head of the first segment.
func (l *Log) load(w *walk, payload []byte) string {
	var h head
	if what := h.decode(payload); what != "" {
		return what
	}
	for _, g := range h.groups {
		l.groups[g.id] = g
	}
	return w.checkSize(&h)
}

// compare checks the state of the log so far against the head of a later segment.
func (l *Log) compare(w *walk, payload []byte, before *walk) string {
	var h head
	if what := h.decode(payload); what != "" {
		return what
	}
	if h.previous != before.off {
		return "the previous segment does not end where this one's head says"
	}
	if len(h.groups) != len(l.groups) {
		return "the head of the segment has other groups than the log before it"
	}
	for i, g := range h.groups {
		o := l.sorted()[i]
		o.changed = false
		if g.id != o.id || g.hard != o.hard || g.last != o.last ||
			g.snapshot.Index != o.snapshot.Index || g.cut.Index != o.cut.Index || g.cut.Term != o.cut.Term {
			return "the head of the segment does not agree with the log before it about group " + hex(uint64(g.id))
		}
	}
	return w.checkSize(&h)
}

// redo applies a write of the log again.
func (l *Log) redo(f *frame, payload []byte) string {
	var w raft.Write
	if err := raft.DecodeWrite(payload, &w); err != nil {
		return err.Error()
	}
	g := l.group(f.group)
	if g == nil {
		return "there are more groups than the limit"
	}
	if what := g.check(&w); what != "" {
		return what
	}
	if es := w.Entries; len(es) > 0 {
		keep := 0
		if n := len(g.entries); n > 0 && es[0].Index > g.entries[0].Index && es[0].Index <= g.last+1 {
			keep = min(n, int(es[0].Index-g.entries[0].Index))
		}
		clear(g.entries[keep:])
		g.entries = append(g.entries[:keep], es...)
	}
	g.changed = g.changed || w.HardChanged
	g.place(&w)
	drop := f.kind == frameReset
	_, cutMoved := g.advance(&w, drop)
	switch {
	case drop && cutMoved:
		g.entries = nil
	case cutMoved && len(g.entries) > 0 && g.entries[0].Index <= g.cut.Index:
		n := min(len(g.entries), int(g.cut.Index-g.entries[0].Index)+1)
		clear(g.entries[:n])
		g.entries = g.entries[n:]
	}
	return ""
}

// restore sets what Restored returns, and refuses a log with a gap.
func (l *Log) restore() error {
	for _, g := range l.sorted() {
		es := g.entries
		g.entries = nil
		if g.last > g.cut.Index && (len(es) == 0 || es[0].Index != g.cut.Index+1) {
			return &DamageError{File: l.dir, Group: g.id, What: "the entries from " + strconv.FormatUint(uint64(g.cut.Index)+1, 10) +
				" on were in a segment that is missing"}
		}
		l.restored[g.id] = raft.Restored{Hard: g.hard, Snapshot: cloneBase(&g.snapshot), Cut: cloneBase(&g.cut), Entries: es, Commit: g.commit}
	}
	return nil
}

// later is the segment after the last one that was begun.
type later struct {
	walk  *walk // nil if there is no such segment
	stray []int64
}

// checkEnd returns an error if what follows the end of w proves that more had been durable.
func (l *Log) checkEnd(w *walk, after []uint64) (*later, error) {
	if !w.sealed {
		proof, err := w.search()
		if err != nil {
			return nil, err
		}
		if proof > w.off {
			return nil, l.damage(w.number, w.off, w.groupAt(), "a frame is bad, and a later one shows that it was durable; so this is not a torn end")
		}
	} else if len(after) == 0 {
		return nil, l.damage(w.number+1, 0, 0, "the segment is missing, though the one before it was sealed")
	}
	var next *later
	for i, n := range after {
		v, err := l.walk(n)
		if err != nil {
			return nil, err
		}
		proof, err := v.search()
		switch {
		case err != nil:
		case w.sealed && i == 0 && v.size < w.nextSize:
			err = l.damage(n, v.size, 0, "the segment is shorter than when it was made")
		case i == 0 && proof > 0:
			err = l.damage(n, 0, 0, "the head of the segment is bad, and a later frame shows that it was durable")
		case i > 0 && len(v.stray) > 0:
			err = l.damage(n-1, 0, 0, "the head of the segment is bad, and a later segment shows that it was durable")
		case !w.sealed && len(v.stray) > 0:
			err = l.damage(w.number, w.off, w.groupAt(), "a frame is bad, and a later segment shows that all of this one was durable")
		}
		if err == nil && i == 0 {
			next = &later{walk: v, stray: v.stray}
			l.mu.Lock()
			l.ready, l.readySize = v.file, v.size // closed by release
			l.mu.Unlock()
			continue
		}
		_ = v.file.Close()
		if err != nil {
			return nil, err
		}
	}
	return next, nil
}

// repair erases what follows the end, and makes durable what precedes it: after a killed
// process or a failed sync, also that of a seal, it may be in memory only.
func (l *Log) repair(w *walk, next *later) error {
	l.stats.Torn = len(w.stray)
	l.stats.Unsynced = w.off - w.synced
	if w.synced < w.off || w.torn || len(w.stray) > 0 {
		if err := w.rewrite(); err != nil {
			return wrap("repair the end of "+l.path(w.number), err)
		}
	}
	if next == nil {
		return nil
	}
	l.stats.Torn += len(next.stray)
	if len(next.stray) > 0 {
		if err := next.walk.rewrite(); err != nil {
			return wrap("repair the end of "+l.path(next.walk.number), err)
		}
	}
	for n := w.number + 2; ; n++ { // prepared before the previous one was durable
		if err := l.fs.Remove(l.path(n)); missing(err) {
			return nil
		} else if err != nil {
			return wrap("remove the unused "+l.path(n), err)
		}
	}
}

func (l *Log) path(number uint64) string { return l.dir + "/" + segmentName(number) }

func (l *Log) damage(number uint64, off int64, g raft.GroupID, what string) error {
	return &DamageError{File: l.path(number), Offset: off, Group: g, What: what}
}
