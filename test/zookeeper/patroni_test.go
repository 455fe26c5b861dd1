//go:build zookeeper && linux

package zookeeper

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// patroniTTL is Patroni's session timeout.
const patroniTTL = 10 * time.Second

// Goal: Patroni keeps its primary when Raft's leader dies, and fails over when the primary's machine does.
// Method: two real Patronis run PostgreSQL, and are asked by SQL. A promotion shows as a new timeline.
func TestPatroni_FailsOver(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	bed := processes(t, 3, testbed.Options{})
	leader := bed.Leader()
	const timeline = "SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)::int" // which a replica refuses
	a := startPatroni(bed, "a")
	a.await(timeline, "1")
	a.await("CREATE TABLE t AS SELECT 1 AS n", "SELECT 1")
	b := startPatroni(bed, "b")
	b.await("SELECT pg_is_in_recovery(), sum(n) FROM t", "t|1")

	leader.Kill()
	bed.Pass(patroniTTL * 3 / 2)
	a.await(timeline, "1")
	a.await("INSERT INTO t VALUES (2)", "INSERT 0 1")
	b.await("SELECT pg_is_in_recovery(), sum(n) FROM t", "t|3")

	killed := time.Now()
	a.Kill()
	b.await(timeline, "2")
	t.Logf("the replica was promoted after %v, with a ttl of %v", time.Since(killed).Round(time.Second/10), patroniTTL)
	b.await("INSERT INTO t VALUES (4)", "INSERT 0 1")
	b.await("SELECT pg_is_in_recovery(), sum(n) FROM t", "f|7")
	if r := open(bed, bed.Others(leader)[0], patient).expect(zkwire.OK, get("/service/main/leader")); string(r.Buffer()) != "b" {
		t.Error("the node of Patroni's leader does not name b")
	}
}

// patroni is a Patroni and its PostgreSQL.
type patroni struct {
	*child.Process
	t       *testing.T
	address string // of PostgreSQL
}

func startPatroni(bed *testbed.Cluster, name string) patroni {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin") // the pattern is valid
	if len(found) == 0 {
		bed.Fatal("this test needs Debian's package postgresql")
	}
	dir := must(os.MkdirTemp("", "veche")) // other users cannot enter t.TempDir
	bed.Cleanup(func() { _ = os.RemoveAll(dir) })
	addresses := []string{testenv.FreeAddr(bed), testenv.FreeAddr(bed)}
	type object = map[string]any
	settings := filepath.Join(dir, "patroni.yml")
	testenv.Check(bed, os.WriteFile(settings, must(json.Marshal(object{
		"scope": "main", "name": name, "zookeeper": object{"hosts": portsOf(bed)},
		"restapi":   object{"listen": addresses[0], "connect_address": addresses[0]},
		"watchdog":  object{"mode": "off"},
		"bootstrap": object{"dcs": object{"ttl": patroniTTL.Seconds(), "loop_wait": 1, "retry_timeout": 4}, "initdb": []any{"no-sync", object{"auth": "trust"}}},
		"postgresql": object{
			"listen": addresses[1], "connect_address": addresses[1], "bin_dir": found[0], "data_dir": dir + "/data", "pgpass": dir + "/pgpass",
			"authentication": object{"superuser": object{"username": "test"}, "replication": object{"username": "replica", "password": "test"}},
			"parameters":     object{"unix_socket_directories": dir, "dynamic_shared_memory_type": "mmap", "fsync": "off"},
			"basebackup":     object{"checkpoint": "fast"},
		},
	})), 0o644))
	const nobody = 65534 // PostgreSQL refuses to run as root
	testenv.Check(bed, os.Chown(dir, nobody, nobody))
	user := []string{"setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", nobody), "--clear-groups", "env", "-C", dir, "HOME=" + dir}
	return patroni{bed.Spawn(command(slices.Concat(contained, user, []string{"sh", "-c", "/usr/bin/patroni patroni.yml >&2"}))), bed.T, addresses[1]}
}

// await repeats a statement until psql prints a text. Beside the other tests, initdb alone can take over a minute.
func (p patroni) await(statement, want string) {
	p.t.Helper()
	host, port, _ := net.SplitHostPort(p.address)
	var got []byte
	if !testenv.Await(5*hang, 250*time.Millisecond, func() bool {
		got, _ = exec.Command("psql", "-XAt", "-h", host, "-p", port, "-U", "test", "-d", "postgres", "-c", statement).CombinedOutput() // it prints its error
		return strings.TrimSpace(string(got)) == want
	}) {
		p.t.Fatalf("%s: got %q, want %q", statement, got, want)
	}
}
