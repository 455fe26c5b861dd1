package etcdapi

import (
	"bufio"
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// Goal: an answer that is written in parts has the same JSON as one that is written at once.
// Method: compare both for large answers with lists, nested messages, a choice and a huge value.
func TestWriteJSON_EqualsProtojson(t *testing.T) {
	header := &pb.ResponseHeader{ClusterId: 1 << 63, Revision: 7}
	huge := &mvccpb.KeyValue{Key: []byte("\xff"), Value: make([]byte, 3*bulkAnswer), Lease: -1}
	list := &pb.RangeResponse{Header: header, More: true, Count: 5000, Kvs: append(slices.Repeat([]*mvccpb.KeyValue{{Key: []byte("a key"), Version: 2}, {}}, 5000), huge)}
	inner := &pb.TxnResponse{Header: &pb.ResponseHeader{}, Responses: []*pb.ResponseOp{
		{Response: &pb.ResponseOp_ResponseRange{ResponseRange: list}},
		{Response: &pb.ResponseOp_ResponsePut{ResponsePut: &pb.PutResponse{PrevKv: huge}}},
		{Response: &pb.ResponseOp_ResponsePut{ResponsePut: &pb.PutResponse{}}},
	}}
	for _, m := range []proto.Message{
		list,
		&pb.TxnResponse{Succeeded: true, Responses: []*pb.ResponseOp{{Response: &pb.ResponseOp_ResponseTxn{ResponseTxn: inner}}}},
		&pb.LeaseTimeToLiveResponse{Header: header, ID: 1, GrantedTTL: 5, Keys: slices.Repeat([][]byte{[]byte("a key")}, 10_000)},
	} {
		var parts, got, want bytes.Buffer
		w := bufio.NewWriter(&parts)
		if err := writeJSON(w, m.ProtoReflect()); err != nil || w.Flush() != nil || proto.Size(m) <= bulkAnswer {
			t.Fatalf("%T of %d bytes: %v", m, proto.Size(m), err)
		}
		whole, err := jsonOptions.Marshal(m)
		if err != nil || json.Compact(&want, whole) != nil || json.Compact(&got, parts.Bytes()) != nil || !bytes.Equal(got.Bytes(), want.Bytes()) {
			t.Errorf("%T: %.300s, want %.300s (%v)", m, &parts, whole, err)
		}
	}
}
