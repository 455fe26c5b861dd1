package server

import (
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// Goal: the StatusReport matches the status, is the same at both addresses, and can be
// decoded. Method: compare the whole report.
func TestStatus_Report(t *testing.T) {
	withRig(t, func(c *Config) { c.FastDetection = true }, func(t *testing.T, r *rig) {
		_, text := r.ask("GET", r.clientURL("/veche/v1/status"), "")
		got := decode[StatusReport](t, text)
		if got.UptimeMS < 0 {
			t.Errorf("up for %d ms", got.UptimeMS)
		}
		got.UptimeMS = 0
		if len(got.Peers) != 2 || got.Peers[0] != (PeerReport{ID: 0xa2, Name: "n2", Match: 10, Next: 13, Lag: 2, LastContactMS: 15}) ||
			got.Peers[1] != (PeerReport{ID: 0xa3, Name: "n3", Next: 1, Lag: 12, LastContactMS: -1, Probing: true}) {
			t.Errorf("peers %+v", got.Peers)
		}
		if len(got.Members) != 3 || got.Members[2] != (MemberReport{ID: 0xa3, Name: "n3", Peer: "127.0.0.1:7003", Learner: true}) {
			t.Errorf("members %+v", got.Members)
		}
		got.Peers, got.Members = nil, nil
		want := StatusReport{
			Progress: &api.ProgressReport{Findings: []api.FindingReport{}},
			Name:     "n1", ID: 0xa1, Cluster: "0102030405060708090a0b0c0d0e0f10", Role: "leader", Standing: "admitted", Version: "0.1.0-test",
			Term: 7, Leader: Named{ID: 0xa1, Name: "n1"}, Confirmed: true, Commit: 11, Applied: 10, Persisted: 12, LastIndex: 12, Lag: 1,
			FastDetection: true, ElectionTimeoutMS: [2]int64{150, 300}, HeartbeatMS: 50,
		}
		gotText, wantText := text, ""
		_, wantText = r.ask("GET", r.monitorURL("/status"), "")
		if uptime := regexp.MustCompile(`"uptime_ms":\d+`); uptime.ReplaceAllString(gotText, "") != uptime.ReplaceAllString(wantText, "") {
			t.Error("the two addresses tell different things")
		}
		if g, w := mustJSON(t, got), mustJSON(t, want); g != w {
			t.Errorf("got  %s\nwant %s", g, w)
		}
		if _, text := r.ask("GET", r.clientURL("/version"), ""); strings.TrimSpace(text) != `{"etcdserver":"3.7.5","etcdcluster":"3.7.0","storage":"3.7.0","veche":"0.1.0-test"}` {
			t.Errorf("version %s", text)
		}
		var id ID
		if id.UnmarshalText([]byte("xyz")) == nil || id.UnmarshalText([]byte("8e9e05c52164694d")) != nil || id.String() != "8e9e05c52164694d" {
			t.Errorf("ids are not hex both ways: %v", id)
		}
	})
}

// Goal: etcd's clients get status and members. Method: both RPCs, with and without a
// leader.
func TestStatus_ForEtcdsClients(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.put("a", "1")
		st, err := pb.NewMaintenanceClient(r.conn).Status(r.context(), &pb.StatusRequest{})
		testenv.Check(t, err)
		if st.Version != "3.7.5" || st.StorageVersion != "3.7.0" || st.Leader != 0xa1 ||
			st.RaftIndex != 11 || st.RaftTerm != 7 ||
			st.RaftAppliedIndex != 10 || st.DbSize <= 0 || len(st.Errors) != 0 || st.Header.Revision != 2 {
			t.Errorf("status %v", st)
		}
		r.node.change(leaderless)
		if st, err = pb.NewMaintenanceClient(r.conn).Status(r.context(), &pb.StatusRequest{}); err != nil || len(st.Errors) != 1 || st.Errors[0] != "etcdserver: no leader" {
			t.Errorf("without a leader: %v, %v", st, err)
		}
		list, err := pb.NewClusterClient(r.conn).MemberList(r.context(), &pb.MemberListRequest{})
		if err != nil || len(list.Members) != 3 {
			t.Fatalf("members %v, %v", list, err)
		}
		if m := list.Members[0]; m.ID != 0xa1 || m.Name != "n1" || m.PeerURLs[0] != "http://127.0.0.1:7001" || m.ClientURLs[0] != "http://127.0.0.1:2379" || m.IsLearner {
			t.Errorf("the first member is %v", m)
		}
		if m := list.Members[2]; len(m.ClientURLs) != 0 || !m.IsLearner {
			t.Errorf("a learner without a client address is %v", m)
		}
		r.node.change(func(n *fakeNode) { n.fail = host.ErrNoLeader })
		if _, err := pb.NewClusterClient(r.conn).MemberList(r.context(), &pb.MemberListRequest{Linearizable: true}); err == nil {
			t.Error("a linearizable list without a leader")
		}
	})
}
