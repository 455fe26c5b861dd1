package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testenv"
)

// The errors for requests that RangeStream does not serve, as etcd has them.
var (
	errStreamSorted   = status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	errStreamFiltered = status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
)

// Goal: the parts of a stream are the state at one revision. Method: write and delete after
// the first part has come, while the last ones are not yet read from the store: the client's
// window is far smaller than what there is.
func TestRangeStream_IsOfOneRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 100
		r := newRig(t, nil)
		var rev int64
		for i := range keys {
			rev = r.put(fmt.Sprintf("k%02d", i), strings.Repeat("x", 32<<10))
		}
		stream, err := r.kv.RangeStream(r.context(), &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")})
		testenv.Check(t, err)
		seen, parts := 0, 0
		for {
			m, err := stream.Recv()
			if errors.Is(err, io.EOF) {
				break
			}
			testenv.Check(t, err)
			if parts++; parts == 1 {
				r.put("k98", "new")
				r.put("k985", "new")
				r.delete("k99", "")
			}
			for _, kv := range m.RangeResponse.Kvs {
				if want := fmt.Sprintf("k%02d", seen); string(kv.Key) != want || len(kv.Value) != 32<<10 {
					t.Fatalf("key %d is %q with %d bytes, want %q", seen, kv.Key, len(kv.Value), want)
				}
				seen++
			}
			if h := m.RangeResponse.Header; seen < keys && (h != nil || m.RangeResponse.Count != 0) || seen == keys && (h.GetRevision() != rev || m.RangeResponse.Count != keys) {
				t.Errorf("part %d after %d keys: header %v, count %d", parts, seen, h, m.RangeResponse.Count)
			}
		}
		if seen != keys || parts < 5 {
			t.Errorf("%d keys in %d parts", seen, parts)
		}
	})
}

// Goal: a stream answers as Range does, and refuses what etcd's refuses. Method: a table.
func TestRangeStream_AnswersAsRange(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for _, key := range []string{"a", "b", "c", "a"} { // revisions 2 to 5
			r.put(key, "x")
		}
		if _, err := r.kv.Compact(r.context(), &pb.CompactionRequest{Revision: 4}); err != nil {
			t.Fatal(err)
		}
		for name, c := range map[string]struct {
			q    *pb.RangeRequest
			want string
		}{
			"all":                 {&pb.RangeRequest{}, "a5 b3 c4 of 3, more false, at 5"},
			"with a limit":        {&pb.RangeRequest{Limit: 2}, "a5 b3 of 3, more true, at 5"},
			"with that many":      {&pb.RangeRequest{Limit: 3}, "a5 b3 c4 of 3, more false, at 5"},
			"of the past":         {&pb.RangeRequest{Revision: 4, KeysOnly: true}, "a2 b3 c4 of 3, more false, at 5"},
			"the number":          {&pb.RangeRequest{CountOnly: true}, "of 3, more false, at 5"},
			"in order":            {&pb.RangeRequest{SortOrder: pb.RangeRequest_ASCEND, Serializable: true}, "a5 b3 c4 of 3, more false, at 5"},
			"in another order":    {&pb.RangeRequest{SortOrder: pb.RangeRequest_DESCEND}, errStreamSorted.Error()},
			"by another field":    {&pb.RangeRequest{SortTarget: pb.RangeRequest_MOD}, errStreamSorted.Error()},
			"of some revisions":   {&pb.RangeRequest{MinModRevision: 3}, errStreamFiltered.Error()},
			"of the future":       {&pb.RangeRequest{Revision: 6}, rpctypes.ErrGRPCFutureRev.Error()},
			"compacted":           {&pb.RangeRequest{Revision: 3}, rpctypes.ErrGRPCCompacted.Error()},
			"in an unknown order": {&pb.RangeRequest{SortOrder: 9}, rpctypes.ErrGRPCInvalidSortOption.Error()},
		} {
			c.q.Key, c.q.RangeEnd = []byte{0}, []byte{0}
			if got := r.stream(r.context(), c.q); got != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		}
		if got := r.stream(r.context(), &pb.RangeRequest{}); got != rpctypes.ErrGRPCEmptyKey.Error() {
			t.Errorf("without key: %s", got)
		}
	})
}

// stream reads a RangeStream to its end, and returns it as text.
func (r *rig) stream(ctx context.Context, q *pb.RangeRequest) string {
	stream, err := r.kv.RangeStream(ctx, q)
	if err != nil {
		return err.Error()
	}
	var text strings.Builder
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return text.String()
		}
		if err != nil {
			return status.Convert(err).Err().Error()
		}
		for _, kv := range m.RangeResponse.Kvs {
			fmt.Fprintf(&text, "%s%d ", kv.Key, kv.ModRevision)
		}
		if h := m.RangeResponse.Header; h != nil {
			fmt.Fprintf(&text, "of %d, more %v, at %d", m.RangeResponse.Count, m.RangeResponse.More, h.Revision)
		}
	}
}
