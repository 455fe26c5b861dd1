package wal

import (
	"veche/raft"
)

// writeSegment writes a segment that holds the groups completely, in place of all segments
// before it. It takes effect when the file gets its name.
func (l *Log) writeSegment(number uint64, boot raft.Boot, groups []*group) error {
	name := l.path(number)
	if _, err := l.stageSegment(name+tmpSuffix, number, boot, groups); err != nil {
		return err
	}
	if err := l.fs.Rename(name+tmpSuffix, name); err != nil {
		_ = l.fs.Remove(name + tmpSuffix)
		return wrap("write segment "+name, err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return wrap("sync directory "+l.dir, err)
	}
	return nil
}

// stageSegment writes and syncs such a segment under the name tmp, and returns the position after its frames.
func (l *Log) stageSegment(tmp string, number uint64, boot raft.Boot, groups []*group) (int64, error) {
	if err := l.fs.Remove(tmp); err != nil && !missing(err) {
		return 0, wrap("remove what is left of "+tmp, err)
	}
	f, err := l.fs.Create(tmp)
	if err != nil {
		return 0, wrap("create segment "+tmp, err)
	}
	p := segmentWriter{file: f, seed: bind(l.incarnation, number), boot: uint32(boot)}
	if err = p.segment(l.segmentBytes(), number, groups); err == nil {
		err = f.Sync()
	}
	if e := f.Close(); err == nil {
		err = e
	}
	if err != nil {
		_ = l.fs.Remove(tmp)
		return 0, wrap("write segment "+l.path(number), err)
	}
	return p.end, nil
}

// segmentWriter writes one segment from its beginning to its end.
type segmentWriter struct {
	file    File
	seed    uint32
	boot    uint32
	off     int64
	end     int64 // of the frames, once they are written
	buf     []byte
	scratch [32]byte
}

func (p *segmentWriter) segment(size int64, number uint64, groups []*group) error {
	h := head{oldest: number}
	for _, g := range groups {
		small := *g
		small.last = g.cut.Index
		h.groups = append(h.groups, &small)
	}
	p.off = frameSize(len(h.append(nil)))
	for _, g := range groups {
		for es := g.entries; len(es) > 0; {
			n := portion(es)
			if err := p.frame(&frame{kind: frameWrite, group: g.id}, raft.AppendWrite(nil, &raft.Write{Entries: es[:n], Commit: g.commit})); err != nil {
				return err
			}
			es = es[n:]
		}
	}
	p.end = p.off
	if err := p.frame(&frame{kind: frameMark, synced: uint32(p.end)}, nil); err != nil {
		return err
	}
	h.size = max(size, p.end+sealSize)
	if err := fill(p.file, p.off, h.size); err != nil {
		return err
	}
	p.off = 0
	return p.frame(&frame{kind: frameHead}, h.append(nil))
}

// frame writes one frame where the last one ended.
func (p *segmentWriter) frame(f *frame, payload []byte) error {
	size := frameSize(len(payload))
	if p.off+size+sealSize > segmentBytesMax {
		return optionError("the entries are more than the 1 GiB that one segment can hold")
	}
	p.buf = append(p.buf[:0], make([]byte, size)...)
	copy(p.buf[frameHeaderSize:], payload)
	f.length, f.boot = uint32(len(payload)), p.boot
	putFrame(p.buf, &p.scratch, p.seed, p.off, f)
	if _, err := p.file.WriteAt(p.buf, p.off); err != nil {
		return err
	}
	p.off += size
	return nil
}
