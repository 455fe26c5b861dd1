package zoocfg

import (
	"cmp"
	"crypto"
	"fmt"
	"maps"
	"slices"
	"strings"

	"veche/internal/protocols/zkauth"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// pathsMax limits the paths on a line, since one ACL may be on a million nodes.
const pathsMax = 20

// nodes counts nodes, and keeps the first paths.
type nodes struct {
	count int
	paths []string
	last  string
}

func (n *nodes) add(path string) {
	if path = cmp.Or(path, "/"); path == n.last {
		return
	}
	if n.count, n.last = n.count+1, path; n.count <= pathsMax {
		n.paths = append(n.paths, fmt.Sprintf("%.200q", path))
	}
}

func (n *nodes) String() string {
	text := "at " + strings.Join(n.paths, ", ")
	if n.count > pathsMax {
		text += fmt.Sprintf(" and %d more", n.count-pathsMax)
	}
	return text
}

// A grantee is whom an entry of an ACL names, without any part that may be a secret.
type grantee struct {
	scheme, name string
	hashSize     int // of a digest
	served       bool
}

func granteeOf(e zkwire.ACL) grantee {
	g := grantee{scheme: e.Scheme, served: znode.Serves(e)}
	switch e.Scheme {
	case znode.SchemeDigest:
		if name, _, found := strings.Cut(e.ID, ":"); found {
			g.name, g.hashSize = name, zkauth.HashSize(e.ID)
		}
	case znode.SchemeIP, znode.SchemeSASL, znode.SchemeX509:
		g.name = e.ID
	}
	return g
}

// A survey is what a tree shows of the settings that it needs.
type survey struct {
	grants    map[grantee]*nodes
	hashSizes map[int]int // the number of digests with each size
	protected nodes       // that not everybody may read
	timed     nodes       // with a TTL
	quotas    []string
	large     nodes
	largest   int64
}

func surveyOf(t *znode.Tree) *survey {
	s := &survey{grants: map[grantee]*nodes{}, hashSizes: map[int]int{}}
	var acl znode.ACL
	var grants []*nodes // of acl, which neighbours mostly share
	readable := true
	for r := range t.Records {
		if r.ACL != acl {
			acl, grants, readable = r.ACL, grants[:0], r.ACL.Allows(nil, zkwire.PermRead)
			for _, e := range acl.List() {
				g := granteeOf(e)
				s.grants[g] = cmp.Or(s.grants[g], new(nodes))
				grants = append(grants, s.grants[g])
			}
		}
		for _, n := range grants {
			n.add(r.Path)
		}
		if r.TTL > 0 {
			s.timed.add(r.Path)
		}
		if !readable {
			s.protected.add(r.Path)
		}
		if s.largest = max(s.largest, int64(len(r.Data))); len(r.Data) > zkwire.FrameMax {
			s.large.add(r.Path)
		}
		above, isLimit := strings.CutSuffix(r.Path, "/zookeeper_limits")
		if path, isQuota := strings.CutPrefix(above, "/zookeeper/quota/"); isLimit && isQuota {
			s.quotas = append(s.quotas, fmt.Sprintf("%.200q of %.200q", r.Data, "/"+path))
		}
	}
	for g, n := range s.grants {
		s.hashSizes[g.hashSize] += n.count
	}
	return s
}

// entries lists the quotas, and the entries of ACLs that depend on a flag or change their meaning. hash is 0 if ZooKeeper's is not served.
func (a *advice) entries(hash crypto.Hash) {
	for _, g := range slices.SortedFunc(maps.Keys(a.tree.grants), func(x, y grantee) int {
		return cmp.Or(cmp.Compare(x.scheme, y.scheme), cmp.Compare(x.name, y.name), cmp.Compare(x.hashSize, y.hashSize))
	}) {
		if k, consequence := a.consequence(g, hash); consequence != "" {
			a.say(k, "the ACL entry %.200q %s (%v)", strings.TrimSuffix(g.scheme+":"+g.name, ":"), consequence, a.tree.grants[g])
		}
	}
	for _, quota := range a.tree.quotas {
		a.say(differs, "the quota %s is kept, but writes beyond it are neither refused nor logged", quota)
	}
}

// behaviours lists the nodes that Veche treats differently with any flags.
func (a *advice) behaviours() {
	if a.tree.protected.count > 0 {
		a.say(differs, "exists gets NoAuth from a node that the client may not read, as in ZooKeeper 3.9. ZooKeeper 3.8.0 returns its Stat (%v)", &a.tree.protected)
	}
	if a.tree.timed.count > 0 {
		a.say(differs, "a node goes within about a second after its TTL, where ZooKeeper takes up to a minute (%v)", &a.tree.timed)
	}
}

// consequence returns what becomes of the entries for a grantee, or "" if they work as before.
func (a *advice) consequence(g grantee, hash crypto.Hash) (kind, string) {
	digest := g.scheme == znode.SchemeDigest
	switch {
	case !g.served:
		return needed, "is kept and grants nothing, since Veche cannot match it. Give its clients another entry"
	case digest && (hash == 0 || zkauth.AlgorithmsOf(g.hashSize) == ""):
		return needed, "grants nothing, since it has no hash of an algorithm that is served. Set it again if it is in use"
	case digest && g.hashSize != hash.Size():
		return needed, fmt.Sprintf("grants nothing, since it has a hash of %s, and --zookeeper-digest-algorithm is %v. Change that flag, or set the entry again", zkauth.AlgorithmsOf(g.hashSize), hash)
	case digest && hash != crypto.SHA1:
		return settled, "grants nothing without --zookeeper-digest-algorithm"
	case g.scheme == znode.SchemeSASL && a.users[g.name] == "":
		return needed, "locks that user out until --zookeeper-jaas has a password for the name; Kerberos is not served"
	case g.scheme == znode.SchemeX509 && !a.certifies:
		return needed, "grants nothing without --listen-zookeeper-tls and --trusted-ca-file"
	case g.scheme == znode.SchemeIP && strings.Contains(g.name, ":"):
		return opens, "lets in those clients of IPv6, which an older ZooKeeper does not"
	}
	return differs, ""
}
