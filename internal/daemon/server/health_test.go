package server

import (
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/health/grpc_health_v1"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Goal: /health, /livez, /readyz and the gRPC health service reflect the status.
// Method: with a leader, without one, with a halted member.
func TestHealth_ReflectsTheStatus(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		check := func(when string, want map[string]int) {
			t.Helper()
			for path, code := range want {
				for _, url := range []string{r.clientURL(path), r.monitorURL(path)} {
					if res, text := r.ask("GET", url, ""); res.StatusCode != code {
						t.Errorf("%s: %s answers %d %s, want %d", when, url, res.StatusCode, text, code)
					}
				}
			}
		}
		hc := grpc_health_v1.NewHealthClient(r.conn)
		stream, err := hc.Watch(r.context(), &grpc_health_v1.HealthCheckRequest{})
		testenv.Check(t, err)
		until := func(want grpc_health_v1.HealthCheckResponse_ServingStatus) {
			t.Helper()
			for {
				res, err := stream.Recv()
				if err != nil {
					t.Fatalf("waiting for %v: %v", want, err)
				}
				if res.Status == want {
					return
				}
			}
		}
		until(grpc_health_v1.HealthCheckResponse_SERVING)
		check("with a leader", map[string]int{"/health": 200, "/health?serializable=true": 200, "/livez": 200, "/readyz?verbose": 200})
		_, text := r.ask("GET", r.clientURL("/health"), "")
		if strings.TrimSpace(text) != `{"health":"true","reason":""}` {
			t.Errorf("health is %s", text)
		}
		r.node.change(func(n *fakeNode) { n.status.LogFull = true })
		check("with a full log", map[string]int{"/health": 503, "/health?exclude=NOSPACE": 200, "/health?exclude=CORRUPT": 503, "/health?serializable=true": 200, "/livez": 200, "/readyz": 200})
		r.node.change(func(n *fakeNode) { n.status.LogFull = false })
		r.node.change(leaderless)
		until(grpc_health_v1.HealthCheckResponse_NOT_SERVING)
		check("without a leader", map[string]int{"/health": 503, "/health?serializable=true": 200, "/livez": 200, "/readyz": 503})
		_, text = r.ask("GET", r.clientURL("/health"), "")
		if strings.TrimSpace(text) != `{"health":"false","reason":"RAFT NO LEADER"}` {
			t.Errorf("health is %s", text)
		}
		r.node.change(func(n *fakeNode) { n.status.Leader, n.status.Fault = testMember, "commit is beyond the log" })
		check("halted", map[string]int{"/health": 503, "/health?serializable=true": 503, "/livez": 503, "/readyz": 503})
	})
}

// Goal: /livez and /readyz answer as etcd does. Method: request them with and without
// parameters, of members that differ, learn and have no leader.
func TestHealth_Checks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const all = "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\n[+]progress ok\n"
		r := newRig(t, nil)
		for _, c := range []struct {
			change func(*fakeNode)
			path   string
			code   int
			body   string
		}{
			{nil, "/livez", 200, "ok\n"},
			{nil, "/livez?verbose", 200, "[+]serializable_read ok\nok\n"},
			{nil, "/livez?exclude=serializable_read&verbose", 200, "ok\n"},
			{nil, "/livez/serializable_read", 200, "ok\n"},
			{nil, "/livez/linearizable_read", 404, "404 page not found\n"},
			{nil, "/readyz", 200, "ok\n"},
			{nil, "/readyz?verbose", 200, all + "ok\n"},
			{nil, "/readyz?verbose&exclude=serializable_read&exclude=unknown&exclude=", 200, strings.Replace(all, "[+]serializable_read ok\n", "", 1) + "ok\n"},
			{nil, "/readyz/non_learner?exclude=non_learner&verbose=", 200, "[+]non_learner ok\n" + "ok\n"},
			{leaderless, "/readyz", 503, strings.Replace(all, "[+]linearizable_read ok", "[-]linearizable_read failed: etcdserver: no leader", 1) + "\n"},
			{leaderless, "/readyz?exclude=linearizable_read", 200, "ok\n"},
			{leaderless, "/readyz/linearizable_read", 503, "[-]linearizable_read failed: etcdserver: no leader\n\n"},
			{func(n *fakeNode) { n.status.Config.Learners = []raft.NodeID{testMember} }, "/readyz/non_learner", 503, "[-]non_learner failed: not supported for learner\n\n"},
			{func(n *fakeNode) { n.status.Differences = []raft.Difference{{Member: 0xa2}} }, "/readyz/data_corruption", 200, "ok\n"},
			{func(n *fakeNode) { n.status.Differences = []raft.Difference{{Member: testMember}} }, "/readyz/data_corruption", 503, "[-]data_corruption failed: alarm activated: CORRUPT\n\n"},
			{func(n *fakeNode) { n.status.Differences = []raft.Difference{{Member: testMember}} }, "/health", 503, `{"health":"false","reason":"ALARM CORRUPT"}` + "\n"},
		} {
			r.node.change(func(n *fakeNode) { n.status = newFakeNode().status })
			if c.change != nil {
				r.node.change(c.change)
			}
			res, text := r.ask("GET", r.clientURL(c.path), "", "Host", "veche.default.svc:2379")
			if res.StatusCode != c.code || text != c.body {
				t.Errorf("%s answers %d %q, want %d %q", c.path, res.StatusCode, text, c.code, c.body)
			}
		}
		_, text := r.ask("GET", r.clientURL("/metrics"), "")
		for _, want := range []string{`etcd_server_healthcheck{name="serializable_read",type="readyz"} 1`, `etcd_server_healthcheck{name="data_corruption",type="readyz"} 0`, "etcd_server_health_failures 1"} {
			if !strings.Contains(text, "\n"+want+"\n") {
				t.Errorf("no %q", want)
			}
		}
	})
}

// Goal: /leader answers 200 only on a confirmed leader, names the leader elsewhere, and
// supports HEAD. Method: change the status.
func TestLeader_ConfirmedOnly(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for _, c := range []struct {
			name   string
			change func(*fakeNode)
			code   int
			want   LeaderReport
		}{
			{"confirmed leader", func(*fakeNode) {}, 200, LeaderReport{Here: true, ID: 0xa1, Name: "n1", Client: "127.0.0.1:2379", Term: 7}},
			{"not confirmed", func(n *fakeNode) { n.status.Confirmed = false }, 503, LeaderReport{Here: false, ID: 0xa1, Name: "n1", Client: "127.0.0.1:2379", Term: 7}},
			{"halted", func(n *fakeNode) { n.status.Fault, n.status.Confirmed = "x", false }, 503, LeaderReport{Term: 7}},
			{"follower", func(n *fakeNode) {
				n.status.Role, n.status.Leader, n.status.Confirmed = raft.Follower, 0xa2, false
			}, 503, LeaderReport{Here: false, ID: 0xa2, Name: "n2", Client: "127.0.0.1:2479", Term: 7}},
			{"no leader", leaderless, 503, LeaderReport{Term: 7}},
		} {
			r.node.change(func(n *fakeNode) { n.status = newFakeNode().status })
			r.node.change(c.change)
			res, text := r.ask("GET", r.monitorURL("/leader"), "")
			if got := decode[LeaderReport](t, text); res.StatusCode != c.code || got != c.want {
				t.Errorf("%s: got %d %+v, want %d %+v", c.name, res.StatusCode, got, c.code, c.want)
			}
			res, text = r.ask("HEAD", r.monitorURL("/leader"), "")
			if res.StatusCode != c.code || text != "" {
				t.Errorf("%s: HEAD: %d %q", c.name, res.StatusCode, text)
			}
		}
	})
}
