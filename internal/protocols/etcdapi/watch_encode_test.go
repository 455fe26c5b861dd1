package etcdapi

import (
	"bytes"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"veche/internal/service"
	"veche/internal/state/store"
)

// Goal: events are encoded as protobuf does. Method: random responses, byte for byte.
func TestEncodeEvents_IsProtobuf(t *testing.T) {
	some := rapid.SliceOfN(rapid.Byte(), 0, 300)
	rapid.Check(t, func(t *rapid.T) {
		number := func(what string) int64 {
			return rapid.SampledFrom([]int64{0, 1, 127, 128, 1 << 40, -1}).Draw(t, what)
		}
		kv := func() *store.KeyValue {
			return new(store.KeyValue{
				Key: append([]byte{'k'}, some.Draw(t, "key")...), CreateRevision: store.Revision(number("create")),
				ModRevision: store.Revision(number("mod")), Version: number("version"), Lease: store.Lease(number("lease")),
			}.WithValue(some.Draw(t, "value")))
		}
		header := service.Header{Cluster: 1 << 63, Member: 5, Revision: store.Revision(number("revision")), Term: 3}
		want := &pb.WatchResponse{
			Header:  fromHeader(header),
			WatchId: number("id"), Fragment: rapid.Bool().Draw(t, "fragment"),
		}
		var events [][]byte
		for range rapid.IntRange(1, 3).Draw(t, "events") {
			c := store.Change{KV: kv()}
			c.Revision = c.KV.ModRevision
			e := &mvccpb.Event{Kv: fromKV(c.KV)}
			if rapid.Bool().Draw(t, "deleted") {
				c.Revision += 5
				e = &mvccpb.Event{Type: mvccpb.Event_DELETE, Kv: &mvccpb.KeyValue{Key: c.KV.Key, ModRevision: int64(c.Revision)}}
			}
			var prev *store.KeyValue
			if rapid.Bool().Draw(t, "prev") {
				prev = kv()
				e.PrevKv = fromKV(prev)
			}
			size := Protocol{}.EventSize(c, prev)
			b := Protocol{}.AppendEvent(nil, c, prev, func(b, value []byte) []byte { return append(b, value...) })
			if len(b) != size {
				t.Fatalf("an event of %d bytes takes %d", len(b), size)
			}
			events, want.Events = append(events, b), append(want.Events, e)
		}
		got := encodeEvents(encodeHeader(header), want.WatchId, want.Fragment, events).Materialize()
		b, err := proto.MarshalOptions{Deterministic: true}.Marshal(want)
		if err != nil || !bytes.Equal(got, b) {
			t.Fatalf("%v\ngot  %x\nwant %x", err, got, b)
		}
	})
}
