package elect

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/dev/loopback"
	"veche/internal/dev/testenv"
)

// expectBoth fails unless the next two lines are a and b, in any order.
func (st *stream) expectBoth(a, b string) {
	st.t.Helper()
	if got := []string{st.await(), st.await()}; !slices.Contains(got, a) || !slices.Contains(got, b) {
		st.t.Fatalf("got the lines %q, want %q and %q", got, a, b)
	}
}

// newSplittableStage starts three servers with a proxy between them. Their election timeout is fixed,
// since on a busy machine it would grow beyond the TTL.
func newSplittableStage(t *testing.T) *stage {
	t.Parallel()
	s := &stage{T: t, veche: program(t), dir: t.TempDir()}
	s.Cluster = must(cluster.New(cluster.Options{Program: testenv.Veche(t), Nodes: 3, Serve: []string{"--election-timeout=300ms-600ms"}}))
	t.Cleanup(s.Close)
	must(0, s.StartAll())
	_, _, err := s.AwaitAll(t.Context(), "the start")
	s.endpoints = strings.Join(must(s.Endpoints(), err), ",")
	return s
}

func (s *stage) put(key, value string) {
	s.start(s.veche, "put", "--endpoints", s.endpoints, key, value).exits(0)
}

// Goal: an application without a lease, and veche elections --watch, say once that their views are
// stale, and show the unchanged views afterwards. Method: each case takes their server's majority away.
func TestViews_AreStaleWithoutAMajority(t *testing.T) {
	for name, fault := range map[string]func(s *stage, p *loopback.Proxy) (heal func()){
		"majority killed": func(s *stage, _ *loopback.Proxy) func() {
			s.Kill(1)
			s.Kill(2)
			return func() { must(0, s.Start(1)) }
		},
		"member cut off": func(s *stage, _ *loopback.Proxy) func() { s.Split([]int{0}); return s.Heal },
		"server frozen": func(s *stage, _ *loopback.Proxy) func() {
			s.Signal(0, syscall.SIGSTOP)
			return func() { s.Signal(0, syscall.SIGCONT) }
		},
		"connection silent": func(_ *stage, p *loopback.Proxy) func() {
			p.Cut(loopback.Link{From: "client", To: "server"})
			p.Cut(loopback.Link{From: "server", To: "client"})
			return p.HealAll
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSplittableStage(t)
			s.elect("job", "--name=a", "--", "sh", "-c", "echo runs; read line").out.expect("runs")
			s.put("key", "v")
			address, network := s.proxy()
			s.endpoints = address
			a := s.application(short)
			a.say("observe job\nfollow key")
			a.out.expectBoth("members job 2 a", "value key v")
			one := s.start(s.veche, "elections", "job", "--watch", "-o", "json", "--endpoints", address)
			all := s.start(s.veche, "elections", "--watch", "--endpoints", address)
			before := one.out.await(`"value":"a"`)
			all.out.await("job       a")

			heal := fault(s, network)
			a.out.expectBoth("stale observe job", "stale follow key")
			a.say("observe job")
			a.out.expect("stale observe job")
			one.out.await(`[{"name":"job","queue":[],"stale":true}]`)
			all.out.await("The masters are unknown")

			heal()
			a.out.expectBoth("members job 2 a", "value key v")
			one.out.expect(before)
			all.out.await("job       a")
		})
	}
}

// awaitIdleLog waits until a period passes without a new entry, and returns the leader. A leader writes
// the quota after its election and when the free space changes, so a period may be spoiled.
func (s *stage) awaitIdleLog(period time.Duration) int {
	_, before, err := s.AwaitLeader(s.T.Context())
	must(0, err)
	for range hang / period {
		<-time.After(period)
		leader, after, err := s.AwaitLeader(s.T.Context())
		if must(0, err); after.Commit == before.Commit {
			return leader
		}
		s.Logf("the log has grown from %d to %d", before.Commit, after.Commit)
		before = after
	}
	s.Fatalf("the log has grown in every period of %v", period)
	return -1
}

// Goal: views stay current while a majority can be reached, and cost no write. Method: for more than a
// TTL each, the cluster is idle, and then changes another key while its old leader is cut off.
func TestViews_StayCurrentWithAMajority(t *testing.T) {
	const longer = 5 * time.Second // than short
	s := newSplittableStage(t)
	s.put("key", "old")
	a := s.application(short)
	a.say("follow key")
	a.out.expect("value key old")
	leader := s.awaitIdleLog(longer)

	s.Split([]int{leader})
	rest := slices.Delete(s.Endpoints(), leader, leader+1)
	clients := must(cluster.Dial(t.Context(), rest))
	defer clients.Close()
	began := time.Now()
	must(clients.KV[0].Range(t.Context(), &pb.RangeRequest{Key: []byte("key")}))
	t.Logf("a read during the election took %v", time.Since(began))
	for ; time.Since(began) < longer; <-time.After(longer / 20) {
		_, _ = clients.KV[0].Put(t.Context(), &pb.PutRequest{Key: []byte("other")}) // a further election may fail it
	}
	s.endpoints = rest[0]
	s.put("key", "new")
	a.out.expect("value key new")
}
