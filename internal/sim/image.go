package sim

import "veche/raft"

// image is the log of a node or its disk. prefix[i] digests the entries 1..i, so that two
// logs agree up to i if and only if their prefix[i] do. It keeps the whole log, including
// what was cut or came as a snapshot.
type image struct {
	hard    raft.HardState
	prefix  []uint64
	terms   []raft.Term
	configs []placed // the first applies before any entry
}

// placed is a configuration and the index of its entry.
type placed struct {
	at     raft.Index
	config *raft.Configuration // never changed
}

func newImage(initial *raft.Configuration) image {
	return image{prefix: []uint64{0}, terms: []raft.Term{0}, configs: []placed{{0, initial}}}
}

func (m *image) last() raft.Index { return raft.Index(len(m.prefix) - 1) }

// ahead reports whether the log is more complete than another (§5.4.1).
func (m *image) ahead(o *image) bool {
	t, u := m.terms[m.last()], o.terms[o.last()]
	return t > u || t == u && m.last() > o.last()
}

// digestOf returns the prefix digest up to i, or false if the log ends before.
func (m *image) digestOf(i raft.Index) (uint64, bool) {
	if i > m.last() {
		return 0, false
	}
	return m.prefix[i], true
}

// config returns the configuration in force: the latest in the log (§6).
func (m *image) config() placed { return m.configs[len(m.configs)-1] }

// configAt returns the configuration in force at i.
func (m *image) configAt(i raft.Index) placed {
	k := len(m.configs) - 1
	for m.configs[k].at > i {
		k--
	}
	return m.configs[k]
}

// upTo returns a copy of the log up to i.
func (m *image) upTo(i raft.Index) image {
	k := len(m.configs)
	for m.configs[k-1].at > i {
		k--
	}
	return image{m.hard, append([]uint64(nil), m.prefix[:i+1]...), append([]raft.Term(nil), m.terms[:i+1]...),
		append([]placed(nil), m.configs[:k]...)}
}

func (m *image) clone() image { return m.upTo(m.last()) }

// note records one Write: enough to apply it to an image.
type note struct {
	seq     raft.Seq
	hard    raft.HardState
	change  bool // hard is set
	from    raft.Index
	prefix  []uint64
	terms   []raft.Term
	configs []placed
	first   *raft.Configuration // the configuration that the log begins with, or nil if it does not change
}

func (m *image) apply(n *note) {
	if n.first != nil {
		m.configs = append([]placed{{0, n.first}}, m.configs[1:]...)
	}
	if n.change {
		m.hard = n.hard
	}
	if len(n.prefix) == 0 {
		return
	}
	m.prefix = append(m.prefix[:n.from], n.prefix...)
	m.terms = append(m.terms[:n.from], n.terms...)
	k := len(m.configs)
	for m.configs[k-1].at >= n.from && k > 1 {
		k--
	}
	m.configs = append(m.configs[:k], n.configs...)
}

func (m *image) put(e *raft.Entry) {
	m.prefix, m.terms = append(m.prefix, chain(m.prefix[m.last()], e)), append(m.terms, e.Term)
	if c := new(raft.Configuration); e.Kind == raft.EntryConfig && raft.DecodeConfiguration(e.Data, c) == nil {
		m.configs = append(m.configs, placed{e.Index, c})
	}
}

// chain returns the digest of a prefix with one more entry.
func chain(prefix uint64, e *raft.Entry) uint64 {
	return digest(mix(prefix, uint64(e.Index)<<20^uint64(e.Term)<<4^uint64(e.Kind)), e.Data)
}

// agreed reports whether yes is true for a majority of the voters of a configuration, in
// both halves of a joint one (§6).
func agreed(c *raft.Configuration, yes func(raft.NodeID) bool) bool {
	for k, voters := range [2][]raft.NodeID{c.Voters, c.Outgoing} {
		n := 0
		for _, id := range voters {
			if yes(id) {
				n++
			}
		}
		if n <= len(voters)/2 && (k == 0 || len(voters) > 0) {
			return false
		}
	}
	return true
}

// votersOf returns the voters of a configuration, in both halves of a joint one.
func votersOf(c *raft.Configuration) (all nodeSet) {
	for _, voters := range [2][]raft.NodeID{c.Voters, c.Outgoing} {
		for _, id := range voters {
			all |= 1 << slot(id)
		}
	}
	return all
}

// overlap reports whether any two majorities of two configurations share a server: no set
// of servers decides in one of them while the rest decides in the other.
func overlap(a, b *raft.Configuration) bool {
	all := votersOf(a) | votersOf(b)
	for side := all; ; side = (side - 1) & all {
		in := func(id raft.NodeID) bool { return side.has(slot(id)) }
		out := func(id raft.NodeID) bool { return !side.has(slot(id)) }
		if agreed(a, in) && agreed(b, out) {
			return false
		}
		if side == 0 {
			return true
		}
	}
}
