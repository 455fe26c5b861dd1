package etcdapi

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/state/store"
)

// fieldKVs is the field of a RangeResponse with its keys.
const fieldKVs = 2

// A kvFormat is how the keys of an answer are handed to the encoder.
type kvFormat bool

const (
	asMessages kvFormat = false
	// asBytes allows keys that are encoded already. They are unknown fields of their message,
	// which only protobuf's binary format passes on.
	asBytes kvFormat = true
)

func formatOf(ctx context.Context) kvFormat { return usageOf(ctx).json == nil }

// setKVs puts keys into an answer. Small ones are encoded at once if the format allows it: a message
// for each would take more memory than their bytes, and most of the time of a list.
func (f kvFormat) setKVs(to *pb.RangeResponse, kvs []store.KeyValue) *pb.RangeResponse {
	size := 0
	if f == asBytes && len(kvs) > 1 && len(kvs) <= encodedRecordsMax {
		for i := range kvs {
			size += sizeField(fieldKVs, sizeKV(&kvs[i]))
		}
	}
	if size == 0 || size > len(kvs)*encodedRecordMax {
		to.Kvs = fromKVs(kvs)
		return to
	}
	b := make([]byte, 0, size)
	for i := range kvs {
		b = appendKV(b, fieldKVs, &kvs[i])
	}
	to.ProtoReflect().SetUnknown(b)
	return to
}
