package etcdapi

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"veche/internal/state/store"
)

// Goal: a client decodes keys that were encoded in advance like any others, and large ones are not
// copied for that. Method: both formats, with small and large values.
func TestKVFormat_DecodesAlike(t *testing.T) {
	for _, valueBytes := range []int{0, 100, 1000} {
		res := &store.RangeResult{Count: 9, More: true, KVs: []store.KeyValue{
			store.KeyValue{Key: []byte("a"), CreateRevision: 2, ModRevision: 1 << 40, Version: 300, Lease: -7}.
				WithValue(make([]byte, valueBytes)),
			{Key: []byte{0xff}, CreateRevision: 3, ModRevision: 3, Version: 1},
		}}
		header := &pb.ResponseHeader{Revision: 5}
		sent, got := asBytes.fromRange(res, header), &pb.RangeResponse{}
		if early := sent.Kvs == nil; early != (valueBytes < 1000) {
			t.Errorf("values of %d bytes were encoded in advance: %v", valueBytes, early)
		}
		b, err := proto.Marshal(sent)
		if err == nil {
			err = proto.Unmarshal(b, got)
		}
		if want := asMessages.fromRange(res, header); err != nil || !proto.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	}
}
