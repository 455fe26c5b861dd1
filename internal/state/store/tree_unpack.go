package store

import "encoding/binary"

// An unpacker decodes bytes that this process has packed, and so checks nothing. Its methods take an index, and return
// the one after what they have decoded. A read of the past passes dozens of records for each version, so they are
// small enough to be inlined.
type unpacker []byte

func (u unpacker) int(at int) (v int64, next int) {
	for shift := 0; ; shift += 7 {
		b := u[at]
		if at, v = at+1, v|int64(b&0x7f)<<(shift&63); b < 0x80 {
			return v, at
		}
	}
}

func signed(v int64) int64 { return int64(uint64(v)>>1) ^ -(v & 1) }

// A keyReader decodes what appendKeyAfter has appended.
type keyReader struct {
	room   [packedKeyMax]byte
	length int
}

func (k *keyReader) nextKey(u unpacker, at int) (next int) {
	shared, at := u.int(at)
	rest, at := u.int(at)
	k.length = int(shared) + copy(k.room[shared:], u[at:at+int(rest)])
	return at + int(rest)
}

// key returns the latest key, which is valid until the next.
func (k *keyReader) key() []byte { return k.room[:k.length] }

// A leafReader decodes the packed records of a leaf.
type leafReader struct {
	bytes unpacker
	at    int // of the next record

	// These belong to the latest record.
	flags              byte
	create, mod, until Revision
	version, size      int64
	lease              Lease
	value              int   // where its bytes or its hash are
	place              int64 // on the shelf
	keyReader
}

// next decodes a record, and reports whether there was one.
func (c *leafReader) next() bool {
	u, at, n := c.bytes, c.at+1, int64(0)
	if at > len(u) {
		return false
	}
	if c.flags = u[at-1]; c.flags&packedKey != 0 {
		at = c.nextKey(u, at)
	}
	n, at = u.int(at)
	c.mod, c.until, c.version = c.until, c.until+Revision(signed(n)), c.version+1
	if c.flags&packedFollows == 0 {
		n, at = u.int(at)
		c.mod = c.until - Revision(n)
		n, at = u.int(at)
		c.create = c.mod - Revision(n)
		c.version, at = u.int(at)
		n, at = u.int(at)
		c.lease += Lease(signed(n))
	}
	switch c.size, c.value = u.int(at); {
	case c.flags&packedStub == 0:
		c.at = c.value + int(c.size)
	case c.flags&packedShelved == 0:
		c.at = c.value + 8
	default:
		n, c.at = u.int(c.value + 8)
		c.place += signed(n)
	}
	return true
}

// pass passes the next versions of the latest key, as long as they are of the usual kind and did not exist at a
// revision. It is several times as fast as next, which must follow.
func (c *leafReader) pass(revision Revision) {
	u, at, until, version, place := c.bytes, c.at, c.until, c.version, c.place
	for at < len(u) && u[at] == packedFollows|packedStub|packedShelved {
		n, next := u.int(at + 1)
		ended := until + Revision(signed(n))
		if until <= revision && revision < ended {
			break
		}
		_, next = u.int(next)
		n, at = u.int(next + 8)
		until, version, place = ended, version+1, place+signed(n)
	}
	c.at, c.until, c.version, c.place = at, until, version, place
}

// numbers returns the latest version without its value.
func (c *leafReader) numbers(key []byte) KeyValue {
	return KeyValue{Key: key, CreateRevision: c.create, ModRevision: c.mod, Version: c.version, Lease: c.lease}
}

// An unpacked is the memory of a version that was packed.
type unpacked struct {
	KeyValue
	stub stubRoom
}

// set copies the version that a reader is at, except for its key.
func (v *unpacked) set(c *leafReader, key []byte) {
	v.KeyValue = c.numbers(key)
	switch value, size := c.bytes[c.value:], int(c.size); {
	case c.flags&packedShelved != 0:
		v.value = v.stub.placed(formShelved, size, binary.BigEndian.Uint64(value), uint64(c.place))
	case c.flags&packedStub != 0:
		v.value = v.stub.stored(size, binary.BigEndian.Uint64(value))
	case size > 0:
		v.value = value[:size:size]
	}
}
