package main

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// routeSays requests a path of a member's HTTP port as root. It must answer promptly with a code and a text.
func routeSays(c *testbed.Cluster, m *testbed.Member, path string, code int, want string) string {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), 1500*time.Millisecond)
	defer cancel()
	req, err := api.NewRequest(ctx, http.MethodGet, m.HTTPAddr(), path, nil)
	testenv.Check(c, err)
	req.Close = true
	req.SetBasicAuth("root", "secret")
	res, err := api.MemberTransport(nil).RoundTrip(req)
	if err != nil {
		c.Fatalf("%s of %s: %v", path, m, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != code || !strings.Contains(string(body), want) {
		c.Fatalf("%s of %s answers %d, want %d and %q: %v\n%s", path, m, res.StatusCode, code, want, err, body)
	}
	return string(body)
}

// statusSays runs veche status with one endpoint, and returns how long it took.
func statusSays(c *testbed.Cluster, code int, want string, flags ...string) time.Duration {
	c.Helper()
	began := time.Now()
	says(c, code, want, append([]string{"status", "--endpoints", c.Members[0].ClientAddr()}, flags...)...)
	if time.Since(began) > 10*time.Second {
		c.Errorf("the status took %v", time.Since(began))
	}
	return time.Since(began)
}

// putAndWait sends a put, and waits until the members have judged it.
func putAndWait(c *testbed.Cluster, m *testbed.Member) {
	ctx, cancel := context.WithTimeout(c.Context(), time.Second)
	defer cancel()
	_, _ = pb.NewKVClient(m.Conn()).Put(ctx, &pb.PutRequest{Key: []byte("k")})
	c.Pass(6 * time.Second)
}

// Goal: the first status finds hung disks in an idle cluster, and the routes then agree with it. Method: hang one after the other.
func TestStatus_FindsHungDisks(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader := c.Leader()
		a, b := c.Others(leader)[0], c.Others(leader)[1]
		c.Pass(3 * time.Second)
		if took := statusSays(c, statusHealthy, "3 of 3"); took > 100*time.Millisecond {
			c.Errorf("the status of a sound cluster took %v", took)
		}

		a.HangDisk()
		for _, path := range []string{"/status", "/cluster?once", "/metrics", "/health", "/readyz"} {
			routeSays(c, a, path, 200, "")
		}
		c.Pass(3 * time.Second)
		routeSays(c, a, "/status", 200, `"findings":[]`) // so those have not used the disk
		statusSays(c, statusDegraded, ", but "+a.Name+" is stuck; 3 of 3")
		routeSays(c, a, "/health", 503, a.Name+" is stuck: a write has waited")
		routeSays(c, a, "/readyz", 503, "[-]progress failed: "+a.Name)
		routeSays(c, leader, "/health", 200, "")
		if text := routeSays(c, leader, "/metrics", 200, "veche_writes_blocked 0"); !regexp.MustCompile(`waited_seconds\{cause="disk",.*name="` + a.Name).MatchString(text) {
			c.Errorf("no metric names the disk of %s", a)
		}

		b.HangDisk()
		statusSays(c, statusNoLeader, ", but writes wait")
		routeSays(c, leader, "/health", 503, b.Name+" is stuck")
		leader.HangDisk()
		putAndWait(c, leader)
		for _, m := range c.Members {
			routeSays(c, m, "/metrics", 200, "veche_writes_blocked 1")
			for _, path := range []string{"/readyz", "/livez", "/health?serializable=true"} {
				routeSays(c, m, path, 200, "")
			}
		}

		for _, m := range c.Members {
			m.HealDisk()
		}
		c.Pass(5 * time.Second)
		statusSays(c, statusHealthy, "3 of 3")
		leader = c.Leader()
		leader.HangDisk()
		statusSays(c, statusDegraded, leader.Name+" is stuck: a write has waited")
		leader.HealDisk()
	})
}

// Goal: all routes answer while state machines hold their locks, and ask for a restart only if another one works.
func TestStatus_AnswersBesideHungMachines(t *testing.T) {
	t.Parallel()
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, stuck := c.Leader(), c.Follower()
		for _, m := range c.Members {
			m.HangMachine()
		}
		putAndWait(c, leader)
		for _, m := range c.Members {
			routeSays(c, m, "/health", 503, m.Name+" is stuck: its state machine")
			for _, path := range []string{"/readyz", "/livez", "/metrics"} {
				routeSays(c, m, path, 200, "")
			}
		}
		statusSays(c, statusNoLeader, ", but n1 is stuck; n2 is stuck; n3 is stuck")
		for _, m := range c.Members {
			m.HealMachine()
		}

		c.Pass(3 * time.Second)
		enableUsers(c, leader)
		c.Pass(time.Second)
		stuck.HangMachine()
		says(c, 0, "", "put", "k", "v", "--user=root:secret", "--endpoints", leader.ClientAddr())
		c.Pass(6 * time.Second)
		statusSays(c, statusDegraded, stuck.Name+" is stuck; 3 of 3", "--user=root:secret")
		for path, code := range map[string]int{"/health": 503, "/readyz": 503, "/livez": 503, "/status": 200, "/cluster?once": 200} {
			routeSays(c, stuck, path, code, stuck.Name+" is stuck: its state machine")
		}
		routeSays(c, stuck, "/metrics", 200, "veche_progress_relieved 1")
		stuck.HangDisk() // for which the state machine may be waiting
		c.Pass(3 * time.Second)
		routeSays(c, stuck, "/livez", 200, "")
		stuck.HealDisk()
		stuck.HealMachine()
	})
}
