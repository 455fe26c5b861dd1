package zkwire

import (
	"bytes"
	"reflect"
	"runtime"
	"testing"
)

var anyone = []ACL{{PermAll, Identity{"world", "anyone"}}}

var samples = []Request{
	{Op: OpCreate, Path: "/a", Data: []byte{}, ACL: anyone, Number: Ephemeral},
	{Op: OpSet, Path: "/я", Number: AnyVersion},
	{Op: OpSetACL, Path: "/a", ACL: anyone, Number: 3},
	{Op: OpChildren2, Path: "/", Watch: true},
	{Op: OpAuth, Path: "digest", Data: []byte("a:b")},
	{Op: OpMulti, Parts: []Request{{Op: OpCheck, Path: "/a"}, {Op: OpCreateContainer, Path: "/b", ACL: anyone, Number: Container}}},
	{Op: OpMultiRead, Parts: []Request{{Op: OpGet, Path: "/a"}}},
	{Op: OpSetWatches2, Known: &KnownWatches{Zxid: -1 << 40, Data: []string{"/a", "/b"}, Recursive: []string{"/"}}},
	{Op: OpCreateTTL, Path: "/a", ACL: anyone, Number: WithTTL, TTL: 1 << 39},
	{Op: OpClose},
}

func record(q *Request) []byte {
	var w Writer
	w.Request(q)
	return w.Bytes[4:]
}

// Goal: a request comes back as it was written, with null data unlike empty ones, and no shorter record passes for it.
func TestParse_KeepsRequestsAndRefusesTheirPrefixes(t *testing.T) {
	for _, want := range samples {
		want.Record = record(&want)
		if got, ok := Parse(want.Record); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		for n := range len(want.Record) {
			if _, ok := Parse(want.Record[:n]); ok {
				t.Errorf("%d bytes of operation %d are accepted", n, want.Op)
			}
		}
	}
}

// Goal: what needs a feature that is not served never reaches the log, where a later release would give it another effect.
func TestParse_KnowsWhatIsNotServed(t *testing.T) {
	for _, q := range []Request{
		{Op: 16}, {Op: OpMulti, Parts: []Request{samples[0], {Op: 16}}},
		{Op: OpMulti, Parts: []Request{{Op: OpGet}}}, {Op: OpMulti, Parts: []Request{{Op: OpMulti}}}, {Op: OpMultiRead, Parts: samples[:1]},
	} {
		if got, ok := Parse(record(&q)); !ok || got.Op != OpUnserved || got.Op.Writes() {
			t.Errorf("%+v is taken for operation %d", q, got.Op)
		}
	}
}

// Goal: no record makes the codec panic or allocate what it only claims, and what is parsed is written again alike.
func FuzzParse(f *testing.F) {
	for _, q := range samples {
		f.Add(record(&q))
	}
	f.Add(append(record(&Request{Op: OpPing})[:7], byte(OpSetWatches), 0, 0, 0, 0, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff))
	f.Fuzz(func(t *testing.T, b []byte) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		q, ok := Parse(b)
		ParseHello(b)
		if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > uint64(64*len(b)+1<<20) {
			t.Fatalf("%d bytes have taken %d", len(b), after.TotalAlloc-before.TotalAlloc)
		}
		if !ok || q.Op == OpUnserved {
			return
		}
		if again, ok := Parse(record(&q)); !ok || !bytes.Equal(record(&again), record(&q)) {
			t.Fatalf("%+v comes back as %+v", q, again)
		}
	})
}

func TestWriter_CountsWhatExceedsItsLimit(t *testing.T) {
	whole, limited := Writer{}, Writer{Limit: 30}
	for _, w := range []*Writer{&whole, &limited} {
		w.Request(&samples[5])
	}
	if len(limited.Bytes) > 30 || len(limited.Bytes)+limited.Excess != len(whole.Bytes) {
		t.Errorf("%d and %d bytes of %d", len(limited.Bytes), limited.Excess, len(whole.Bytes))
	}
}
