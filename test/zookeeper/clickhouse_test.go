//go:build zookeeper && linux

package zookeeper

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
)

// Goal: two replicas of a ClickHouse table agree, also while members die. Method: both insert rows, before any kill and while each
// member in turn is dead. The same block goes to both, so that it counts once only if they share their record of blocks.
func TestClickHouse_ReplicasAgree(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if !inOwnNetwork(t) { // ClickHouse looks up the name of the machine
		return
	}
	bed := processes(t, 3, testbed.Options{})
	replicas := []clickHouse{startClickHouse(bed), startClickHouse(bed)}
	for i, r := range replicas {
		r.await(fmt.Sprintf("CREATE TABLE t (n UInt64) ENGINE = ReplicatedMergeTree('/tables/t', 'r%d') ORDER BY n", i), "")
	}
	rows := 0
	agree := func() {
		for _, r := range replicas {
			r.await("SELECT count(), sum(n) FROM t", fmt.Sprintf("%d\t%d", rows, rows*(rows-1)/2))
		}
	}
	insert := func() {
		for _, to := range [][]clickHouse{replicas[:1], replicas[1:], replicas} {
			for _, r := range to {
				r.await(fmt.Sprintf("INSERT INTO t SELECT number + %d FROM system.numbers LIMIT 1000", rows), "")
			}
			rows += 1000
		}
		agree()
	}
	insert()
	dropped := 0
	for _, m := range bed.Members {
		dropped += connectionsAt(m.ZooKeeperAddr())
		m.Kill()
		insert()
		bed.StartAll()
	}
	if dropped < len(replicas) {
		t.Errorf("the kills have ended only %d connections", dropped)
	}
	replicas[0].await("OPTIMIZE TABLE t FINAL", "")
	for _, r := range replicas {
		r.await("SELECT count() FROM system.parts WHERE table = 't' AND active", "1")
	}
	agree()
	t.Logf("both replicas have %d rows in one part, after %d kills that ended %d connections", rows, len(bed.Members), dropped)
}

// connectionsAt returns how many connections with a session a member has.
func connectionsAt(address string) (n int) {
	_, rest, _ := strings.Cut(zktest.Srvr(address, hang), "Connections: ")
	must(fmt.Sscan(rest, &n))
	return n
}

// clickHouse is a server of ClickHouse.
type clickHouse struct {
	t   *testing.T
	url string
}

func startClickHouse(bed *testbed.Cluster) clickHouse {
	port := func(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
	dir, addresses := bed.TempDir(), []string{testenv.FreeAddr(bed), testenv.FreeAddr(bed), testenv.FreeAddr(bed)}
	members := "<session_timeout_ms>10000</session_timeout_ms>" // it never resumes a session, and waits for the end of its old one
	for _, address := range portsOf(bed) {
		members += "<node><host>127.0.0.1</host><port>" + port(address) + "</port></node>"
	}
	settings := filepath.Join(dir, "config.xml")
	testenv.Check(bed, os.WriteFile(settings, fmt.Appendf(nil, `<yandex>
		<logger><level>fatal</level><console>1</console></logger>
		<listen_host>127.0.0.1</listen_host><http_port>%s</http_port><tcp_port>%s</tcp_port>
		<interserver_http_host>127.0.0.1</interserver_http_host><interserver_http_port>%s</interserver_http_port>
		<path>%s/</path><mark_cache_size>5368709120</mark_cache_size><zookeeper>%s</zookeeper>
		<users_config>config.xml</users_config><profiles><default/></profiles><quotas><default/></quotas>
		<users><default><password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota></default></users>
	</yandex>`, port(addresses[0]), port(addresses[1]), port(addresses[2]), dir, members), 0o600))
	bed.Spawn(exec.Command("/usr/sbin/clickhouse-server", "--config-file", settings))
	return clickHouse{bed.T, "http://" + addresses[0]}
}

// await repeats a statement until it has a result. An insert may be repeated, since the table drops a block that it has.
func (c clickHouse) await(statement, want string) {
	c.t.Helper()
	var got []byte
	var err error
	if !testenv.Await(hang, 250*time.Millisecond, func() bool {
		var r *http.Response
		if r, err = (&http.Client{Timeout: hang}).Post(c.url, "text/plain", strings.NewReader(statement)); err != nil {
			return false
		}
		defer r.Body.Close()
		got, err = io.ReadAll(r.Body)
		return err == nil && r.StatusCode == http.StatusOK && strings.TrimSpace(string(got)) == want
	}) {
		c.t.Fatalf("%s: got %q, want %q: %v", statement, got, want, err)
	}
}
