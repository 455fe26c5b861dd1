package etcdapi

import (
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"veche/internal/service"
	"veche/internal/state/store"
)

// The fields of a WatchResponse and its parts that are encoded here. Thousands of
// watchers may get the same event, so it is encoded once, and only the few bytes before
// it are each watcher's own.
const (
	fieldHeader   = 1
	fieldWatchID  = 2
	fieldFragment = 7
	fieldEvents   = 11

	fieldEventType = 1
	fieldEventKV   = 2
	fieldEventPrev = 3

	fieldClusterID = 1
	fieldMemberID  = 2
	fieldRevision  = 3
	fieldRaftTerm  = 4

	fieldKey     = 1
	fieldCreate  = 2
	fieldMod     = 3
	fieldVersion = 4
	fieldValue   = 5
	fieldLease   = 6
)

// EventSize returns the length of what AppendEvent appends.
func (Protocol) EventSize(c store.Change, prev *store.KeyValue) int {
	kv, kind := eventOf(c)
	return sizeField(fieldEvents, sizeEvent(kind, &kv, prev))
}

// AppendEvent appends a change as the field of a WatchResponse.
func (Protocol) AppendEvent(b []byte, c store.Change, prev *store.KeyValue, appendValue func(b, value []byte) []byte) []byte {
	kv, kind := eventOf(c)
	b = appendHead(b, fieldEvents, sizeEvent(kind, &kv, prev))
	b = appendNumber(b, fieldEventType, int64(kind))
	b = appendKVWith(b, fieldEventKV, &kv, appendValue)
	if prev != nil {
		b = appendKVWith(b, fieldEventPrev, prev, appendValue)
	}
	return b
}

// eventOf returns the version and the type in the event of a change.
func eventOf(c store.Change) (store.KeyValue, mvccpb.Event_EventType) {
	if c.Deleted() {
		return store.KeyValue{Key: c.KV.Key, ModRevision: c.Revision}, mvccpb.Event_DELETE
	}
	return *c.KV, mvccpb.Event_PUT
}

// sizeEvent returns the length of an event, without its head.
func sizeEvent(kind mvccpb.Event_EventType, kv, prev *store.KeyValue) int {
	size := sizeNumber(fieldEventType, int64(kind)) + sizeField(fieldEventKV, sizeKV(kv))
	if prev != nil {
		size += sizeField(fieldEventPrev, sizeKV(prev))
	}
	return size
}

func appendKV(b []byte, field protowire.Number, kv *store.KeyValue) []byte {
	return appendKVWith(b, field, kv, func(b, value []byte) []byte { return append(b, value...) })
}

// appendKVWith calls appendValue for the bytes of the value.
func appendKVWith(b []byte, field protowire.Number, kv *store.KeyValue, appendValue func(b, value []byte) []byte) []byte {
	b = appendHead(b, field, sizeKV(kv))
	b = appendField(b, fieldKey, kv.Key)
	b = appendNumber(b, fieldCreate, int64(kv.CreateRevision))
	b = appendNumber(b, fieldMod, int64(kv.ModRevision))
	b = appendNumber(b, fieldVersion, kv.Version)
	if value := kv.Bytes(); len(value) > 0 {
		b = appendValue(appendHead(b, fieldValue, len(value)), value)
	}
	return appendNumber(b, fieldLease, int64(kv.Lease))
}

// sizeKV returns the length of what appendKV appends, without the head.
func sizeKV(kv *store.KeyValue) int {
	n := sizeNumber(fieldCreate, int64(kv.CreateRevision)) + sizeNumber(fieldMod, int64(kv.ModRevision)) +
		sizeNumber(fieldVersion, kv.Version) + sizeNumber(fieldLease, int64(kv.Lease)) +
		sizeField(fieldKey, len(kv.Key))
	if size := kv.ValueSize(); size > 0 {
		n += sizeField(fieldValue, size)
	}
	return n
}

// sizeField returns the length of a field of n bytes, with its head.
func sizeField(field protowire.Number, n int) int {
	return protowire.SizeTag(field) + protowire.SizeBytes(n)
}

func sizeNumber(field protowire.Number, value int64) int {
	if value == 0 {
		return 0
	}
	return protowire.SizeTag(field) + protowire.SizeVarint(uint64(value))
}

// appendHead appends what precedes a field of n bytes.
func appendHead(b []byte, field protowire.Number, n int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.BytesType), uint64(n))
}

// appendField appends a field of bytes, unless it is empty.
func appendField(b []byte, field protowire.Number, value []byte) []byte {
	if len(value) == 0 {
		return b
	}
	return append(appendHead(b, field, len(value)), value...)
}

// appendNumber appends a field with a number, unless it is 0.
func appendNumber(b []byte, field protowire.Number, value int64) []byte {
	if value == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), uint64(value))
}

// encodeHeader returns a header as the field of a WatchResponse.
func encodeHeader(h service.Header) []byte {
	var own [64]byte
	b := appendNumber(own[:0], fieldClusterID, int64(h.Cluster))
	b = appendNumber(b, fieldMemberID, int64(h.Member))
	b = appendNumber(b, fieldRevision, int64(h.Revision))
	b = appendNumber(b, fieldRaftTerm, int64(h.Term))
	return appendField(nil, fieldHeader, b)
}

// encodeEvents returns a WatchResponse with encoded events, whose memory it shares.
func encodeEvents(header []byte, id int64, fragment bool, events [][]byte) mem.BufferSlice {
	head := make([]byte, 0, len(header)+16)
	head = appendNumber(append(head, header...), fieldWatchID, id)
	if fragment {
		head = appendNumber(head, fieldFragment, 1)
	}
	parts := make(mem.BufferSlice, 0, 2+len(events)) // the last is for usage.track
	parts = append(parts, mem.SliceBuffer(head))
	for _, e := range events {
		parts = append(parts, mem.SliceBuffer(e))
	}
	return parts
}
