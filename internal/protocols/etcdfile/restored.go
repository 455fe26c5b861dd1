package etcdfile

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"regexp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// FirstLogName is the first file of etcd's write-ahead log.
const FirstLogName = "0000000000000000-0000000000000000.wal"

// RestoredLogMax is how much of that file ReadRestored needs. A member takes about 150 bytes.
const RestoredLogMax = 1 << 20

// Restored is the cluster that etcdutl snapshot restore was asked for.
type Restored struct {
	Self    RestoredMember
	Members []RestoredMember
}

// A RestoredMember is one entry of its --initial-cluster.
type RestoredMember struct {
	ID       uint64
	Name     string
	PeerURLs []string
}

// The types of the log's records, as digits.
const (
	metadataRecord = '1'
	entryRecord    = '2'
	checksumRecord = '4'
)

// restoredRecords matches the types that etcdutl writes: a checksum, the metadata, an empty snapshot, an entry
// for each member, the state, and a snapshot. A server appends a state before it votes or takes an entry.
var restoredRecords = regexp.MustCompile(`^4152+35$`)

// ReadRestored reads the beginning of the only file of a log. It returns nil unless etcdutl has written all
// of that log, and nothing was appended. Only then is the database beside it known to lack nothing.
func ReadRestored(log []byte) *Restored {
	var r Restored
	var types []byte
	var sum uint32
	for table := crc32.MakeTable(crc32.Castagnoli); len(log) >= 8 && binary.LittleEndian.Uint64(log) != 0; {
		frame := binary.LittleEndian.Uint64(log)
		size, padding := frame&(1<<56-1), frame>>56&7
		if log = log[8:]; size+padding > uint64(len(log)) {
			return nil
		}
		record := log[:size]
		log = log[size+padding:]
		kind, data := '0'+byte(min(number(record, 1), 9)), field(record, 3)
		if sum = crc32.Update(sum, table, data); kind != checksumRecord && uint64(sum) != number(record, 2) {
			return nil
		}
		switch types = append(types, kind); kind {
		case metadataRecord:
			r.Self.ID = number(data, 1)
		case entryRecord:
			var m RestoredMember
			if json.Unmarshal(field(field(data, 4), 4), &m) != nil { // the context of the entry's change
				return nil
			}
			r.Members = append(r.Members, m)
		}
	}
	self := slices.IndexFunc(r.Members, func(m RestoredMember) bool { return m.ID == r.Self.ID })
	if self < 0 || !restoredRecords.Match(types) || slices.ContainsFunc(log, func(b byte) bool { return b != 0 }) {
		return nil
	}
	r.Self = r.Members[self]
	return &r
}

// number returns a field of a message that is a number, or 0.
func number(message []byte, field protowire.Number) uint64 {
	n, _ := protowire.ConsumeVarint(encoded(message, field, protowire.VarintType))
	return n
}

// field returns a field of a message that is bytes, or nil.
func field(message []byte, field protowire.Number) []byte {
	b, _ := protowire.ConsumeBytes(encoded(message, field, protowire.BytesType))
	return b
}

// encoded returns the message from the value of a field on, or nil.
func encoded(message []byte, field protowire.Number, wire protowire.Type) []byte {
	for {
		number, kind, n := protowire.ConsumeField(message)
		switch {
		case n < 0:
			return nil
		case number == field && kind == wire:
			_, _, tag := protowire.ConsumeTag(message)
			return message[tag:]
		}
		message = message[n:]
	}
}
