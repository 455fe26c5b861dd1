//go:build faults && linux

package faults

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"veche/internal/dev/testenv"
)

const (
	patroniTTL      = 30 * time.Second // Patroni's default
	patroniStartMax = 5 * time.Minute  // on a busy machine, initdb alone can take over a minute
)

// patroni is a machine with Patroni and its PostgreSQL.
type patroni struct {
	*node
	programs string // the directory of PostgreSQL's
}

// startPatroni starts Patroni with its default timeouts on the machine with a number.
func startPatroni(s *stage, num byte, failsafe bool) patroni {
	t := s.t
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin") // the pattern is valid
	if _, err := os.Stat("/usr/bin/patroni"); err != nil || len(found) == 0 {
		t.Fatal("this test needs Debian's packages patroni, python3-etcd and postgresql")
	}
	dir, err := os.MkdirTemp("", "veche") // other users cannot enter t.TempDir
	testenv.Check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	p := patroni{newNode(t, s.wire, num, s.dir), found[0]}
	type object = map[string]any
	settings, err := json.Marshal(object{
		"scope": "main", "name": p.name, "etcd3": object{"hosts": s.seeds}, "watchdog": object{"mode": "off"},
		"restapi":   object{"listen": p.at(8008), "connect_address": p.at(8008)},
		"bootstrap": object{"dcs": object{"failsafe_mode": failsafe}, "initdb": []string{"no-sync"}},
		"postgresql": object{
			"listen": p.at(5432), "connect_address": p.at(5432), "bin_dir": p.programs, "data_dir": dir + "/data", "pgpass": dir + "/pgpass",
			"authentication": object{"superuser": object{"username": "test"}, "replication": object{"username": "replica", "password": "test"}},
			"parameters":     object{"unix_socket_directories": dir, "dynamic_shared_memory_type": "mmap", "fsync": "off"},
			"pg_hba":         []string{"host all all samenet trust", "host replication all samenet trust"},
			"basebackup":     object{"checkpoint": "fast"},
		},
	})
	testenv.Check(t, err)
	testenv.Check(t, os.WriteFile(dir+"/patroni.yml", settings, 0o644))
	const nobody = 65534 // PostgreSQL refuses to run as root
	testenv.Check(t, os.Chown(dir, nobody, nobody))
	// All processes end with the shell, which stays root since a change of user would clear its death signal.
	testenv.Check(t, p.launch(exec.Command("unshare", "--ipc", "--pid", "--kill-child", "--mount-proc", "sh", "-c", `"$@"; exit`, "sh",
		"setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", nobody), "--clear-groups", "env", "-C", dir, "HOME="+dir, "/usr/bin/patroni", "patroni.yml")))
	return p
}

// awaitLog waits until the log has a text after its first bytes.
func (p patroni) awaitLog(after int, text string) error {
	found := func() bool { return strings.Contains(p.log()[after:], text) }
	if testenv.Await(patroniStartMax, time.Second/2, func() bool { return found() || !p.up() }); !found() {
		return fmt.Errorf("%s has not logged %q", p.name, text)
	}
	return nil
}

// sql returns what psql prints for a statement.
func (p patroni) sql(statement string) (string, error) {
	var out []byte
	err := p.do(func() (err error) {
		out, err = exec.Command(p.programs+"/psql", "-XAtq", "-h", p.addr.String(), "-U", "test", "-d", "postgres", "-c", statement).CombinedOutput()
		return err
	})
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", statement, err, out)
	}
	return string(out), nil
}

var selectedServer = regexp.MustCompile(`Selected new etcd server http://(\S+)`)

// server returns the address of the member that Patroni uses.
func (p patroni) server() (addr string) {
	for _, m := range selectedServer.FindAllStringSubmatch(p.log(), -1) {
		addr = m[1]
	}
	return addr
}
