package format2

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"veche/raft"
)

// ErrMalformed means that release 0ad6395 cannot have written the bytes.
var ErrMalformed = errors.New("the bytes are not valid in format 2")

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian
)

// Identity is the content of an identity file.
type Identity struct {
	Cluster     raft.ClusterID
	Member      raft.NodeID
	Incarnation raft.Incarnation
	Boot        raft.Boot
	Name        string
}

// DecodeIdentity decodes an identity file, and reports whether it is an intact one of
// format 2.
func DecodeIdentity(b []byte) (Identity, bool) {
	const fixed = 58
	if len(b) < fixed || string(b[:12]) != "veche/id\x02\x00\x00\x00" || len(b) != fixed+int(le.Uint16(b[56:])) ||
		crc32.Update(crc32.Checksum(b[:12], castagnoli), castagnoli, b[16:]) != le.Uint32(b[12:]) {
		return Identity{}, false
	}
	id := Identity{Cluster: raft.ClusterID(b[16:32]), Member: raft.NodeID(le.Uint64(b[32:])),
		Incarnation: raft.Incarnation(le.Uint64(b[40:])), Boot: raft.Boot(le.Uint64(b[48:])), Name: string(b[fixed:])}
	return id, id.Incarnation != 0
}

// SegmentSeed returns what the checksums of a segment's frames begin with. Otherwise frames
// are those of format 3.
func (id *Identity) SegmentSeed(segment uint64) uint32 {
	return crc32.Checksum(le.AppendUint64(le.AppendUint64(id.Cluster[:], uint64(id.Incarnation)), segment), castagnoli)
}

// SegmentHead translates the payload of a segment's first frame. It returns nil if that is
// malformed.
func (id *Identity) SegmentHead(b []byte) []byte {
	d := decoder{b: b}
	out := slices.Clone(d.bytes(28)) // up to the number of groups
	for len(d.b) > 0 {
		group := d.bytes(20) // id, last index, length of the write
		if d.bad {
			return nil
		}
		write := id.Write(d.bytes(uint64(le.Uint32(group[16:]))))
		if write == nil {
			return nil
		}
		out = append(le.AppendUint32(append(out, group[:16]...), uint32(len(write))), write...)
	}
	return out
}

// Write translates an encoded raft.Write with the configurations in it; commands stay as
// they are. It returns nil if the write is malformed.
func (id *Identity) Write(b []byte) []byte {
	d := decoder{b: b}
	w := d.write()
	if !d.done() {
		return nil
	}
	if w.Hard.Standing != raft.Fresh {
		w.Hard.Cluster = id.Cluster
	}
	return raft.AppendWrite(nil, &w)
}

// SnapshotHead is the head of a snapshot file. The blocks after it are those of format 3.
type SnapshotHead struct {
	Group raft.GroupID
	Base  raft.Base
	Size  int64  // of the head
	Data  uint64 // bytes in all blocks
	Seed  uint32 // what the checksum of each block begins with
	Sum   uint32 // of the blocks' checksums
}

// SnapshotHead decodes the head at the front of b, and reports whether it is an intact one
// of this cluster.
func (id *Identity) SnapshotHead(b []byte) (SnapshotHead, bool) {
	const fixed = 72
	if len(b) < fixed || string(b[:12]) != "veche/sn\x02\x00\x00\x00" || raft.ClusterID(b[32:48]) != id.Cluster {
		return SnapshotHead{}, false
	}
	size := fixed + int64(le.Uint32(b[16:]))
	if size > int64(len(b)) || crc32.Checksum(b[16:size], castagnoli) != le.Uint32(b[12:]) {
		return SnapshotHead{}, false
	}
	d := decoder{b: b[fixed:size]}
	w := d.write()
	if !d.done() || w.Snapshot == nil {
		return SnapshotHead{}, false
	}
	return SnapshotHead{Group: raft.GroupID(le.Uint64(b[48:])), Base: *w.Snapshot, Size: size,
		Data: le.Uint64(b[24:]), Seed: crc32.Checksum(b[32:fixed], castagnoli), Sum: le.Uint32(b[20:])}, true
}

// DecodeConfiguration decodes a configuration.
func DecodeConfiguration(b []byte) (raft.Configuration, error) {
	d := decoder{b: b}
	if c := d.configuration(); d.done() {
		return c, nil
	}
	return raft.Configuration{}, ErrMalformed
}

// decoder reads from the front of b. After the first error bad is set, and it returns zeros.
type decoder struct {
	b   []byte
	bad bool
}

func (d *decoder) write() (w raft.Write) {
	const hasHard, hasSnapshot, hasCut = 1, 2, 4
	d.require(d.byte() == 1) // the version
	parts := d.byte()
	d.require(parts <= hasHard|hasSnapshot|hasCut)
	w.Seq = raft.Seq(d.number())
	if w.HardChanged = parts&hasHard != 0; w.HardChanged {
		w.Hard = raft.HardState{Term: raft.Term(d.number()), Vote: raft.NodeID(d.number()), Standing: raft.Standing(d.byte())}
		d.require(w.Hard.Standing <= raft.Damaged)
	}
	if parts&hasSnapshot != 0 {
		w.Snapshot = d.base()
	}
	if parts&hasCut != 0 {
		w.Cut = d.base()
	}
	index := raft.Index(d.number())
	for head := range slices.Chunk(d.bytes(16*d.count()), 16) { // term 8, kind 1, length 7
		e := raft.Entry{Index: index, Term: raft.Term(le.Uint64(head)), Kind: raft.EntryKind(head[8]), Data: d.bytes(le.Uint64(head[8:]) >> 8)}
		d.require(index != 0 && e.Kind >= raft.EntryCommand && e.Kind <= raft.EntryConfig)
		if e.Kind == raft.EntryConfig {
			c, err := DecodeConfiguration(e.Data)
			d.require(err == nil)
			e.Data = raft.AppendConfiguration(nil, &c)
		}
		w.Entries = append(w.Entries, e)
		index++
	}
	return w
}

func (d *decoder) base() *raft.Base {
	d.require(d.byte() == 1) // the version
	b := &raft.Base{Index: raft.Index(d.number()), Term: raft.Term(d.number())}
	if d.byte() != 0 {
		b.Config = d.configuration()
	}
	return b
}

func (d *decoder) configuration() (c raft.Configuration) {
	d.require(d.byte() == 2) // the version
	c.AutoLeave = d.byte() != 0
	for n := d.count(); n > 0 && !d.bad; n-- {
		c.Members = append(c.Members, raft.Member{ID: raft.NodeID(d.number()), Incarnation: raft.Incarnation(d.number()),
			Name: d.string(), PeerAddr: d.string(), ClientAddr: d.string(), Priority: d.byte(), Level: raft.Level(d.byte())})
	}
	for _, ids := range []*[]raft.NodeID{&c.Voters, &c.Outgoing, &c.Learners, &c.Removed} {
		for range d.count() {
			*ids = append(*ids, raft.NodeID(d.number()))
		}
	}
	d.require(c.Check() == nil)
	return c
}

func (d *decoder) require(ok bool) bool {
	if !ok {
		d.b, d.bad = nil, true
	}
	return !d.bad
}

func (d *decoder) done() bool { return d.require(len(d.b) == 0) }

func (d *decoder) bytes(n uint64) (b []byte) {
	if d.require(n <= uint64(len(d.b))) {
		b, d.b = d.b[:n], d.b[n:]
	}
	return b
}

func (d *decoder) byte() byte {
	if b := d.bytes(1); !d.bad {
		return b[0]
	}
	return 0
}

func (d *decoder) string() string { return string(d.bytes(d.number())) }

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.b)
	if d.require(n > 0) {
		d.b = d.b[n:]
	}
	return v
}

// count returns the length of a list, each element of which takes at least a byte.
func (d *decoder) count() uint64 {
	if n := d.number(); d.require(n <= uint64(len(d.b))) {
		return n
	}
	return 0
}
