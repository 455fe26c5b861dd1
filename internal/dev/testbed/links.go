package testbed

import (
	"fmt"
	"time"

	"veche/internal/dev/memnet"
	"veche/internal/local/loopback"
)

// Cut drops all packets between the member and some others. The test still reaches each.
func (m *Member) Cut(others ...*Member) {
	m.c.Helper()
	m.bothWays("cut", others, cut)
}

// CutTo drops the packets from the member to some others. Their open connections still reach it, but get no
// acknowledgements, and neither side can open a new one.
func (m *Member) CutTo(others ...*Member) {
	m.c.Helper()
	m.c.Notef("cut from %s to %v", m, others)
	m.c.needOthers(others)
	for _, other := range others {
		m.changeLink(other, cut)
	}
}

// Lose is Cut with the pauses of TCP: after Heal, a connection stays silent until its next retransmission.
func (m *Member) Lose(others ...*Member) {
	m.c.Helper()
	m.bothWays("lose packets", others, func(l *memnet.Link) { l.Cut, l.Loses = true, true })
}

// Delay delays the packets between the member and some others, in each direction.
func (m *Member) Delay(d time.Duration, others ...*Member) {
	m.c.Helper()
	m.bothWays(fmt.Sprint("delay by ", d), others, func(l *memnet.Link) { l.Delay = d })
}

// LoseLarge drops the writes of more than some bytes between the member and some others. Each stalls its connection.
func (m *Member) LoseLarge(bytes int, others ...*Member) {
	m.c.Helper()
	m.bothWays(fmt.Sprint("lose writes above ", bytes), others, func(l *memnet.Link) { l.BytesMax = bytes })
}

// ResetAt resets a connection between the member and some others at each write for which chosen returns true.
// That write is lost. The calls of chosen do not overlap, and must not use the cluster.
func (m *Member) ResetAt(chosen func(data []byte) bool, others ...*Member) {
	m.c.Helper()
	m.bothWays("reset connections", others, func(l *memnet.Link) { l.Resets = chosen })
}

// Heal makes all links healthy.
func (c *Cluster) Heal() {
	c.Notef("heal the links")
	if c.isVirtual() {
		c.net.Heal()
	} else {
		c.host.proxy.HealAll()
	}
}

// HangUp has the proxy of Options.Proxied end all connections in good order.
func (c *Cluster) HangUp() {
	c.Helper()
	c.needProcesses("HangUp")
	c.Notef("hang up")
	c.host.proxy.HangUp()
}

func cut(l *memnet.Link) { l.Cut = true }

func (m *Member) bothWays(action string, others []*Member, change func(*memnet.Link)) {
	m.c.Helper()
	m.c.Notef("%s between %s and %v", action, m, others)
	m.c.needOthers(others)
	for _, other := range others {
		m.changeLink(other, change)
		other.changeLink(m, change)
	}
}

func (m *Member) changeLink(to *Member, change func(*memnet.Link)) {
	m.c.Helper()
	if _, isPod := m.c.accounts[m.IP]; (isPod || m.Host != "") && to.IP == m.IP {
		return // its processes reach each other without the network
	}
	if m.c.isVirtual() {
		m.c.net.Change(m.IP, to.IP, change)
		return
	}
	var fault memnet.Link
	change(&fault)
	switch link := (loopback.Link{From: m.Name, To: to.Name}); {
	case !m.c.options.Proxied || fault.BytesMax > 0 || fault.Loses || fault.Resets != nil:
		m.c.Fatal("the links of processes can only be cut or delayed, and only with Options.Proxied")
	case fault.Cut:
		m.c.host.proxy.Cut(link)
	default:
		m.c.host.proxy.Slow(link, fault.Delay)
	}
}
