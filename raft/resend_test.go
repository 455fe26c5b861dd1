package raft

import (
	"strings"
	"testing"
)

// Goal: a slow link carries a large entry once, and a lost one still arrives. Method: the AppendEntries to one
// follower queue for a link of 250 KB/s, while its heartbeats pass.
func TestResend_SlowLinkCarriesNoCopies(t *testing.T) {
	for _, size := range []int{40_000, 200_000} {
		sendOverSlowLink(t, size)
	}
}

func sendOverSlowLink(t *testing.T, size int) {
	const commands, perMillisecond = 4, 250
	for lost := range commands + 3 { // the last ones are probes
		c := newCluster(t, 3).startAll()
		l := c.settle()
		far := c.node(l.id%3 + 1)
		var link []Message
		sent, credit := 0, 0
		c.drop = func(m *Message) bool {
			slow := m.Kind == KindAppend && m.To == far.id
			if n := len(m.Append.Entries); slow {
				if sent += n; n == 0 || sent > lost {
					link = append(link, *m)
				}
			}
			return slow
		}
		for tag := range uint64(commands) {
			c.propose(l, tag+1, strings.Repeat("x", size))
		}
		c.until("the follower has all", 20_000, func() bool {
			for credit += perMillisecond; len(link) > 0 && credit >= size*len(link[0].Append.Entries); link = link[1:] {
				credit -= size * len(link[0].Append.Entries)
				c.step(far, Input{Kind: InputReceive, Message: &link[0]})
			}
			return far.core.commit == l.core.log.last()
		})
		most := commands
		if lost > 0 {
			most += max(commands, lost)
		}
		if sent > most {
			t.Errorf("%d entries were sent for %d commands of %d bytes, and %d were lost", sent, commands, size, lost)
		}
	}
}

// Goal: reads that overlap do not each repeat the probe of a follower that takes no entries.
func TestResend_ReadsRepeatNoProbes(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.pass(1000)
	probes := 0
	c.drop = func(m *Message) bool {
		if m.Kind == KindAppend {
			probes++
		}
		return m.Kind == KindAppend
	}
	const reads = 200
	for tag := range uint64(reads) {
		for k := range l.core.lead.peers {
			p := &l.core.lead.peers[k]
			p.match, p.probing, p.link.steady = 0, true, longTrip
		}
		c.read(l, tag+1)
		c.pass(1)
	}
	if probes == 0 || probes > reads/10 {
		t.Errorf("%d probes during %d reads", probes, reads)
	}
}
