package cluster

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
)

// keeper is a member that has certain keys, and may be asked for pages of them.
type keeper struct {
	pb.KVClient
	kvs   []*mvccpb.KeyValue // in order
	err   error
	asked []*pb.RangeRequest
}

func (k *keeper) Range(_ context.Context, r *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	k.asked = append(k.asked, r)
	if k.err != nil {
		return nil, k.err
	}
	res := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 5000 + int64(len(k.asked))}}
	for _, kv := range k.kvs {
		switch {
		case bytes.Compare(kv.Key, r.Key) < 0 || bytes.Compare(kv.Key, r.RangeEnd) >= 0:
		case int64(len(res.Kvs)) == r.Limit:
			res.More = true
		default:
			res.Kvs = append(res.Kvs, kv)
		}
	}
	return res, nil
}

// promised is a writer that was given n promises, and a member that kept them.
func promised(n int) (*Writer, *keeper) {
	k := &keeper{}
	w := NewWriter(&Clients{KV: []pb.KVClient{k}}, "demo/", []int{0})
	for seq := range uint64(n) {
		w.acks = append(w.acks, Ack{Seq: seq, revision: int64(seq) + 2, Term: 3})
		k.kvs = append(k.kvs, &mvccpb.KeyValue{Key: w.Key(seq), Value: w.value(seq), ModRevision: int64(seq) + 2})
	}
	return w, k
}

func TestWriter_VerifyFindsEveryBrokenPromise(t *testing.T) {
	// Over three pages one key is made wrong in each way that there is.
	const n = 2*readPage + 10
	for _, c := range []struct {
		name, want string
		hurt       func(*keeper, int)
	}{
		{"kept", "", func(*keeper, int) {}},
		{"gone", "is missing", func(k *keeper, i int) { k.kvs = slices.Delete(k.kvs, i, i+1) }},
		{"another value", "instead of", func(k *keeper, i int) { k.kvs[i].Value = []byte("x") }},
		{"written twice", "stands at 9999", func(k *keeper, i int) { k.kvs[i].ModRevision = 9999 }},
	} {
		for _, at := range []int{0, readPage, n - 1} {
			w, k := promised(n)
			c.hurt(k, at)
			acked, lost, what, err := w.Verify(t.Context(), 0, false)
			if err != nil || acked != n || (lost == 1) != (c.want != "") || !strings.Contains(what, c.want) {
				t.Errorf("%s at %d: %d of %d lost (%s), %v", c.name, at, lost, acked, what, err)
			}
			for page, r := range k.asked {
				if want := []int64{0, 5001, 5001}[page]; r.Serializable || r.Revision != want {
					t.Errorf("page %d was read at revision %d, want %d", page, r.Revision, want)
				}
			}
		}
	}
}

func TestWriter_FirstAckAndGap(t *testing.T) {
	// What the script measures, over acknowledgements at known times.
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	w := NewWriter(nil, "k/", nil)
	for i, ms := range []int{10, 20, 80, 90} {
		w.acks = append(w.acks, Ack{Seq: uint64(i), Term: uint64(3 + i/2), began: at(ms - 5), At: at(ms)})
	}
	if a, err := w.FirstAck(t.Context(), at(0), 3); err != nil || !a.At.Equal(at(80)) {
		t.Errorf("first acknowledgement of a newer term: %v, %v", a.At, err)
	}
	if a, err := w.FirstAck(t.Context(), at(80), 3); err != nil || !a.At.Equal(at(90)) {
		t.Errorf("first acknowledgement of a write begun later: %v, %v", a.At, err)
	}
	if got := w.LongestGap(at(0), at(100)); got != 60*time.Millisecond {
		t.Errorf("longest gap %v, want 60ms", got)
	}
	if got := w.LongestGap(at(0), at(300)); got != 210*time.Millisecond {
		t.Errorf("longest gap up to now %v, want 210ms", got)
	}
}

// slowToDie acknowledges writes in term 2, refuses one, and then acknowledges in term 3.
type slowToDie struct {
	pb.KVClient
	asked atomic.Int32
}

func (s *slowToDie) Put(context.Context, *pb.PutRequest, ...grpc.CallOption) (*pb.PutResponse, error) {
	switch n := s.asked.Add(1); {
	case n <= 2:
		return &pb.PutResponse{Header: &pb.ResponseHeader{RaftTerm: 2}}, nil
	case n == 3:
		return nil, errors.New("there is no leader")
	}
	return &pb.PutResponse{Header: &pb.ResponseHeader{RaftTerm: 3}}, nil
}

// Goal: a client that waits for the next leader does not stop at an answer of the old one, nor
// at an error. Method: a member that returns both first.
func TestWriter_InsistsUntilThereIsANewLeader(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s := &slowToDie{}
	w := NewWriter(&Clients{KV: []pb.KVClient{s}}, "k/", nil)
	a, err := w.Insist(ctx, []int{0}, 2)
	w.Stop()
	if err != nil || a.Term != 3 || s.asked.Load() != 4 {
		t.Errorf("acknowledged in term %d after %d writes, %v; want 3 after 4", a.Term, s.asked.Load(), err)
	}
}
