package etcd

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"veche/internal/dev/testbed"
)

// get requests a path of a member, and returns the status code and the body.
func (c *cluster) get(t *testing.T, m *testbed.Member, path string) (int, string) {
	t.Helper()
	res, err := http.Get("http://" + m.ClientAddr() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(body)
}

// alerted are the metrics in the alerts that etcd brings (contrib/mixin).
var alerted = []string{
	"etcd_server_has_leader", "etcd_server_leader_changes_seen_total",
	"grpc_server_handled_total", "etcd_network_peer_round_trip_time_seconds", "etcd_server_proposals_failed_total",
	"etcd_disk_wal_fsync_duration_seconds", "etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes",
}

var storage = regexp.MustCompile(`"storage":.*`) // each has its own

// Goal: probes and alerts get the same answers as from etcd. Method: request the same paths of every
// member of both, with all members and with one, and compare codes and lines, which etcd
// sends in any order; compare the names and types of metrics.
func TestHTTP_SameAsEtcd(t *testing.T) {
	t.Parallel()
	veche, etcd := start(t, "veche"), start(t, "etcd")
	lines := func(body string) []string {
		body = strings.Replace(body, "[+]progress ok\n", "", 1) // etcd lacks this check
		l := strings.Split(strings.TrimSpace(storage.ReplaceAllString(body, "")), "\n")
		slices.Sort(l)
		return l
	}
	for m := range members {
		for _, path := range []string{
			"/health", "/health?serializable=true", "/health?exclude=NOSPACE", "/health?exclude=nothing", "/health/more",
			"/livez", "/livez?verbose", "/livez?exclude=serializable_read&verbose", "/livez/serializable_read", "/livez/linearizable_read",
			"/readyz", "/readyz?verbose", "/readyz?verbose=false", "/readyz?exclude=non_learner&exclude=nothing&verbose", "/readyz?exclude=",
			"/readyz/data_corruption", "/readyz/serializable_read", "/readyz/linearizable_read?verbose", "/readyz/non_learner", "/readyz/nothing",
			"/version", "/nothing",
		} {
			code, body := veche.get(t, veche.Members[m], path)
			wantCode, want := etcd.get(t, etcd.Members[m], path)
			if code != wantCode || !slices.Equal(lines(body), lines(want)) {
				t.Errorf("n%d: %s answers %d %q, and etcd %d %q", m+1, path, code, body, wantCode, want)
			}
		}
	}
	types := regexp.MustCompile(`(?m)^# TYPE (\S+ \S+)$`)
	kinds := func(c *cluster) (all []string) {
		for _, m := range c.Members {
			_, text := c.get(t, m, "/metrics")
			for _, found := range types.FindAllStringSubmatch(text, -1) {
				all = append(all, found[1])
			}
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	for _, name := range alerted {
		veche.Until("both have "+name, func() bool { // round trips are observed now and then
			ours, theirs := kinds(veche), kinds(etcd)
			at := slices.IndexFunc(theirs, func(kind string) bool { return strings.HasPrefix(kind, name+" ") })
			return at >= 0 && slices.Contains(ours, theirs[at])
		})
	}
	both := 0
	theirs := append(kinds(etcd), "etcd_network_peer_sent_failures_total counter") // it appears with the first failure
	for _, kind := range kinds(veche) {
		name, _, _ := strings.Cut(kind, " ")
		switch {
		case slices.Contains(theirs, kind):
			both++
		case strings.HasPrefix(name, "etcd_"):
			t.Errorf("etcd has no %s", kind)
		}
	}
	t.Logf("%d metrics exist in both, of %d that etcd has", both, len(theirs))

	for _, c := range []*cluster{veche, etcd} {
		c.n2.Kill()
		c.n3.Kill()
		c.Until(c.kind+" misses its leader", func() bool { code, _ := c.get(t, c.n1, "/health"); return code != http.StatusOK })
		if _, text := c.get(t, c.n1, "/metrics"); !strings.Contains(text, "etcd_network_peer_sent_failures_total{") {
			t.Errorf("%s counts no messages that could not be sent", c.kind)
		}
	}
	for _, path := range []string{
		"/health", "/health?serializable=true", "/livez", "/livez/serializable_read", "/readyz", "/readyz?exclude=linearizable_read&verbose",
		"/readyz/serializable_read", "/readyz/linearizable_read", "/readyz/non_learner",
	} {
		code, body := veche.get(t, veche.n1, path)
		wantCode, want := etcd.get(t, etcd.n1, path)
		for _, text := range []*string{&body, &want} { // etcd learns only from a timeout that there is no leader
			*text = strings.NewReplacer("etcdserver: no leader", "…", "etcdserver: request timed out", "…").Replace(*text)
		}
		if code != wantCode || !slices.Equal(lines(body), lines(want)) {
			t.Errorf("without a majority: %s answers %d %q, and etcd %d %q", path, code, body, wantCode, want)
		}
	}
}

// Goal: programs that use etcd's gateway over WebSocket get the same messages. Method: watch
// a key, write it, and renew a lease that does not exist, on both. Requests of one message are
// left out, since etcd sometimes closes the connection before it has sent the answer.
func TestWebSocket_SameAsEtcd(t *testing.T) {
	t.Parallel()
	heads := regexp.MustCompile(`"(cluster_id|member_id|raft_term)": ?"[0-9]+",?`)
	talk := func(c *cluster) (heard []string) {
		for _, path := range []string{"/v3/watch", "/v3/lease/keepalive"} {
			conn, _, err := websocket.DefaultDialer.Dial("ws://"+c.endpoints[0]+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			hear := func() {
				conn.SetReadDeadline(time.Now().Add(commandMax))
				_, text, err := conn.ReadMessage()
				if err != nil {
					text = []byte("the end")
				}
				heard = append(heard, strings.ReplaceAll(heads.ReplaceAllString(string(text), ""), " ", ""))
			}
			say := func(text string) {
				if err := conn.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
					t.Fatal(err)
				}
			}
			if path == "/v3/watch" {
				say(`{"create_request":{"key":"YQ=="}}`)
				hear()
				c.ctl(c.n1, "", "put", "a", "1")
				hear()
				say(`{"cancel_request":{"watch_id":"0"}}`)
			} else {
				say(`{"ID":"77"}`)
			}
			hear()
		}
		return heard
	}
	got, want := talk(start(t, "veche")), talk(start(t, "etcd"))
	if !slices.Equal(got, want) {
		t.Errorf("got  %s\nwant %s", strings.Join(got, "\n     "), strings.Join(want, "\n     "))
	}
}
