package engine

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"

	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
)

// Pebble decodes only blocks with the right checksum, and trusts those. Damaged blocks need a decoder that
// trusts nothing. A blob file is a series of blocks of values, then an index and a footer. A block of values is
//
//	version 1 · columns 2 · number of values 4 · type of the column 1 · its offset 4 · width of an offset 1
//	the offsets of the values and of their end, aligned to their width
//	the values · a zero · compression 1 · masked CRC-32C 4
const (
	blockHeadBytes = 13
	blockTailBytes = 1 + block.TrailerLen
	// blockValuesMax is far more than Pebble puts into a block.
	blockValuesMax = 1 << 16
)

// blockStart is how each block of values begins, and blockColumn is what follows the number of its values.
var (
	blockStart  = []byte{byte(colblk.Version1), 1, 0}
	blockColumn = []byte{byte(colblk.DataTypeBytes), blockHeadBytes - 1, 0, 0, 0}
)

// A blockHead describes a block of values.
type blockHead struct{ count, width int }

// parseHead decodes the first blockHeadBytes of a block, and reports whether they are plausible.
func parseHead(b []byte) (h blockHead, ok bool) {
	if len(b) < blockHeadBytes || string(b[:3]) != string(blockStart) || string(b[7:12]) != string(blockColumn) {
		return h, false
	}
	count := binary.LittleEndian.Uint32(b[3:])
	h = blockHead{int(count), int(b[12])}
	return h, count > 0 && count <= blockValuesMax && (h.width == 1 || h.width == 2 || h.width == 4)
}

// dataAt returns where the values begin, after the offsets.
func (h blockHead) dataAt() int { return (blockHeadBytes+h.width-1)&-h.width + (h.count+1)*h.width }

// offset returns where a value begins, or the last one ends. b has at least the first dataAt bytes of the block.
func (h blockHead) offset(b []byte, i int) int64 {
	var word [4]byte
	copy(word[:], b[h.dataAt()-(h.count+1-i)*h.width:][:h.width])
	return int64(h.dataAt()) + int64(binary.LittleEndian.Uint32(word[:]))
}

// size returns the length of the block, or 0 if its offsets are not in order.
func (h blockHead) size(b []byte) int64 {
	for i := range h.count {
		if h.offset(b, i) > h.offset(b, i+1) || h.offset(b, 0) != int64(h.dataAt()) {
			return 0
		}
	}
	return h.offset(b, h.count) + blockTailBytes
}

// wellFormed reports whether b has the shape of a block of values, whatever its checksum is.
func wellFormed(b []byte) bool {
	h, ok := parseHead(b)
	return ok && h.dataAt() <= len(b) && h.size(b) == int64(len(b))
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksumOf returns what the last bytes of a block must be: its CRC-32C as LevelDB masks it.
func checksumOf(b []byte) uint32 {
	return bits.RotateLeft32(crc32.Checksum(b[:len(b)-crc32.Size], castagnoli), 17) + 0xa282ead8
}

func intact(b []byte) bool {
	return len(b) >= block.TrailerLen && checksumOf(b) == binary.LittleEndian.Uint32(b[len(b)-crc32.Size:])
}

// seal rewrites the trailer of a well-formed block, so that its checksum matches.
func seal(b []byte) {
	clear(b[len(b)-blockTailBytes:])
	binary.LittleEndian.PutUint32(b[len(b)-crc32.Size:], checksumOf(b))
}
