//go:build system

package walkthrough

import (
	"os"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
)

// named returns the command of n1 for server n.
func named(command string, n *testbed.Member) string {
	return strings.Replace(command, "--tls n1", "--tls "+n.Name, 1)
}

// Goal: docs/operate/troubleshooting.md leads out of a wait for founders, a lost majority, a refused
// certificate and a full store. Method: cause each in one cluster, compare the symptom with the
// page, and follow its steps.
func TestTroubleshooting_AsDocumented(t *testing.T) {
	t.Parallel()
	tls := blocks(t, starting, 3)
	page, shown := blocks(t, symptoms, 10), outputs(t, symptoms, 9)
	m := newMachines(t)
	m.run(m.operator, tls[0])
	for _, n := range m.founders {
		// Without a retention, the servers do not compact before the operator does.
		n.Env = append(n.Env, "VECHE_QUOTA_BACKEND_BYTES=1048576", "VECHE_AUTO_COMPACTION_RETENTION=0")
	}

	// The third founder is missing.
	for _, n := range m.founders[:2] {
		m.start(n, named(tls[1], n))
	}
	m.Until("n1 logs\n"+shown[1], func() bool { return missingLine(m.n1.Log(), shown[1]) == "" })
	for _, n := range m.founders[:2] {
		n.Kill()
	}
	for _, n := range m.founders[:2] {
		m.start(n, named(page[1], n))
	}
	m.await(status, "2 of 2 members answer")
	m.start(m.n3, page[2])
	m.await("veche member list"+first+" | grep 'n3 .* voter '", "n3")
	m.await(status, "3 of 3 members answer")

	// Two of three servers are down.
	m.n2.Kill()
	m.n3.Kill()
	m.awaitShown(m.operator, admin+page[0], shown[0])
	m.start(m.n2, named(page[1], m.n2))
	m.start(m.n3, page[2])
	m.await(status, "3 of 3 members answer")

	// A client has keys of another authority.
	m.run(m.operator, "veche certs --dir other n1=10.0.0.1; veche certs --dir other --role writer job")
	m.awaitShown(m.operator, strings.Replace(page[5], "certs/job", "other/job", 1), shown[2])
	m.shows(m.run(m.operator, page[3]), shown[3])
	m.run(m.operator, page[4]+page[5])
	m.expect("greeting", "hello")

	// Ten values fill the store, and the eleventh is refused.
	put := "veche put /logs/$i $(printf %0100000d 0)" + first
	got, _ := m.try(m.operator, "for i in 1 2 3 4 5 6 7 8 9 10 11; do "+put+"; done")
	m.shows(got, shown[4])
	m.awaitShown(m.operator, admin+page[6], shown[5])
	for k := 7; k <= 9; k++ {
		m.shows(m.run(m.operator, admin+page[k]), shown[k-1])
	}
	m.await(status, "3 of 3 members answer")
	m.run(m.operator, "i=11; "+put)
}

// Goal: docs/operate/troubleshooting.md leads out of lists of founders that differ. Method: n2 first gets a list
// without n3, which it records, and then follows the page's steps.
func TestTroubleshooting_FounderWithAnotherList(t *testing.T) {
	t.Parallel()
	tls, page := blocks(t, starting, 3), blocks(t, symptoms, 10)
	m := newMachines(t)
	m.run(m.operator, tls[0])
	m.n2.Env = append(m.n2.Env, "VECHE_DATA_DIR=data")
	m.start(m.n1, named(tls[1], m.n1))
	m.start(m.n3, named(tls[1], m.n3))
	m.start(m.n2, named(page[1], m.n2))
	m.n2.MustLog("has the same --initial-cluster")
	m.n2.Kill()
	m.start(m.n2, named(tls[1], m.n2))
	m.n2.MustLog("founders n1, n2, and ignores the other list")
	m.n2.Kill()
	m.run(m.n2, "mv data data.old")
	m.start(m.n2, named(tls[1], m.n2))
	m.await(status, "3 of 3 members answer")
}

// Goal: the commands of docs/operate/monitoring.md print what the page shows. Method: run them against
// three servers with two candidates. The token's file must hold nothing else, as Prometheus needs it.
func TestMonitoring_AsDocumented(t *testing.T) {
	t.Parallel()
	page, shown := blocks(t, "operate/monitoring.md", 4), outputs(t, "operate/monitoring.md", 4)
	elections, cluster, makeToken := page[0], page[2], page[3]
	m, _ := threeServers(t)
	m.awaitShown(m.operator, admin+cluster, shown[3])
	for _, name := range []string{"a", "b"} {
		n := m.Add(name)
		n.Env = m.operator.Env
		must(t, os.Symlink(m.home(m.operator), m.home(n)))
		m.start(n, "veche elect job --ttl 60s --name "+name+first+" -- sleep 600")
		m.await(admin+strings.TrimSpace(elections)+" | grep ^job", " "+name)
	}
	m.awaitShown(m.operator, admin+elections, shown[0])
	m.run(m.operator, makeToken)
	if token := m.run(m.operator, "cat prometheus.token"); len(strings.Fields(token)) != 1 {
		t.Errorf("the file of the token has %q", token)
	}
}
