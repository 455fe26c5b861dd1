package zookeeper

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// mntrOf returns the numbers that mntr has, or none if the member does not serve.
func (s *stage) mntrOf(member int) map[string]float64 {
	all := map[string]float64{}
	for _, m := range regexp.MustCompile(`(?m)^zk_(\w+)\t([\d.]+)$`).FindAllStringSubmatch(fourLetters("tcp", s.ports[member], "mntr"), -1) {
		all[m[1]] = must(strconv.ParseFloat(m[2], 64))
	}
	return all
}

// awaitFigures waits until mntr and the metrics of a member have some values. It returns all of mntr.
func (s *stage) awaitFigures(member func() int, want map[string]float64) (got map[string]float64) {
	s.Helper()
	if !testenv.Await(hang, 20*time.Millisecond, func() bool {
		at := member()
		got = s.mntrOf(at)
		for name, value := range want {
			if shown, found := got[name]; !found || shown != value || s.metricAt(at, name) != value {
				return false
			}
		}
		return true
	}) {
		s.Fatalf("mntr has %v, want %v there and in the metrics", got, want)
	}
	return got
}

// Goal: mntr, stat and the metrics follow the requests and the tree, and the manual has each figure. Method: known requests at a
// learner, one of which waits while the leader is paused.
func TestFigures_FollowTheRequests(t *testing.T) {
	s := plannedProductStage(t, cluster.Options{Nodes: 2, Founders: 1, Serve: []string{"--election-timeout=20s-40s", "--zookeeper-session-timeout=2m-2m"}})
	s.Nodes[1].Args = append(s.Nodes[1].Args, "--learner")
	s.startAll()
	leader, learner := func() int { return 0 }, func() int { return 1 }
	c := s.open(1, patient)
	size := s.awaitFigures(learner, map[string]float64{"packets_received": 0, "avg_latency": 0, "znode_count": 4})["approximate_data_size"]
	c.expectAll(create("/a", "12345", zkwire.Ephemeral), create("/b", "", zkwire.Ephemeral), watch("/a"), watch("/b"), remove("/b"))

	s.Signal(0, syscall.SIGSTOP)
	s.awaitThat("all threads of the leader have stopped", func() bool {
		return !slices.ContainsFunc(must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", s.PID(0)))), func(file string) bool {
			stat, _ := os.ReadFile(file) // a thread may have ended
			return !strings.Contains(string(stat), ") T ")
		})
	})
	must(c.Send(zkwire.Request{Op: zkwire.OpSync, Path: "/"}))
	s.awaitFigures(learner, map[string]float64{"outstanding_requests": 1, "pending_syncs": 1})
	began := time.Now()
	cluster.Pause(t.Context(), 50*time.Millisecond)
	waited := float64(time.Since(began).Milliseconds())
	s.Signal(0, syscall.SIGCONT)
	got := s.awaitFigures(learner, map[string]float64{
		"packets_received": 6, "packets_sent": 7, "outstanding_requests": 0, "pending_syncs": 0, "num_alive_connections": 1, "global_sessions": 1,
		"znode_count": 5, "watch_count": 1, "ephemerals_count": 1, "approximate_data_size": size + 7, "quorum_size": 1,
	})
	if _, leads := got["followers"]; leads || got["max_latency"] < waited || got["avg_latency"] < waited/6 || got["min_latency"] > got["avg_latency"] || got["uptime"] < got["max_latency"] ||
		got["open_file_descriptor_count"] < 5 || got["open_file_descriptor_count"] > got["max_file_descriptor_count"] {
		t.Errorf("after a request that has waited for %v ms, mntr has %v", waited, got)
	}
	want := fmt.Sprintf("Zookeeper version: 3.9.0-veche\nClients:\n\nLatency min/avg/max: %v/%.3f/%v\nReceived: 6\nSent: 7\nConnections: 1\nOutstanding: 0\nZxid: 0x4\nMode: observer\nNode count: 5\n",
		got["min_latency"], got["avg_latency"], got["max_latency"])
	if stat := fourLetters("tcp", s.ports[1], "stat"); stat != want {
		t.Errorf("stat is answered with %q, want %q", stat, want)
	}

	must(c.Send(zkwire.Request{Op: zkwire.OpClose}, get("/"), get("/")))
	s.awaitFigures(learner, map[string]float64{"packets_sent": 9, "outstanding_requests": 0, "ephemerals_count": 0, "approximate_data_size": size})
	page := string(must(os.ReadFile("../../docs/zookeeper-operations.md")))
	for name := range s.awaitFigures(leader, map[string]float64{"learners": 1, "synced_observers": 1, "synced_followers": 0}) {
		if !strings.Contains(page, "`"+name+"`") {
			t.Errorf("the manual lacks %s", name)
		}
	}
}

// Goal: the leader counts a follower only while that lives.
func TestFigures_FollowTheFollowers(t *testing.T) {
	s := productStage(t, cluster.Options{Nodes: 3})
	leader := func() int {
		i, _, err := s.AwaitLeader(s.keyedContext())
		testenv.Check(t, err)
		return i
	}
	all := map[string]float64{"quorum_size": 3, "followers": 2, "synced_followers": 2, "synced_observers": 0}
	s.awaitFigures(leader, all)
	s.Kill((leader() + 1) % 3)
	s.awaitFigures(leader, map[string]float64{"quorum_size": 3, "followers": 1, "synced_followers": 1})
	s.startAll()
	s.awaitFigures(leader, all)
}
