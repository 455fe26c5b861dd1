package store

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
)

// A snapshotReader decodes a snapshot while it arrives. It holds back the last bytes of
// the stream, which are the checksum of all others. After the first error bad is set
// and it returns only zeroes, so that callers check once.
type snapshotReader struct {
	r      io.Reader
	buf    []byte // buf[at:end] is received and not decoded
	summed int    // buf[summed:at] is decoded and not in sum yet
	at     int
	end    int
	sum    uint32
	eof    bool
	err    error // r's, unless it is io.EOF; or that of the Values
	bad    bool
	first  bool // the snapshot begins with firstSnapshotMagic

	hasAuth, checkpoint, hasLosses, hasTree bool

	lost   bool  // the latest value is lost
	probed bool  // a value of the checkpoint was read
	absent error // why the latest attempt at that failed
}

func newSnapshotReader(r io.Reader) *snapshotReader {
	return &snapshotReader{r: r, buf: make([]byte, snapshotPiece)}
}

// ready returns the bytes that can be decoded without reading.
func (sr *snapshotReader) ready() []byte { return sr.buf[sr.at:max(sr.at, sr.end-snapshotSumSize)] }

// fill reads until n bytes can be decoded or the stream ends. n is at most half of
// snapshotPiece.
func (sr *snapshotReader) fill(n int) []byte {
	for len(sr.ready()) < n && !sr.eof && sr.err == nil {
		if sr.end == len(sr.buf) {
			sr.addSum()
			sr.end = copy(sr.buf, sr.buf[sr.at:sr.end])
			sr.summed, sr.at = 0, 0
		}
		got, err := sr.r.Read(sr.buf[sr.end:])
		sr.end += got
		switch {
		case err == io.EOF:
			sr.eof = true
		case err != nil:
			sr.err, sr.bad = err, true
		}
	}
	return sr.ready()
}

// addSum adds the decoded bytes to the checksum.
func (sr *snapshotReader) addSum() {
	sr.sum = crc32.Update(sr.sum, castagnoli, sr.buf[sr.summed:sr.at])
	sr.summed = sr.at
}

// uvarint decodes a number in its shortest form.
func (sr *snapshotReader) uvarint() uint64 {
	if sr.bad {
		return 0
	}
	v, n := binary.Uvarint(sr.fill(binary.MaxVarintLen64))
	if n <= 0 || n > 1 && sr.buf[sr.at+n-1] == 0 { // cut off, too long, or not the shortest form
		sr.bad = true
		return 0
	}
	sr.at += n
	return v
}

func (sr *snapshotReader) int() int64 { return int64(sr.uvarint()) }

// atMost decodes a number that must not exceed most.
func (sr *snapshotReader) atMost(most uint64) uint64 {
	v := sr.uvarint()
	if v > most {
		sr.bad = true
		return 0
	}
	return v
}

// added decodes an integer that the first format lacks, and returns 0 for that format.
func (sr *snapshotReader) added() int64 {
	if sr.first {
		return 0
	}
	return sr.int()
}

// value decodes the value of a version.
func (sr *snapshotReader) value() []byte {
	n := sr.uvarint()
	if !sr.stub(n) {
		return sr.bytesOf(n, nil)
	}
	sr.bad = sr.bad || n > math.MaxInt32
	return newStub(int(n), sr.uvarint())
}

// stub decodes what follows the length of a value, and reports whether a hash comes in place of the bytes.
func (sr *snapshotReader) stub(length uint64) bool {
	large := length > SmallValueMax
	sr.lost = large && sr.hasLosses && sr.atMost(1) == 1
	return sr.lost || large && sr.checkpoint
}

// bytes decodes a byte string with its length. It returns nil for an empty one, and
// known if that is equal. Its memory grows with what arrives.
func (sr *snapshotReader) bytes(known []byte) []byte { return sr.bytesOf(sr.uvarint(), known) }

func (sr *snapshotReader) bytesOf(n uint64, known []byte) []byte {
	switch {
	case sr.bad || n == 0:
		return nil
	case n > math.MaxInt:
		sr.bad = true
		return nil
	case n == uint64(len(known)) && len(known) <= snapshotPiece/2 && bytes.HasPrefix(sr.fill(len(known)), known):
		sr.at += len(known)
		return known
	}
	return sr.readBytes(int(n))
}

// appendBytes appends the next n bytes to b, which grows with what arrives.
func (sr *snapshotReader) appendBytes(b []byte, n uint64) []byte {
	for n > 0 && !sr.bad {
		got := sr.fill(1)
		got = got[:min(uint64(len(got)), n)]
		b, n, sr.bad = append(b, got...), n-uint64(len(got)), sr.bad || len(got) == 0
		sr.at += len(got)
	}
	return b
}

func (sr *snapshotReader) readBytes(n int) []byte {
	b := sr.appendBytes(make([]byte, 0, min(n, snapshotPiece)), uint64(n))
	if sr.bad {
		return nil
	}
	if n > snapshotPiece {
		return bytes.Clone(b) // without spare capacity
	}
	return b
}

// atEnd reports whether everything before the checksum is decoded.
func (sr *snapshotReader) atEnd() bool { return !sr.bad && len(sr.fill(1)) == 0 }

// finish reads to the end of the stream. It returns the stream's error,
// ErrSnapshotMalformed if there is no checksum, ErrSnapshotCorrupt if it is wrong, or
// else otherwise.
func (sr *snapshotReader) finish(otherwise error) error {
	for len(sr.fill(1)) > 0 {
		sr.at += len(sr.ready())
	}
	sr.addSum()
	switch {
	case sr.err != nil:
		return sr.err
	case sr.end-sr.at < snapshotSumSize:
		return ErrSnapshotMalformed
	case binary.LittleEndian.Uint32(sr.buf[sr.at:sr.end]) != sr.sum:
		return ErrSnapshotCorrupt
	}
	return otherwise
}
