package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

// ParsePeers reads name=address,… for a cluster that has Veche's own certificates, or not.
func ParsePeers(s string, ownKeys bool) ([]Peer, error) { return parsePeers(s, ownKeys, false) }

// ParseRestoredPeers reads name=address,… for a restore, which does not know the server's other settings.
func ParseRestoredPeers(s string) ([]Peer, error) { return parsePeers(s, false, true) }

// parsePeers reads name=address,… with the settings of this server.
func (c *Config) parsePeers(s string) ([]Peer, error) {
	return parsePeers(s, c.OwnKeys(), c.laxAddresses)
}

// parsePeers reads name=address,… A server with several URLs has its name before each, as for etcd,
// or before the first. anyHost admits 0.0.0.0, which set-ups of a single etcd often have.
func parsePeers(s string, ownKeys, anyHost bool) ([]Peer, error) {
	if err := cli.RefuseSecrets(s); err != nil {
		return nil, err
	}
	var peers []Peer
	urls := map[string][]endpoint.URL{}
	name := ""
	for part := range strings.SplitSeq(s, ",") {
		before, addr, named := strings.Cut(part, "=")
		switch {
		case strings.TrimSpace(part) == "":
			continue
		case named:
			name = strings.TrimSpace(before)
		case name != "" && strings.Contains(part, "://"):
			addr = part
		default:
			return nil, fmt.Errorf("%q must have the form name=host:port", part)
		}
		u, err := peerURL(name, strings.TrimSpace(addr), anyHost)
		if err != nil {
			return nil, err
		}
		switch {
		case urls[name] == nil:
			peers = append(peers, Peer{Name: name})
		case u.Scheme == "":
			return nil, fmt.Errorf("the name %q stands there twice", name)
		}
		if ownKeys && u.Scheme == endpoint.HTTP {
			u.Scheme = endpoint.HTTPS // such members speak nothing else
		}
		urls[name] = append(urls[name], u)
	}
	for k := range peers {
		p := &peers[k]
		p.Addr = endpoint.Record(urls[p.Name], ownKeys)
		if n := len(endpoint.First(p.Addr)); n > MaxAddressBytes {
			return nil, fmt.Errorf("the address of %s has %d bytes; at most %d are allowed", p.Name, n, MaxAddressBytes)
		}
		if at := slices.IndexFunc(peers[:k], func(q Peer) bool { return endpoint.Overlap(q.Addr, p.Addr) }); at >= 0 {
			return nil, fmt.Errorf("%s and %s have the same address %s", peers[at].Name, p.Name, p.Addr)
		}
	}
	switch {
	case len(peers) == 0:
		return nil, fmt.Errorf("%q must have the form name=host:port", s)
	case len(peers) > cli.MaxMembers:
		return nil, fmt.Errorf("it has %d servers; more than %d only make every write slower", len(peers), cli.MaxMembers)
	}
	return peers, nil
}

// peerURL reads one URL of the server with a name.
func peerURL(name, addr string, anyHost bool) (u endpoint.URL, err error) {
	if !GoodName(name) {
		return u, fmt.Errorf("the name %q cannot be used; a name has 1 to %d letters, digits, dots, dashes or underscores", name, MaxNameBytes)
	}
	urls, err := endpoint.Parse(addr)
	if err != nil {
		return u, fmt.Errorf("the address %q of %s: %w", addr, name, err)
	}
	u = urls[0]
	switch _, port := u.HostPort(); {
	case port == 0 && !u.IsSocket():
		return u, fmt.Errorf("the address %q of %s has port 0, which nobody can dial", addr, name)
	case everyAddress(u) && !anyHost:
		return u, fmt.Errorf("the address %q of %s is every address of a machine; name one that the others can dial", addr, name)
	}
	return u, nil
}

// Peer is one server of the initial cluster.
type Peer struct {
	Name string
	Addr string // host:port that the others dial
}

// FounderID returns the id that p has as a founder. One from DNS has no name.
func (p Peer) FounderID() raft.NodeID { return server.FounderID(cmp.Or(p.Name, p.Addr)) }

// Founders is the configuration that the servers of --initial-cluster found.
func Founders(peers []Peer) (c raft.Configuration) {
	for _, p := range peers {
		m := raft.Member{ID: p.FounderID(), Name: p.Name, PeerAddr: p.Addr}
		c.Members = append(c.Members, m)
		c.Voters = append(c.Voters, m.ID)
	}
	slices.Sort(c.Voters)
	slices.SortFunc(c.Members, func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	return c
}

// PeerNames lists the names with commas between.
func PeerNames(peers []Peer) string {
	text := ""
	for i, p := range peers {
		if i > 0 {
			text += ", "
		}
		text += p.Name
	}
	return text
}
