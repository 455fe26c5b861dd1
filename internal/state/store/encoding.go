package store

import (
	"encoding/binary"
	"math"
)

// Both byte formats of this package consist of single bytes, unsigned varints in their
// shortest form, 64-bit integers as the varint of their two's complement, and byte
// strings preceded by their length.

func appendInt[T ~int64](dst []byte, v T) []byte {
	return binary.AppendUvarint(dst, uint64(v))
}

func appendBytes(dst, b []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(b)))
	return append(dst, b...)
}

func appendFlags(dst []byte, flags ...bool) []byte {
	var b byte
	for i, set := range flags {
		if set {
			b |= 1 << i
		}
	}
	return append(dst, b)
}

// A decoder decodes a byte format. After the first error bad is set and it returns only
// zeroes, so that callers check once, at the end. It never allocates.
type decoder struct {
	b   []byte // not decoded yet
	bad bool
	// invalid means that the first error is one that an encoder of this release writes if its
	// caller breaks a rule.
	invalid bool
}

func (d *decoder) failInvalid() {
	d.invalid = d.invalid || !d.bad
	d.fail()
}

func (d *decoder) fail() {
	d.b, d.bad = nil, true
}

func (d *decoder) byte() byte {
	if len(d.b) == 0 {
		d.fail()
		return 0
	}
	b := d.b[0]
	d.b = d.b[1:]
	return b
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 || n > 1 && d.b[n-1] == 0 { // cut off, too long, or not the shortest form
		d.fail()
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) int() int64 { return int64(d.uvarint()) }

// enum decodes a number of 32 bits, which may be an unknown one.
func (d *decoder) enum() int32 {
	v := d.uvarint()
	if v > math.MaxUint32 {
		d.fail()
		return 0
	}
	return int32(uint32(v))
}

// bytes returns a byte string that shares memory with the input; nil if empty.
func (d *decoder) bytes() []byte {
	n := d.uvarint()
	if n > uint64(len(d.b)) {
		d.fail()
		return nil
	}
	if n == 0 {
		return nil
	}
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}

// flags decodes as many flags as it has arguments. No other bit may be set.
func (d *decoder) flags(flags ...*bool) {
	b := d.byte()
	if b>>len(flags) != 0 {
		d.fail()
		return
	}
	for i, set := range flags {
		*set = b>>i&1 == 1
	}
}

// count decodes the length of a list of at most itemsMax items of at least itemMin
// bytes each. So no list can claim to be longer than the input.
func (d *decoder) count(itemMin, itemsMax int) int {
	n := d.uvarint()
	if n > uint64(len(d.b)/itemMin) {
		d.fail()
		return 0
	}
	if n > uint64(itemsMax) {
		d.failInvalid()
		return 0
	}
	return int(n)
}
