package trust

import (
	"slices"
	"strings"

	"veche/internal/state/store"
	"veche/raft"
)

// A Certificate is what the rule knows of one that the peer port has verified.
type Certificate struct {
	CommonName string
	Hosts      []string
	// PeersOnly is set if the client port requires certificates of another authority.
	PeersOnly bool
	// Barred is set if the client port refuses the certificate, although it trusts the authority.
	Barred bool
	// NamesUser is set if the client port takes CommonName as the user.
	NamesUser bool
	// Covers reports whether the certificate is valid for a host of an address.
	Covers func(address string) bool
}

// Subject returns what stays the same when a certificate is renewed: its common name, or else its
// hosts. It is empty if the certificate has neither.
func (c *Certificate) Subject() string {
	switch {
	case c.CommonName != "":
		return named(c.CommonName)
	case len(c.Hosts) > 0:
		return "SAN=" + strings.Join(slices.Sorted(slices.Values(c.Hosts)), ",")
	}
	return ""
}

func named(commonName string) string { return "CN=" + commonName }

// A Member is a server of the cluster, or one that was added and has not started yet.
type Member struct {
	ID         raft.NodeID
	Name, Addr string
	Started    bool
	Restored   bool // it was listed by a restore, not added by an operator
	// Subject is that of the certificate that has answered at Addr; empty if none has.
	Subject string
}

// known returns the subject by which the member is recognized, or "". Its name stands in until a
// certificate has answered, but not before it has started, since a Newcomer may have chosen the name.
func (m *Member) known() string {
	if m.Subject == "" && m.Started && m.Name != "" {
		return named(m.Name)
	}
	return m.Subject
}

// A Cluster is what one member knows.
type Cluster struct {
	Own     string // the Subject of its own certificate for peers
	Members []Member
	Auth    *store.Auth
	// AuthSeen is the latest revision of Auth at which users are known to have been enabled, or 0.
	// Auth may be older, while the member replays its log or catches up.
	AuthSeen uint64
}

// A Verdict is what the holder of a certificate may do at the peer port.
type Verdict uint8

// The verdicts.
const (
	Stranger Verdict = iota // nothing
	Newcomer                // read the status, and introduce itself as a member that was added
	Peer                    // all that a member does
)

// HasUsers reports whether users are enabled, as far as the member knows.
func (c *Cluster) HasUsers() bool {
	return c.Auth.Enabled || c.AuthSeen != 0 && c.Auth.Revision <= c.AuthSeen // disabling raises the revision
}

// Judge returns the verdict on a certificate.
func (c *Cluster) Judge(cert *Certificate) Verdict {
	subject := cert.Subject()
	switch {
	case cert.PeersOnly, c.unrestricted(cert):
		return Peer
	case subject != "" && (subject == c.Own || slices.ContainsFunc(c.Members, func(m Member) bool { return m.known() == subject })):
		return Peer
	case slices.ContainsFunc(c.Members, func(m Member) bool { return awaits(&m, cert) }):
		return Newcomer
	}
	return Stranger
}

// unrestricted reports whether the client port lets the certificate do everything.
func (c *Cluster) unrestricted(cert *Certificate) bool {
	if cert.Barred {
		return false
	}
	return !c.HasUsers() || cert.NamesUser && c.isRoot(cert.CommonName)
}

func (c *Cluster) isRoot(name string) bool {
	u := c.Auth.User(name)
	return c.Auth.Enabled && u != nil && u.HasRole(store.Root)
}

// isLimited reports whether there is a user of that name who lacks the role root.
func (c *Cluster) isLimited(name string) bool { return c.Auth.User(name) != nil && !c.isRoot(name) }

// awaits reports whether the holder of a certificate may be a member that has not started yet.
func awaits(m *Member, cert *Certificate) bool { return !m.Started && cert.Covers(m.Addr) }

// MayIntroduce reports whether a Newcomer may give the member with an id its name, and have it
// replace another one, which is 0 for none.
func (c *Cluster) MayIntroduce(cert *Certificate, id raft.NodeID, name string, replaces raft.NodeID) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool {
		predecessor := func(old Member) bool { return old.ID == replaces && awaits(&Member{Addr: old.Addr}, cert) }
		return m.ID == id && awaits(&m, cert) && (m.Name == "" || m.Name == name) && (replaces == 0 || slices.ContainsFunc(c.Members, predecessor))
	})
}

// Adopts reports whether a certificate that answers at the address of a member becomes the member's.
// A client on that machine may listen there while the member is down. So a member does not change to the
// certificate of a restricted client, or away from one in its own name. Its first one may be any, since a cluster of an
// earlier release must keep working. But a limited user does not take a seat that a restore has left vacant, unless
// the member has the user's name, or this server's own certificate is of such a user too.
func (c *Cluster) Adopts(m *Member, cert *Certificate) bool {
	switch {
	case c.Judge(cert) == Peer:
		return true
	case m.Subject == "":
		own, _ := strings.CutPrefix(c.Own, named(""))
		return !c.isLimited(cert.CommonName) || m.Started || !m.Restored || m.Name == cert.CommonName || c.isLimited(own)
	case cert.Barred, c.isLimited(cert.CommonName):
		return false
	}
	return !m.Started || m.Subject != named(m.Name)
}

// SharedNames returns the users without the role root whose certificates pass for those of members.
// allowed are the common names that the peer port is limited to, if it is.
func (c *Cluster) SharedNames(allowed []string) (names []string) {
	candidates := slices.Clone(allowed)
	if len(allowed) == 0 {
		subjects := []string{c.Own}
		for _, m := range c.Members {
			subjects = append(subjects, m.known())
		}
		for _, s := range subjects {
			if name, ok := strings.CutPrefix(s, named("")); ok {
				candidates = append(candidates, name)
			}
		}
	}
	slices.Sort(candidates)
	return slices.DeleteFunc(slices.Compact(candidates), func(name string) bool { return !c.isLimited(name) })
}
