//go:build system

package walkthrough

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
)

const (
	// admin precedes the operator's commands, as docs/operate/operations.md says.
	admin  = "export VECHE_TLS=certs/admin\n"
	status = admin + "veche status --endpoints 10.0.0.1:2379"
	// first sends a command to the first server.
	first = " --tls certs/admin --endpoints 10.0.0.1:2379"

	starting    = "operate/operations.md#start-three-servers"
	maintaining = "operate/operations.md#maintain-the-cluster"
	symptoms    = "operate/troubleshooting.md#cluster-problems"
)

// threeServers follows docs/operate/operations.md. It also returns the command of n3.
func threeServers(t *testing.T) (*machines, string) {
	tls, shown := blocks(t, starting, 3), outputs(t, starting, 2)
	m := newMachines(t)
	m.shows(m.run(m.operator, tls[0]), shown[0])
	var serve string
	for _, n := range m.founders {
		serve = named(tls[1], n)
		m.start(n, serve)
	}
	m.shows(m.await(tls[2], "3 of 3 members answer"), shown[1])
	m.expect("greeting", "hello")
	return m, serve
}

func (m *machines) expect(key, value string) {
	m.Helper()
	if got := m.run(m.operator, "veche get "+key+first); got != value+"\n" {
		m.Fatalf("%s is %q, want %q", key, got, value)
	}
}

// Goal: a reader of docs/operate/operations.md gets three servers with TLS, adds a fourth
// and removes it. Method: run the pages' commands in order, each on its machine.
func TestOperations_AsDocumented(t *testing.T) {
	t.Parallel()
	page, shown := blocks(t, maintaining, 7), outputs(t, maintaining, 3)
	m, _ := threeServers(t)
	m.shows(m.await(page[0], "3 of 3 members answer"), shown[0])

	m.run(m.operator, admin+page[1])
	m.start(m.n4, page[2])
	m.await("veche member list"+first+" | grep 'n4 .* voter '", "n4")
	m.await(status, "4 of 4 members answer")
	m.shows(m.run(m.operator, admin+page[3]), shown[1])

	m.shows(m.run(m.operator, admin+page[4]+page[5]+page[6]), shown[2])
	m.n4.Process().Exit()
	m.n4.MustLog("removed")
	if out := m.await(status, "3 of 3 members answer"); !strings.Contains(out, "n1 leads") {
		t.Errorf("leadership has not moved to n1:\n%s", out)
	}
}

// Goal: docs/operate/recovery.md leads back from the loss of one disk, of a majority, and of all disks.
// Method: cause each loss in turn, run the page's commands, and read what was written before.
func TestRecovery_AsDocumented(t *testing.T) {
	t.Parallel()
	page, shown := blocks(t, "operate/recovery.md", 11), outputs(t, "operate/recovery.md", 9)
	backup, replace, join, dryRun, recovery, serve, restoreEach, restore := page[0]+page[1], page[2], page[3], page[4], page[5], page[6], page[7], page[8]
	m, serveN3 := threeServers(t)
	lose := func(n *testbed.Member) {
		n.Kill()
		m.run(n, "rm -r "+n.Name+".veche")
	}
	m.shows(m.run(m.operator, admin+backup), shown[0]+shown[1])
	m.shows(m.run(m.operator, admin+page[9]), shown[6])
	m.run(m.operator, "veche put greeting later"+first)

	lose(m.n3)
	m.start(m.n3, serveN3)
	m.n3.MustExit("veche member replace n3 --detach")
	m.await("veche get greeting"+first, "later") // n3 may have been the leader
	m.shows(m.run(m.operator, admin+replace), shown[2])
	m.start(m.n3, join)
	m.await(status, "3 of 3 members answer")

	lose(m.n2)
	lose(m.n3)
	m.n1.Kill()
	m.shows(m.run(m.n1, dryRun), shown[3])
	m.shows(m.run(m.n1, recovery), shown[4])
	m.start(m.n1, serve)
	m.await(status, "1 of 1 members answer")
	m.expect("greeting", "later")

	lose(m.n1)
	for k, n := range m.founders {
		m.run(m.operator, fmt.Sprintf("scp -r monday.backup 10.0.0.%d:", k+1))
		m.shows(m.run(n, strings.ReplaceAll(restoreEach, "n1", n.Name)), shown[5])
		m.start(n, strings.Replace(serveN3, "--tls n3", "--tls "+n.Name, 1))
	}
	m.await(status, "3 of 3 members answer")
	m.expect("greeting", "hello")

	for _, n := range m.founders {
		lose(n)
	}
	m.start(m.n1, restore)
	m.await(status, "1 of 1 members answer")
	m.expect("greeting", "hello")
	m.start(m.n3, join)
	m.await(status, "2 of 2 members answer")
}

// Goal: the commands of docs/elect/voters.md run a program on one of three machines, and on another one after
// that has failed. Method: the program appends its machine and its token to a shared file.
func TestElect_AsDocumented(t *testing.T) {
	t.Parallel()
	page := blocks(t, "elect/voters.md#certificates-instead-of-a-secret", 2)
	m := newMachines(t)
	m.run(m.operator, page[0])
	for k, name := range []string{"a", "b", "c"} {
		n := m.founders[k]
		n.Env = m.operator.Env // without the settings of servers
		m.run(n, "mkdir certs; cp -R ../operator/certs/"+name+" certs")
		program := fmt.Sprintf("#!/bin/sh\necho machine %d $VECHE_TOKEN >>../terms\nexec sleep 600\n", k)
		must(t, os.WriteFile(filepath.Join(m.home(n), "scheduler.txt"), []byte(program), 0o600))
		m.run(n, "install scheduler.txt scheduler") // a file that this process has open cannot be run
		m.start(n, strings.NewReplacer("certs/a", "certs/"+name, "~/", "").Replace(page[1]))
	}
	var master, token, next, nextToken int
	_, err := fmt.Sscanf(m.await("cat ../terms", "\n"), "machine %d %d", &master, &token)
	must(t, err)
	m.founders[master].Kill()
	_, err = fmt.Sscanf(m.await(fmt.Sprintf("grep -v 'machine %d' ../terms", master), "\n"), "machine %d %d", &next, &nextToken)
	must(t, err)
	if nextToken <= token {
		t.Errorf("machine %d has token %d, after machine %d had %d", next, nextToken, master, token)
	}
}
