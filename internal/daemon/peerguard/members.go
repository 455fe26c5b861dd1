package peerguard

import (
	"slices"
	"time"

	"veche/internal/rules/trust"
	"veche/raft"
)

// A member is one that the configuration has or had, or that others have named.
type member struct {
	trust.Member
	until      time.Time // when it is forgotten, unless it is in the configuration or leads
	configured bool      // the configuration has it
	removed    bool      // the configuration had it
}

func memberOf(m *raft.Member) trust.Member {
	return trust.Member{ID: m.ID, Name: m.Name, Addr: m.PeerAddr, Started: m.Incarnation != 0}
}

// keep notes a member for memberKept. The caller holds mu, or is New.
func (g *Guard) keep(m trust.Member) *member {
	g.members[m.ID] = &member{Member: m, until: time.Now().Add(memberKept)}
	return g.members[m.ID]
}

// A scope says whether members count that were removed a moment ago.
type scope bool

const (
	withRemoved    scope = true
	withoutRemoved scope = false
)

// cluster returns what this member knows now.
func (g *Guard) cluster(s scope) *trust.Cluster {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refresh(s)
}

// refresh is cluster for a caller that holds mu.
func (g *Guard) refresh(s scope) *trust.Cluster {
	status := g.cfg.Status()
	for _, m := range g.members {
		m.removed, m.configured = m.removed || m.configured, false
	}
	for _, m := range status.Config.Members {
		g.keep(memberOf(&m)).configured = true
	}
	auth, _ := g.cfg.Auth()
	if auth.Enabled {
		g.authSeen = max(g.authSeen, auth.Revision)
	}
	c := &trust.Cluster{Auth: auth, AuthSeen: g.authSeen}
	if own, _ := g.cfg.PeerKeys.Shown(); own != nil {
		c.Own = subjectOf(own[0])
	}
	for id, m := range g.members {
		switch {
		case time.Now().After(m.until) && id != status.Leader:
			delete(g.members, id)
		case !m.removed || s == withRemoved || id == status.Leader:
			if m.Subject = g.subjects[id]; id == g.cfg.Self {
				m.Subject = c.Own
			}
			m.Restored = slices.Contains(g.cfg.Restored, id)
			c.Members = append(c.Members, m.Member)
		}
	}
	return c
}

// answered notes the certificate that has answered at an address, which may be empty.
func (g *Guard) answered(address string, cert *trust.Certificate) {
	if address == "" {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.refresh(withRemoved)
	for _, m := range c.Members {
		if m.Addr != address || m.ID == g.cfg.Self || m.Subject == cert.Subject() || !c.Adopts(&m, cert) {
			continue
		}
		g.subjects[m.ID] = cert.Subject()
		select {
		case g.learned <- struct{}{}:
		default:
		}
	}
}
