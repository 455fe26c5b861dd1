package whole

import (
	"fmt"
	"slices"
	"time"

	"veche/internal/dev/testbed"
)

const dnsDelay = time.Second

// A deployment is ephemeral candidates with a DNS of their own. All deployments have the same name in DNS, and the same keys.
type deployment struct {
	group
	flags   []string
	further *testbed.Member // a process beside the third candidate, if there is one; see addFurther
}

// deploy starts candidates, and does not wait for them.
func (r *run) deploy(name string, size int, flags ...string) *deployment {
	d := &deployment{group: group{run: r, masters: r.newMasters(name), dns: r.AddDNS()}}
	d.recovers = d.awaitRecovery
	d.flags = append([]string{"--ephemeral", d.dns.Peers("app.test"), fmt.Sprint("--dns-delay=", dnsDelay), fmt.Sprint("--expect=", size), fmt.Sprint("--ttl=", ttl)}, flags...)
	for k := range size {
		m := d.newMachine()
		if k == 2 { // which giveAddressTo leaves alone
			d.further = m.Beside(m.Name + "+")
		}
		d.add(m)
	}
	return d
}

func (d *deployment) newMachine() *testbed.Member {
	return d.Add(fmt.Sprintf("%.1s%d", d.masters.name, len(d.Members)+1))
}

// add starts a candidate, and has DNS list the present ones.
func (d *deployment) add(m *testbed.Member) {
	d.machines = append(d.machines, m)
	d.dns.List(d.candidates()...)
	d.elect(m)
}

// addFurther starts the further process, which then has faults like the candidates.
func (d *deployment) addFurther() {
	d.machines = append(d.machines, d.further)
	d.elect(d.further)
}

// candidates returns one process of each machine.
func (d *deployment) candidates() []*testbed.Member {
	return slices.DeleteFunc(slices.Clone(d.machines), func(m *testbed.Member) bool { return m == d.further })
}

func (d *deployment) elect(m *testbed.Member) {
	m.Elect(append([]string{"--listen-peer=" + m.PeerAddr()}, d.flags...)...)
	d.masters.campaign(m)
}

// dropOldest ends a candidate in some way, and returns its empty machine. DNS lists that until the next add.
func (d *deployment) dropOldest(end func(*testbed.Member)) *testbed.Member {
	m := d.machines[0]
	d.machines = slices.Delete(d.machines, 0, 1)
	end(m)
	m.Wipe()
	return m
}

// giveAddressTo replaces a candidate in each of two deployments. The other one gets an address that this one lists for a while longer.
func (d *deployment) giveAddressTo(other *deployment) {
	end := pick(d.draws, (*testbed.Member).Kill, (*testbed.Member).Stop)
	other.dropOldest(end)
	other.add(d.dropOldest(end))
	d.Pass(upTo(d.draws, 5*dnsDelay))
	d.add(d.newMachine())
}

// awaitRecovery waits until all candidates are ready and vote, and a master writes.
func (d *deployment) awaitRecovery() {
	d.Helper()
	d.masters.awaitWrite()
	d.AwaitReady(d.machines...)
	d.machines[0].AwaitVoters(d.candidates()...)
}
