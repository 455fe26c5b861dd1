package zookeeper

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// mntrOf returns the numbers that mntr has, or none if the member does not serve.
func mntrOf(bed *testbed.Cluster, m *testbed.Member) map[string]float64 {
	all := map[string]float64{}
	for _, line := range regexp.MustCompile(`(?m)^zk_(\w+)\t([\d.]+)$`).FindAllStringSubmatch(fourLetters(bed, "tcp", m.ZooKeeperAddr(), "mntr"), -1) {
		all[line[1]] = must(strconv.ParseFloat(line[2], 64))
	}
	return all
}

// awaitFigures waits until mntr and the metrics of a member have some values. It returns all of mntr.
func awaitFigures(bed *testbed.Cluster, m *testbed.Member, want map[string]float64) (got map[string]float64) {
	bed.Helper()
	bed.Await(func(context.Context) error {
		got = mntrOf(bed, m)
		for name, value := range want {
			if shown, found := got[name]; !found || shown != value || metricAt(bed, m, name) != value {
				return fmt.Errorf("mntr has %v, want %v there and in the metrics", got, want)
			}
		}
		return nil
	})
	return got
}

// Goal: mntr, stat and the metrics follow the requests and the tree, and the manual has each figure. Method: known requests at a
// learner, one of which waits while the leader is paused.
func TestFigures_FollowTheRequests(t *testing.T) {
	virtual(t, 1, testbed.Options{Flags: []string{"--election-timeout=20s-40s", "--zookeeper-session-timeout=2m-2m"}}, func(bed *testbed.Cluster) {
		leader, learner := bed.Members[0], bed.Add("n2")
		learner.Serve("--join", leader.ClientAddr(), "--learner")
		bed.Settle()
		c := open(bed, learner, patient)
		size := awaitFigures(bed, learner, map[string]float64{"packets_received": 0, "avg_latency": 0, "znode_count": 4})["approximate_data_size"]
		c.expectAll(create("/a", "12345", zkwire.Ephemeral), create("/b", "", zkwire.Ephemeral), watch("/a"), watch("/b"), remove("/b"))

		leader.Pause()
		must(c.Send(zkwire.Request{Op: zkwire.OpSync, Path: "/"}))
		awaitFigures(bed, learner, map[string]float64{"outstanding_requests": 1, "pending_syncs": 1})
		began := time.Now()
		bed.Pass(50 * time.Millisecond)
		waited := float64(time.Since(began).Milliseconds())
		leader.Resume()
		got := awaitFigures(bed, learner, map[string]float64{
			"packets_received": 6, "packets_sent": 7, "outstanding_requests": 0, "pending_syncs": 0, "num_alive_connections": 1, "global_sessions": 1,
			"znode_count": 5, "watch_count": 1, "ephemerals_count": 1, "approximate_data_size": size + 7, "quorum_size": 1,
		})
		if _, leads := got["followers"]; leads || got["max_latency"] < waited || got["avg_latency"] < waited/6 || got["min_latency"] > got["avg_latency"] || got["uptime"] < got["max_latency"] ||
			got["open_file_descriptor_count"] < 5 || got["open_file_descriptor_count"] > got["max_file_descriptor_count"] {
			bed.Errorf("after a request that has waited for %v ms, mntr has %v", waited, got)
		}
		want := fmt.Sprintf("Zookeeper version: 3.9.0-veche, built on 01/01/1970 00:00 GMT\nClients:\n\nLatency min/avg/max: %v/%.3f/%v\nReceived: 6\nSent: 7\nConnections: 1\nOutstanding: 0\nZxid: 0x4\nMode: observer\nNode count: 5\n",
			got["min_latency"], got["avg_latency"], got["max_latency"])
		if stat := fourLetters(bed, "tcp", learner.ZooKeeperAddr(), "stat"); stat != want {
			bed.Errorf("stat is answered with %q, want %q", stat, want)
		}

		must(c.Send(zkwire.Request{Op: zkwire.OpClose}, get("/"), get("/")))
		awaitFigures(bed, learner, map[string]float64{"packets_sent": 9, "outstanding_requests": 0, "ephemerals_count": 0, "approximate_data_size": size})
		page := testenv.PageText(bed, "../../docs/zookeeper/clients.md#four-letter-commands")
		for name := range awaitFigures(bed, leader, map[string]float64{"learners": 1, "synced_observers": 1, "synced_followers": 0}) {
			if !strings.Contains(page, "`"+name+"`") {
				bed.Errorf("the manual lacks %s", name)
			}
		}
	})
}

// Goal: the leader counts a follower only while that lives.
func TestFigures_FollowTheFollowers(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		leader := bed.Leader()
		all := map[string]float64{"quorum_size": 3, "followers": 2, "synced_followers": 2, "synced_observers": 0}
		awaitFigures(bed, leader, all)
		bed.Follower().Kill()
		awaitFigures(bed, leader, map[string]float64{"quorum_size": 3, "followers": 1, "synced_followers": 1})
		bed.StartAll()
		awaitFigures(bed, leader, all)
	})
}
