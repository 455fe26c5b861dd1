package walkthrough

import (
	"fmt"
	"strings"
	"testing"
)

// named returns the command of n1 for server n.
func named(command string, n int) string {
	return strings.Replace(command, "--tls n1", fmt.Sprintf("--tls n%d", n), 1)
}

// Goal: docs/troubleshooting.md leads out of a wait for founders, a lost majority, a refused
// certificate and a full store. Method: cause each in one cluster, compare the symptom with the
// page, and follow its steps.
func TestTroubleshooting_AsDocumented(t *testing.T) {
	t.Parallel()
	tls := blocks(t, "tls.md", 7)
	page, shown := blocks(t, "troubleshooting.md", 10), outputs(t, "troubleshooting.md", 10)
	m, running := newMachines(t), map[int]*server{}
	m.run(operator, tls[0])
	for n := 1; n <= 3; n++ {
		// Without a retention, the servers do not compact before the operator does.
		m.env[n] = append(m.env[n], "VECHE_QUOTA_BACKEND_BYTES=1048576", "VECHE_AUTO_COMPACTION_RETENTION=0")
	}

	// The third founder is missing.
	for n := 1; n <= 2; n++ {
		running[n] = m.start(n, "exec 2>log\n"+named(tls[1], n))
	}
	m.awaitShown(1, "cat log", shown[1])
	for n := 1; n <= 2; n++ {
		running[n].kill()
	}
	for n := 1; n <= 2; n++ {
		running[n] = m.start(n, named(page[1], n))
	}
	m.await(status, "2 of 2 members answer")
	running[3] = m.start(3, page[2])
	m.await("veche member list"+first+" | grep 'n3 .* voter '", "n3")
	m.await(status, "3 of 3 members answer")

	// Two of three servers are down.
	running[2].kill()
	running[3].kill()
	m.awaitShown(operator, admin+page[0], shown[0])
	m.start(2, named(page[1], 2))
	m.start(3, page[2])
	m.await(status, "3 of 3 members answer")

	// A client has keys of another authority.
	m.run(operator, "veche certs --dir other n1=10.0.0.1; veche certs --dir other --role writer job")
	m.awaitShown(operator, strings.Replace(page[5], "certs/job", "other/job", 1), shown[2])
	m.shows(m.run(operator, page[3]), shown[3])
	m.run(operator, page[4]+page[5])
	m.expect("greeting", "hello")

	// Ten values fill the store, and the eleventh is refused.
	put := "veche put /logs/$i $(printf %0100000d 0)" + first
	got, _ := m.try(operator, "for i in 1 2 3 4 5 6 7 8 9 10 11; do "+put+"; done")
	m.shows(got, shown[4])
	m.awaitShown(operator, admin+page[6], shown[5])
	for k := 7; k <= 9; k++ {
		m.shows(m.run(operator, admin+page[k]), shown[k-1])
	}
	m.await(status, "3 of 3 members answer")
	m.run(operator, "i=11; "+put)
}

// Goal: docs/troubleshooting.md leads out of lists of founders that differ. Method: n2 first gets a list
// without n3, which it records, and then follows the page's steps.
func TestTroubleshooting_FounderWithAnotherList(t *testing.T) {
	t.Parallel()
	tls, page := blocks(t, "tls.md", 7), blocks(t, "troubleshooting.md", 10)
	m := newMachines(t)
	m.run(operator, tls[0])
	m.env[2] = append(m.env[2], "VECHE_DATA_DIR=data")
	m.start(1, named(tls[1], 1))
	m.start(3, named(tls[1], 3))
	wrong := m.start(2, "exec 2>log\n"+named(page[1], 2))
	m.awaitShown(2, "grep -om1 'has the same --initial-cluster' log", "has the same --initial-cluster\n")
	wrong.kill()
	recorded := m.start(2, "exec 2>log\n"+named(tls[1], 2))
	m.awaitShown(2, "grep -om1 'founders n1, n2, and ignores the other list' log", "founders n1, n2, and ignores the other list\n")
	recorded.kill()
	m.run(2, "mv data data.old")
	m.start(2, named(tls[1], 2))
	m.await(status, "3 of 3 members answer")
}

// Goal: the commands of docs/monitoring.md print what the page shows. Method: run them against
// three servers with two candidates. The token's file must hold nothing else, as Prometheus needs it.
func TestMonitoring_AsDocumented(t *testing.T) {
	t.Parallel()
	page, shown := blocks(t, "monitoring.md", 3), outputs(t, "monitoring.md", 3)
	m, _, _ := threeServers(t)
	m.awaitShown(operator, admin+page[0], shown[0])
	for _, name := range []string{"a", "b"} {
		m.start(operator, "veche elect job --ttl 60s --name "+name+first+" -- sleep 600")
		m.await(admin+strings.TrimSpace(page[1])+" | grep ^job", " "+name)
	}
	m.awaitShown(operator, admin+page[1], shown[1])
	m.run(operator, page[2])
	if token := m.run(operator, "cat prometheus.token"); len(strings.Fields(token)) != 1 {
		t.Errorf("the file of the token has %q", token)
	}
}
