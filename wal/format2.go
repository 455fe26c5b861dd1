//go:build !wasip1

package wal

import (
	"bufio"
	"io"
	"slices"
	"strings"

	"veche/internal/consensus/format2"
	"veche/raft"
)

// A directory of format 2 is read by the code that reads today's, with the same rules for
// torn ends and damage; package format2 translates the bytes. It is converted in four
// steps, each of which is durable before the next begins:
//
//  1. The new files and a marker are written beside the old ones, under staged names.
//  2. The new identity replaces the old one. Until then the old release can use the
//     directory, and an interrupted conversion starts over. From then on it is finished.
//  3. The old files are removed, and then the marker.
//  4. The new files get their names.
//
// Staged names have the incarnation in them, so that leftovers of step 1 never replace the
// files of a directory that was recovered in the same place.
const (
	stagedSuffix = ".converted"
	markerName   = "old-files"
)

// format2Dir implements olderFormat.
type format2Dir struct{ format2.Identity }

// decodeFormat2 reports whether b is an intact identity of format 2, and if so decodes it.
func (d *identity) decodeFormat2(b []byte) bool {
	id, ok := format2.DecodeIdentity(b)
	if ok {
		d.Identity = Identity{Cluster: id.Cluster, Member: id.Member, Name: id.Name}
		d.incarnation, d.boot, d.older = id.Incarnation, id.Boot, &format2Dir{id}
	}
	return ok
}

func (o *format2Dir) seed(segment uint64) uint32 { return o.SegmentSeed(segment) }

func (o *format2Dir) translate(kind frameKind, payload []byte) []byte {
	switch kind {
	case frameHead:
		return o.SegmentHead(payload)
	case frameWrite, frameReset:
		return o.Write(payload)
	}
	return payload
}

func (o *format2Dir) openSnapshot(r *SnapshotReader) error {
	b, err := readAll(r.file, snapshotHeadMax)
	if err != nil {
		return wrap("read snapshot "+r.name, err)
	}
	h, ok := o.SnapshotHead(b)
	if !ok || h.Group != r.head.group || h.Base.Index != r.head.base.Index || h.Data > snapshotDataMax {
		return r.damage(0, "the snapshot's head is bad, or that of another snapshot")
	}
	r.head = snapshotHead{group: h.Group, base: h.Base, sum: h.Sum, data: h.Data, front: h.Size}
	r.sums, r.next = blocks{seed: h.Seed}, h.Size
	size, err := r.file.Size()
	if err == nil && size != r.head.size() {
		return r.damage(min(size, r.head.size()), "the length of the snapshot does not match its head")
	}
	return err
}

func (o *format2Dir) convert(l *Log, names []string, opt *Options) error {
	owner := identity{Identity: Identity{Member: o.Member, Name: o.Name, Token: l.id.Token}} // format 2 has no token
	if err := owner.belongs(l.dir, l.id); err != nil {
		return err
	}
	if l.id.Cluster != (raft.ClusterID{}) && l.id.Cluster != o.Cluster {
		return wrap("data directory "+l.dir+" belongs to another cluster", ErrForeign)
	}
	old := &Log{fs: l.fs, dir: l.dir, id: l.id, incarnation: o.Incarnation, lastBoot: o.Boot, older: o,
		recorded: map[raft.GroupID]raft.Index{}}
	old.forget()
	defer old.forget()
	if o.Boot != 0 {
		if _, err := old.recoverOrSalvage(segmentNumbers(names), o.Boot, opt.Salvage); err != nil {
			return err
		}
	}
	if len(old.restored) == 0 && opt.Conversion.Group != nil {
		old.restored[1] = raft.Restored{}
	}
	staged := stagedFS{l.fs, o.Incarnation}
	if err := l.stage(staged, old, opt.Conversion); err != nil {
		_ = l.removeFiles(isStaged) // to free their space now; otherwise the next attempt does
		return wrap("convert data directory "+l.dir+" from format 2, in which it remains", err)
	}
	l.salvaged = old.salvaged
	name := l.dir + "/" + identityName
	if err := l.fs.Rename(staged.name(name), name); err != nil {
		return wrap("replace "+name, err)
	}
	return nil
}

// stage is step 1.
func (l *Log) stage(staged stagedFS, old *Log, c Conversion) error {
	if err := l.removeFiles(isStaged); err != nil {
		return err
	}
	for _, name := range []string{markerName, rewriteName} { // fill removes the second
		if err := replace(staged, l.dir, name); err != nil {
			return err
		}
	}
	n := &Log{fs: staged, dir: l.dir, id: l.id, size: l.size, incarnation: old.incarnation, boot: max(old.lastBoot, 1), small: map[string][]byte{},
		groups: map[raft.GroupID]*group{}, recorded: map[raft.GroupID]raft.Index{}}
	defer n.forget()
	nothing := func(raft.GroupID, *raft.Restored, raft.Incarnation) raft.Write { return raft.Write{} }
	return n.fill(func(n *Log) error { return n.copy(old, c, nothing) })
}

func (o *format2Dir) convertGroup(from, to *Log, g raft.GroupID, r *raft.Restored, c Conversion) (err error) {
	if r.Snapshot.Index != 0 || len(r.Entries) > 0 { // even if it is not admitted yet
		r.Hard.Cluster = o.Cluster
	}
	var snapshot *bufio.Reader
	var state io.Reader
	if r.Snapshot.Index != 0 {
		file, err := from.OpenSnapshot(g, r.Snapshot.Index)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		snapshot = bufio.NewReader(file)
		state = snapshot
	}
	var head []byte
	if !c.Raw && format2.Hosted(r, snapshot) {
		head, err = format2.ConvertHosted(r, snapshot)
	}
	var write func(io.Writer) error
	if err == nil && c.Group != nil {
		write, err = c.Group(g, r, state)
	}
	if err != nil || state == nil {
		return err
	}
	if write == nil {
		write = func(w io.Writer) error { _, err := io.Copy(w, state); return err }
	}
	w, err := to.CreateSnapshot(g, r.Snapshot)
	if err != nil {
		return err
	}
	defer w.Abort()
	if _, err := w.Write(head); err != nil {
		return err
	}
	if err := write(w); err != nil {
		return err
	}
	return w.Commit()
}

// finishConversion does what is left of steps 3 and 4 in a directory with the identity d and
// the given files. It returns the files that are there afterwards.
func (l *Log) finishConversion(d *identity, names []string) ([]string, error) {
	if d.older != nil || !slices.ContainsFunc(names, isStaged) {
		return names, nil
	}
	if err := l.unstage(stagedFS{l.fs, d.incarnation}, names); err != nil {
		return nil, wrap("finish the conversion of data directory "+l.dir, err)
	}
	return l.fs.List(l.dir)
}

func (l *Log) unstage(staged stagedFS, names []string) error {
	if err := l.fs.SyncDir(l.dir); err != nil { // the step before, also of a process that was killed
		return err
	}
	marker := staged.name(markerName)
	if slices.Contains(names, marker) {
		if err := l.removeFiles(isLogFile); err != nil {
			return err
		}
		if err := l.removeFiles(func(name string) bool { return name == marker }); err != nil {
			return err
		}
	}
	for _, name := range names {
		if final, ok := strings.CutSuffix(name, staged.name("")); ok && isLogFile(final) {
			if err := l.fs.Rename(l.dir+"/"+name, l.dir+"/"+final); err != nil {
				return err
			}
		}
	}
	return l.removeFiles(isStaged)
}

// removeFiles removes the matching files of the directory, and syncs it.
func (l *Log) removeFiles(match func(name string) bool) error {
	names, err := l.fs.List(l.dir)
	for _, name := range names {
		if err == nil && match(name) {
			err = l.fs.Remove(l.dir + "/" + name)
		}
	}
	if err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

func isStaged(name string) bool { return strings.HasSuffix(name, stagedSuffix) }

// isLogFile reports whether name is that of a segment, a snapshot or a part of one.
func isLogFile(name string) bool {
	_, segment := segmentNumber(name)
	_, _, snapshot := snapshotParts(name)
	return segment || snapshot || strings.HasSuffix(name, partSuffix)
}

// stagedFS gives staged names to the files of a Log that is being filled.
type stagedFS struct {
	FS
	incarnation raft.Incarnation
}

func (s stagedFS) name(final string) string {
	return final + "." + hex(uint64(s.incarnation)) + stagedSuffix
}

func (s stagedFS) Create(name string) (File, error) { return s.FS.Create(s.name(name)) }
func (s stagedFS) Open(name string) (File, error)   { return s.FS.Open(s.name(name)) }
func (s stagedFS) Remove(name string) error         { return s.FS.Remove(s.name(name)) }
func (s stagedFS) Rename(from, to string) error     { return s.FS.Rename(s.name(from), s.name(to)) }
