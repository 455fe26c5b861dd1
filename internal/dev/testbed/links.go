package testbed

import (
	"fmt"
	"time"

	"veche/internal/dev/memnet"
)

// Cut drops all packets between the member and some others. The test still reaches each.
func (m *Member) Cut(others ...*Member) {
	m.bothWays("cut", others, func(l *memnet.Link) { l.Cut = true })
}

// CutTo drops the packets from the member to some others. Their open connections still reach it, but get no
// acknowledgements, and neither side can open a new one.
func (m *Member) CutTo(others ...*Member) {
	m.c.Notef("cut from %s to %v", m, others)
	for _, other := range others {
		m.c.net.Change(m.IP, other.IP, func(l *memnet.Link) { l.Cut = true })
	}
}

// Delay delays the packets between the member and some others, in each direction.
func (m *Member) Delay(d time.Duration, others ...*Member) {
	m.bothWays(fmt.Sprint("delay by ", d), others, func(l *memnet.Link) { l.Delay = d })
}

// LoseLarge drops the writes of more than some bytes between the member and some others. Each stalls its connection.
func (m *Member) LoseLarge(bytes int, others ...*Member) {
	m.bothWays(fmt.Sprint("lose writes above ", bytes), others, func(l *memnet.Link) { l.BytesMax = bytes })
}

// Heal makes all links healthy.
func (c *Cluster) Heal() {
	c.Notef("heal the links")
	c.net.Heal()
}

func (m *Member) bothWays(action string, others []*Member, change func(*memnet.Link)) {
	m.c.Notef("%s between %s and %v", action, m, others)
	for _, other := range others {
		m.c.net.Change(m.IP, other.IP, change)
		m.c.net.Change(other.IP, m.IP, change)
	}
}
