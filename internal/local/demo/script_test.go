package demo

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli/view"
	"veche/internal/local/cluster"
)

func TestScriptTable_ShowsFailures(t *testing.T) {
	// One row a situation and the verdict, against a golden text.
	got := scriptTable([]report{
		{Situation: "the cluster starts", OK: true, LeaderlessMs: 214.2, Acked: 223, Detail: "n2 leads", expected: "all follow one leader"},
		{Situation: "network partition", Acked: 40, Lost: 2, LeaderlessMs: 9.87, Detail: "LOST: k", expected: "the side with a majority serves"},
	}, false)
	want := `SITUATION           LEADERLESS  ACKED  LOST  OK  EXPECTED
the cluster starts      214 ms    223     0  ✓   all follow one leader
network partition       9.9 ms     40     2  ✗   the side with a majority serves

What was seen:
  1. n2 leads
  2. LOST: k

1 of 6 as expected; 263 writes acknowledged, 2 lost.
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// fakeKV keeps what is written to it, until a test takes it away.
type fakeKV struct {
	pb.KVClient
	mu     sync.Mutex // guards: all below
	kvs    []*mvccpb.KeyValue
	err    error         // of every read
	enough chan struct{} // closed with the third write
}

func (m *fakeKV) Put(_ context.Context, r *pb.PutRequest, _ ...grpc.CallOption) (*pb.PutResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	revision := int64(len(m.kvs) + 2)
	m.kvs = append(m.kvs, &mvccpb.KeyValue{Key: r.Key, Value: r.Value, ModRevision: revision})
	if len(m.kvs) == 3 {
		close(m.enough)
	}
	return &pb.PutResponse{Header: &pb.ResponseHeader{Revision: revision, RaftTerm: 3}}, nil
}

func (m *fakeKV) Range(_ context.Context, r *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	res := &pb.RangeResponse{Header: &pb.ResponseHeader{}}
	for _, kv := range m.kvs {
		if bytes.Compare(kv.Key, r.Key) >= 0 && bytes.Compare(kv.Key, r.RangeEnd) < 0 {
			res.Kvs = append(res.Kvs, kv)
		}
	}
	return res, m.err
}

// written is a trial whose client has written at least three values under a prefix, and the
// member that keeps them.
func written(prefix string) (*cluster.Trial, *fakeKV) {
	m := &fakeKV{enough: make(chan struct{})}
	cl := &cluster.Clients{KV: []pb.KVClient{m}}
	w := cluster.NewWriter(cl, prefix, []int{0})
	w.Run()
	<-m.enough
	w.Stop()
	return &cluster.Trial{Cluster: &cluster.Cluster{Nodes: []*cluster.Node{{}}}, Clients: cl, Writer: w, Referee: cluster.NewReferee(nil)}, m
}

func TestScript_VerdictIsOKOnlyWhenAllIs(t *testing.T) {
	// One situation after another with one thing wrong: none of them may pass.
	for _, c := range []struct {
		name, want string
		ok         bool
		outcome    outcome
		change     func(*script, *fakeKV)
	}{
		{"all is well", "fine", true, outcome{seen: "fine"}, nil},
		{"an expectation failed", "NOT as expected: no", false, outcome{seen: "fine", err: errors.New("no")}, nil},
		{"a write is lost", "LOST: demo/", false, outcome{seen: "fine"}, func(_ *script, m *fakeKV) { m.kvs = m.kvs[1:] }},
		{"a write of another client is lost", "LOST: lone0/", false, outcome{seen: "fine"}, func(s *script, _ *fakeKV) {
			lone, m := written("lone0/")
			m.kvs = nil
			s.extra = append(s.extra, lone.Writer)
		}},
		{"two leaders", "BROKEN: n1 and n2 both led", false, outcome{seen: "fine"}, func(s *script, _ *fakeKV) {
			s.Referee.Judge([]view.Member{{Name: "n1", Role: view.RoleLeader, Term: 3}, {Name: "n2", Role: view.RoleLeader, Term: 3}})
		}},
		{"no write was taken", "no write was acknowledged", false, outcome{seen: "fine"}, func(s *script, _ *fakeKV) { s.before = int(s.Writer.Stats().Acked) }},
		{"nothing can be read back", "NOT as expected: read the writes back", false, outcome{seen: "fine"}, func(_ *script, m *fakeKV) { m.err = errors.New("down") }},
	} {
		x, m := written("demo/")
		s := &script{Trial: x}
		if c.change != nil {
			c.change(s, m)
		}
		ctx, cancel := context.WithCancel(t.Context())
		play := func(*script, context.Context) outcome { return c.outcome }
		if m.err != nil {
			cancel() // it would be asked again until the time is over
		}
		r := s.one(ctx, situation{play: play})
		cancel()
		if r.OK != c.ok || !strings.Contains(r.Detail, c.want) {
			t.Errorf("%s: ok %v, %q", c.name, r.OK, r.Detail)
		}
	}
}

func TestLive_LossIsNotForgotten(t *testing.T) {
	// A promise that was broken at one look stays counted when the key is there
	// again at the next: a linearizable read must never have missed it.
	x, m := written("demo/")
	l := &liveStage{Trial: x}
	all := m.kvs
	for _, m.kvs = range [][]*mvccpb.KeyValue{all[1:], all} {
		if err := l.verifyAt(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	if got := l.lostSoFar(); got != 1 {
		t.Fatalf("%d lost, want 1", got)
	}
}
