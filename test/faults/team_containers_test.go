//go:build faults && linux

package faults

import (
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: three containers without volumes get a master again if one is recreated later than the others, and an
// unlisted node follows them without a restart. No terms overlap, and no token falls.
// Method: two return empty while the third still runs. That one follows as soon as their voters answer, and in
// a second round only once they are ready. Either way, the unlisted node then has to become the master.
func TestTeam_RecreatedContainers(t *testing.T) {
	testenv.Parallel(t)
	mayRun(t)
	m := newTeam(t, 4)
	m.list = m.machines(1, 2, 3)
	unlisted := m.sites[3]
	m.boot(m.sites...)
	m.awaitOK("ready", m.sites...)
	m.awaitOK("lock", unlisted)
	for _, patient := range []bool{false, true} {
		m.await("the third has been as late as intended", func() bool { return m.recreate(patient) == patient })
		m.awaitOK("lock", unlisted)
		founded := instant(monotonic())
		m.stopEach() // which makes the unlisted node the oldest candidate
		m.await("the unlisted node has been the master", func() bool {
			for _, r := range m.terms.History() {
				if r.Node == int(unlisted.num) && r.Last.After(founded) {
					return true
				}
			}
			return false
		})
	}
}

// recreate gives the listed nodes empty machines, the last one late, and waits until all nodes are ready. It reports
// whether the old container of the last one has lived to see the new cluster, as it may on any busy machine.
func (m *team) recreate(patient bool) (survived bool) {
	m.notef("recreate two containers, and then the third; wait for ready() in between: %t", patient)
	early, late := m.list[:2], m.list[2]
	old, logged := m.status(late).Cluster, len(late.log())
	m.master(0)
	m.stop(early...)
	for _, s := range early {
		m.wipe(s)
		m.boot(s)
	}
	for _, s := range early {
		if m.status(s).Cluster == old {
			m.t.Fatalf("%s still has the old cluster", s.name)
		}
		m.await("the old container has met "+s.name, func() bool {
			return strings.Contains(late.log()[logged:], "peer connected addr="+s.addr.String())
		})
	}
	if patient {
		m.awaitOK("ready", early...)
	}
	m.stop(late)
	survived = strings.Contains(late.log()[logged:], "so a new cluster is bootstrapped")
	m.wipe(late)
	m.boot(late)
	if m.awaitOK("ready", m.sites...); m.status(late).Cluster == old || !m.follows(late) {
		m.t.Fatalf("want a new cluster of the listed nodes, but %s reports %+v", late.name, m.status(late))
	}
	return survived
}
