package sim

import (
	"slices"

	"veche/raft"
)

// witness observes everything: what every node wrote, what every disk holds, the leaders,
// the votes, what is committed. It is informed of what nodes do and never calls a core,
// except for Confirmed.
type witness struct {
	broken  *Broken  // the first broken promise, which stops the world; nil if lawless
	found   []Broken // each broken promise once, in the order of breaking
	story   bool     // a reader sees each promise, so all that break in the last step are found
	twice   bool     // the rule of one vote in a term is left out
	lawless bool     // rules that safety depends on are left out, and the world does not stop

	mem       []image // by node: all writes, synced or not
	disk      []image // by node: synced writes
	pending   [][]note
	before    [][]image             // by node: what its disk held before it was wiped or damaged
	foreign   []bool                // by node: its disk belongs to an abandoned cluster
	strays    []bool                // by node: foreign, since the cluster has lost the entry that added it
	damaged   []bool                // by node: its disk lost what was confirmed, and is not repaired
	began     []raft.Index          // by node: the index of the configuration that was in force before the turn
	coming    []*raft.Configuration // those that the current turn appends
	leads     []raft.Term           // by node: the term it leads, 0 if none
	committed []raft.Index          // by node and run: the highest commit that it reported
	applied   []raft.Index          // by node and run

	leaders map[raft.Term]raft.NodeID
	votes   map[vote]raft.NodeID
	earlier map[vote][]raft.NodeID // the votes that later ones of the same term have replaced, if twice
	weak    map[vote]bool          // from a damaged disk, which counts only if every member votes so
	seen    [][]seenEntry          // by index: every entry that was ever there
	commits []commitment           // by index
	configs []placed               // committed
	own     map[raft.Term]bool     // terms in which the leader has committed an entry of its own
	answers []answer               // by index: the result where it was applied first
	cluster raft.ClusterID         // the current one
	anew    raft.Term              // the first term of a recovered cluster
	removed []raft.NodeID          // from the clusters before it, whose members may still tell them so
}

type answer struct {
	known bool
	value uint64
}

type vote struct {
	node raft.NodeID
	term raft.Term
}

type seenEntry struct {
	term   raft.Term
	prefix uint64
	kind   raft.EntryKind
	op     uint64 // the operation of a command
}

type commitment struct {
	prefix uint64
	term   raft.Term // of the entry
	by     raft.Term // the term of the leader that committed it
}

// newWitness returns the witness of a world with so many nodes, whose logs begin with the
// initial configuration.
func newWitness(nodes int, initial *raft.Configuration) *witness {
	w := &witness{
		mem: make([]image, nodes), disk: make([]image, nodes), pending: make([][]note, nodes), before: make([][]image, nodes),
		damaged: make([]bool, nodes), foreign: make([]bool, nodes), strays: make([]bool, nodes), began: make([]raft.Index, nodes),
		leads: make([]raft.Term, nodes), committed: make([]raft.Index, nodes),
		applied: make([]raft.Index, nodes),
		leaders: map[raft.Term]raft.NodeID{}, votes: map[vote]raft.NodeID{}, weak: map[vote]bool{}, own: map[raft.Term]bool{},
		seen: make([][]seenEntry, 1), commits: make([]commitment, 1), answers: make([]answer, 1),
		configs: []placed{{0, initial}}, earlier: map[vote][]raft.NodeID{},
	}
	for i := range nodes {
		w.mem[i], w.disk[i] = newImage(initial), newImage(initial)
	}
	return w
}

// must records a broken promise unless ok is true. The world stops on the first after the
// step, unless rules are left out: then it continues, to see what else breaks.
func (w *witness) must(ok bool, what Invariant, how func() string) {
	known := func(b Broken) bool { return b.Invariant == what }
	if ok || w.broken != nil && !w.story || slices.ContainsFunc(w.found, known) {
		return
	}
	w.found = append(w.found, Broken{what, how()})
	if !w.lawless {
		w.broken = &w.found[0]
	}
}

func (w *witness) commit() raft.Index { return raft.Index(len(w.commits) - 1) }

// wrote is called with every Write of a core. led is the term that the node led both before
// and after the turn, or 0.
func (w *witness) wrote(node int, wr *raft.Write, led raft.Term) {
	m := &w.mem[node]
	if w.foreign[node] {
		w.checkForeign(node, wr)
		return
	}
	n := note{seq: wr.Seq, change: wr.HardChanged, hard: wr.Hard}
	w.founds(wr, &n)
	if len(wr.Entries) > 0 {
		n.from = wr.Entries[0].Index
		w.must(n.from >= 1 && n.from <= m.last()+1, LogMatching, func() string {
			return name(node) + " leaves a gap: it writes entry " + num(uint64(n.from)) + " after " + num(uint64(m.last()))
		})
		if n.from < 1 || n.from > m.last()+1 {
			return
		}
		if led != 0 {
			w.must(n.from == m.last()+1, LeaderAppendOnly, func() string {
				return name(node) + " leads term " + num(uint64(led)) + " and overwrites its own entry " + num(uint64(n.from))
			})
		}
		w.must(n.from > w.committed[node], CommitNeverBack, func() string {
			return name(node) + " overwrites entry " + num(uint64(n.from)) + ", which it knows to be committed"
		})
		n.prefix = make([]uint64, 0, len(wr.Entries))
		n.terms = make([]raft.Term, 0, len(wr.Entries))
		prefix := m.prefix[n.from-1]
		for i := range wr.Entries {
			e := &wr.Entries[i]
			prefix = chain(prefix, e)
			n.prefix = append(n.prefix, prefix)
			n.terms = append(n.terms, e.Term)
			w.stands(node, e, prefix)
			if e.Kind == raft.EntryConfig {
				w.reconfigures(node, e, &n, led)
			}
		}
	}
	if wr.Snapshot != nil {
		w.records(node, wr.Snapshot, &n)
	}
	m.apply(&n)
	w.pending[node] = append(w.pending[node], n)
}

// founds records the configuration with which a log begins.
func (w *witness) founds(wr *raft.Write, n *note) {
	if wr.Cut != nil && wr.Cut.Index == 0 {
		first := wr.Cut.Config.Clone()
		n.first = &first
	}
}

// joins checks, when a disk becomes part of a cluster, that no other disk is part of
// another one.
func (w *witness) joins(node int) {
	d := &w.disk[node]
	if w.foreign[node] || d.hard.Standing != raft.Admitted || d.hard.Cluster == w.cluster || d.hard.Cluster == (raft.ClusterID{}) {
		return
	}
	for k := range w.disk {
		o := &w.disk[k]
		w.must(w.foreign[k] || o.hard.Standing.Blank() || o.hard.Cluster == d.hard.Cluster, OneCluster, func() string {
			return name(node) + " belongs to another cluster than " + name(k)
		})
	}
	w.cluster, w.configs[0].config = d.hard.Cluster, d.configs[0].config
}

// belongs reports whether a disk may vote in the cluster, or will as soon as the node
// learns that its founding is complete.
func (w *witness) belongs(node int) bool {
	h := &w.disk[node].hard
	return h.Cluster == w.cluster && (h.Standing == raft.Admitted || h.Standing == raft.Pledged)
}

// reconfigures records a configuration, and checks the leader that appends it: one change
// at a time, and each compatible with the one before (§6).
func (w *witness) reconfigures(node int, e *raft.Entry, n *note, led raft.Term) {
	next := new(raft.Configuration)
	w.must(raft.DecodeConfiguration(e.Data, next) == nil, LogMatching, func() string {
		return name(node) + " stores a configuration at " + num(uint64(e.Index)) + " that cannot be read"
	})
	before := w.mem[node].configAt(n.from - 1)
	if k := len(n.configs); k > 0 {
		before = n.configs[k-1]
	}
	n.configs = append(n.configs, placed{e.Index, next})
	if led == 0 {
		return
	}
	w.must(overlap(before.config, next), ConfigsOverlap, func() string {
		return name(node) + " changes from " + describeConfig(before.config) + " to " + describeConfig(next)
	})
	w.must(before.at <= w.commit() && w.own[led], ChangeInTurn, func() string {
		return name(node) + " appends the configuration " + num(uint64(e.Index)) + " in term " + num(uint64(led)) + " behind the one at " +
			num(uint64(before.at)) + ", and " + num(uint64(w.commit())) + " is committed"
	})
	w.must(next.Floor == before.config.Floor || next.Floor > before.config.Floor && len(next.Below(next.Floor)) == 0, FloorIsKept, func() string {
		return name(node) + " lowers the floor, or raises it above the level of a member"
	})
	w.must(len(next.Outgoing) == 0 || len(before.config.Outgoing) > 0 || before.config.Level() >= raft.LevelJoint, LevelIsKept, func() string {
		return name(node) + " appends " + describeConfig(next) + ", but the level of the cluster is " + num(uint64(before.config.Level()))
	})
}

// describeConfig returns the voters and learners: "S1 S2 S3 with S1 S2 S4, learners S5".
func describeConfig(c *raft.Configuration) string {
	list := func(ids []raft.NodeID) string {
		out := ""
		for k, id := range ids {
			if k > 0 {
				out += " "
			}
			out += Server(id)
		}
		return out
	}
	s := list(c.Voters)
	if len(c.Outgoing) > 0 {
		s += " with " + list(c.Outgoing)
	}
	if len(c.Learners) > 0 {
		s += ", learners " + list(c.Learners)
	}
	return s
}

// records is called with every snapshot that a write records. If its index is not in the
// log, the log begins behind it: then what stands before it is what was committed.
func (w *witness) records(node int, at *raft.Base, n *note) {
	m := &w.mem[node]
	w.must(at.Index <= w.commit(), StateMachineSafety, func() string {
		return name(node) + " records a snapshot at " + num(uint64(at.Index)) + ", which is not committed"
	})
	if at.Index > w.commit() {
		return
	}
	k := len(w.configs) - 1
	for w.configs[k].at > at.Index {
		k--
	}
	// The log of a server that has joined begins with a later committed configuration, until its first entry of one.
	recorded := func(p placed) bool { return sameConfig(&at.Config, p.config) }
	inForce := recorded(w.configs[k]) || k == 0 && slices.ContainsFunc(w.configs, recorded)
	w.must(inForce && at.Term == w.commits[at.Index].term, SnapshotIsTrue, func() string {
		return name(node) + " records a snapshot at " + num(uint64(at.Index)) + " of term " + num(uint64(at.Term)) + " with " + describeConfig(&at.Config) +
			", but entry " + num(uint64(at.Index)) + " is of term " + num(uint64(w.commits[at.Index].term)) + ", and " + describeConfig(w.configs[k].config) + " is in force there"
	})
	if at.Index <= m.last() && m.terms[at.Index] == at.Term {
		return
	}
	n.from = 1
	n.configs = append([]placed(nil), w.configs[1:k+1]...)
	for i := raft.Index(1); i <= at.Index; i++ {
		n.prefix = append(n.prefix, w.commits[i].prefix)
		n.terms = append(n.terms, w.commits[i].term)
	}
	w.committed[node] = max(w.committed[node], at.Index)
}

func sameConfig(a, b *raft.Configuration) bool {
	return string(raft.AppendConfiguration(nil, a)) == string(raft.AppendConfiguration(nil, b))
}

// stands checks Log Matching: an index and a term name one entry, and one log
// before it.
func (w *witness) stands(node int, e *raft.Entry, prefix uint64) {
	for raft.Index(len(w.seen)) <= e.Index {
		w.seen = append(w.seen, nil)
	}
	for _, s := range w.seen[e.Index] {
		if s.term == e.Term && s.prefix == prefix {
			return
		}
		w.must(s.term != e.Term, LogMatching, func() string {
			return name(node) + " has an entry " + num(uint64(e.Index)) + " of term " + num(uint64(e.Term)) +
				" with another content or another log before it than others have"
		})
	}
	w.seen[e.Index] = append(w.seen[e.Index], seenEntry{e.Term, prefix, e.Kind, opOf(e)})
}

// synced is called when the node's disk holds every write up to seq.
func (w *witness) synced(node int, seq raft.Seq) {
	done := 0
	for i := range w.pending[node] {
		if w.pending[node][i].seq > seq {
			break
		}
		w.disk[node].apply(&w.pending[node][i])
		done++
	}
	w.joins(node)
	rest := copy(w.pending[node], w.pending[node][done:])
	clear(w.pending[node][rest:])
	w.pending[node] = w.pending[node][:rest]
}

// restarted is called with what a disk holds after a restart. It checks that this is all
// that was synced and perhaps some of the writes after it, in order; or a prefix of that,
// if the disk is marked as damaged, which it may be only if it has rotted.
func (w *witness) restarted(node int, got *raft.Restored, rotted bool) {
	if w.foreign[node] {
		return
	}
	try, found := w.imageOf(node, got, false)
	if !found {
		try, found = w.imageOf(node, got, true)
	}
	w.must(found, DiskRemembers, func() string {
		return name(node) + " was synced with term " + num(uint64(w.disk[node].hard.Term)) + ", vote " + Server(w.disk[node].hard.Vote) +
			" and " + num(uint64(w.disk[node].last())) + " entries, and came up with term " + num(uint64(got.Hard.Term)) + ", vote " +
			Server(got.Hard.Vote) + " and entries up to " + num(uint64(got.Cut.Index)+uint64(len(got.Entries)))
	})
	w.must(!found || !lossy(&try, got) || rotted, DiskRemembers, func() string {
		return name(node) + " has lost what was synced, though no bit of its disk has changed"
	})
	if found && lossy(&try, got) {
		w.remember(node, try)
		try = w.below(&try, got.Cut.Index)
		if first := got.Cut.Config.Clone(); got.Cut.Index == 0 && len(first.Members) > 0 {
			try.configs[0].config = &first // of the lost snapshot: removed servers are no members any more
		}
		try.hard = got.Hard
		for k := range got.Entries {
			try.put(&got.Entries[k])
		}
	}
	w.damaged[node] = w.damaged[node] || got.Damaged && got.Hard.Standing == raft.Admitted || got.Hard.Standing == raft.Damaged
	// The disk may hold more than was confirmed, which counts from now on.
	w.mem[node], w.disk[node] = try.clone(), try
	// A newcomer to a cluster that was given up may have written that in its last moment.
	w.foreign[node] = w.anew > 0 && try.hard.Standing == raft.Fresh && try.hard.Cluster != (raft.ClusterID{}) && try.hard.Cluster != w.cluster
	w.joins(node)
	w.pending[node] = w.pending[node][:0]
	w.leads[node], w.committed[node], w.applied[node] = 0, 0, 0
	if !w.damaged[node] {
		w.committed[node] = min(got.Commit, try.last())
	}
}

// imageOf returns what was synced and those of the writes after it that a disk holds, and
// whether there are such. lost says whether the disk must lack a part of it.
func (w *witness) imageOf(node int, got *raft.Restored, lost bool) (try image, found bool) {
	try = w.disk[node].clone()
	fits := func() bool { return lossy(&try, got) == lost && w.holds(&try, got) }
	found = fits()
	for i := 0; !found && i < len(w.pending[node]); i++ {
		try.apply(&w.pending[node][i])
		found = fits()
	}
	return try, found
}

// remember keeps what a disk has lost: a leader may have counted it before.
func (w *witness) remember(node int, m image) {
	w.before[node] = append(w.before[node], m)
}

// wiped is called when the node's disk was replaced by an empty one.
func (w *witness) wiped(node int) {
	w.remember(node, w.disk[node])
	w.mem[node], w.disk[node] = newImage(w.configs[0].config), newImage(w.configs[0].config)
	w.pending[node] = nil
}

// recovered is called when the survivor node has become a cluster of its own: what it holds
// is committed, and the other disks of the old cluster are foreign. It returns the same as
// loses.
func (w *witness) recovered(node int) (agree raft.Index, lost []uint64) {
	m := &w.disk[node]
	w.removed = append(w.removed, w.configs[len(w.configs)-1].config.Removed...)
	agree, lost = w.loses(m)
	for i := agree + 1; i <= m.last(); i++ {
		w.commits = append(w.commits, commitment{m.prefix[i], m.terms[i], m.hard.Term})
	}
	w.configs, w.anew = slices.Clone(m.configs), m.hard.Term
	for k := range w.disk {
		w.before[k] = nil
		w.foreign[k] = k != node && w.disk[k].hard.Cluster != raft.ClusterID{}
	}
	return agree, lost
}

// outlived is called when all members have elected node though disks are damaged. Whatever
// was committed and still exists must be in its log; the rest is lost.
func (w *witness) outlived(node int, nodes []node) (agree raft.Index, lost []uint64) {
	was := w.commits
	agree, lost = w.loses(&w.mem[node])
	if agree == 0 { // a new log begins, perhaps with the configuration of a lost snapshot
		w.configs[0] = w.mem[node].configs[0]
	}
	if int(agree)+1 == len(was) {
		return agree, nil
	}
	c := w.mem[node].config().config
	for k := range w.disk { // no member of c can know those that only lost entries have added
		got, ok := w.disk[k].digestOf(agree + 1)
		if _, member := c.Member(nodes[k].id); !member && ok && got == was[agree+1].prefix {
			w.foreign[k], w.strays[k] = true, true
		}
	}
	for _, m := range c.Members {
		for _, o := range [2]*image{&w.mem[slot(m.ID)], &w.disk[slot(m.ID)]} {
			got, ok := o.digestOf(agree + 1)
			w.must(!ok || got != was[agree+1].prefix, LeaderCompleteness, func() string {
				return name(node) + " is elected by all without entry " + num(uint64(agree+1)) + ", which was committed, and " + Server(m.ID) + " has it"
			})
		}
	}
	return agree, lost
}

// loses is called with the most complete log that is left. It returns up to which index
// this is what was committed, and the operations whose entries stood behind.
func (w *witness) loses(m *image) (agree raft.Index, lost []uint64) {
	for agree = min(w.commit(), m.last()); m.prefix[agree] != w.commits[agree].prefix; {
		agree--
	}
	if agree == w.commit() && agree == m.last() {
		return agree, nil
	}
	for i := agree + 1; int(i) < len(w.seen); i++ {
		for _, s := range w.seen[i] {
			if s.op > 0 {
				lost = append(lost, s.op)
			}
		}
	}
	w.commits = w.commits[:agree+1]
	w.answers = w.answers[:min(len(w.answers), int(agree+1))]
	k := len(w.configs)
	for w.configs[k-1].at > agree {
		k--
	}
	w.configs = w.configs[:k]
	return agree, lost
}

// checkForeign checks that a disk of an abandoned cluster stays with it.
func (w *witness) checkForeign(node int, wr *raft.Write) {
	if w.strays[node] {
		return
	}
	w.must(!wr.HardChanged || wr.Hard.Cluster != w.cluster, OneCluster, func() string {
		return name(node) + " went over to the cluster that was recovered without it"
	})
	for k := range wr.Entries {
		w.must(wr.Entries[k].Term < w.anew, OneCluster, func() string {
			return name(node) + " takes the log of the cluster that was recovered without it"
		})
	}
}

// replaced is called when node has become another server, which has never run.
func (w *witness) replaced(node int) {
	w.mem[node], w.disk[node] = newImage(w.configs[0].config), newImage(w.configs[0].config)
	w.pending[node], w.before[node], w.damaged[node], w.foreign[node], w.strays[node] = nil, nil, false, false, false
	w.began[node], w.leads[node], w.committed[node], w.applied[node] = 0, 0, 0, 0
}

// lossy reports whether a disk is marked as having lost something that the image has.
func lossy(m *image, got *raft.Restored) bool {
	return got.Damaged || got.Hard.Standing == raft.Damaged && m.hard.Standing != raft.Damaged
}

// holds reports whether a restored log is the image, or, for a damaged disk, a prefix of
// what it was at some time: entries that were replaced behind the damage come back.
func (w *witness) holds(m *image, got *raft.Restored) bool {
	last := got.Cut.Index + raft.Index(len(got.Entries))
	hard := m.hard
	if lossy(m, got) && got.Hard.Standing == raft.Damaged {
		hard.Standing = raft.Damaged
	}
	if got.Hard != hard || int(last) >= len(w.seen) || last != m.last() && !lossy(m, got) {
		return false
	}
	prefix, begins := m.digestOf(got.Cut.Index)
	if !begins && got.Cut.Index <= w.commit() {
		prefix = w.commits[got.Cut.Index].prefix // see below
	}
	for i := range got.Entries {
		prefix = chain(prefix, &got.Entries[i])
	}
	return last <= m.last() && prefix == m.prefix[last] || lossy(m, got) && slices.ContainsFunc(w.seen[last], func(s seenEntry) bool { return s.prefix == prefix })
}

// below returns the log up to a snapshot. If the log ends before, the rest is what was
// committed: a damaged log may begin with a snapshot that had just been fetched.
func (w *witness) below(m *image, cut raft.Index) image {
	if cut <= m.last() || cut > w.commit() {
		return m.upTo(min(cut, m.last()))
	}
	n := newImage(w.configs[0].config)
	for _, c := range w.commits[1 : cut+1] {
		n.prefix, n.terms = append(n.prefix, c.prefix), append(n.terms, c.term)
	}
	for _, c := range w.configs[1:] {
		if c.at <= cut {
			n.configs = append(n.configs, c)
		}
	}
	return n
}

// sent is called with every message that leaves node. wrote reports whether the same turn
// also wrote: then the log may have moved on after what m acknowledges.
func (w *witness) sent(node int, m *raft.Message, wrote bool) {
	if w.foreign[node] {
		return
	}
	d := &w.disk[node]
	switch {
	case m.Kind == raft.KindVoteReply && m.VoteReply.Granted && !m.VoteReply.Pre:
		w.voted(m.From, m.Term, m.To)
		stored := d.hard.Term > m.Term || d.hard.Term == m.Term && w.storesVote(d.hard.Vote, m.To)
		w.must(stored, VoteIsDurable, func() string {
			return Server(m.From) + " sends " + Server(m.To) + " its vote in term " + num(uint64(m.Term)) + ", but its disk holds term " +
				num(uint64(d.hard.Term)) + " and vote " + Server(d.hard.Vote)
		})
		w.must(!d.hard.Standing.Blank(), FreshIsSilent, func() string { return Server(m.From) + " votes with an empty disk" })
		w.weak[vote{m.From, m.Term}] = m.VoteReply.Damaged
		w.must(d.hard.Standing == raft.Admitted && !w.damaged[node] || m.VoteReply.Damaged, DamagedIsSilent, func() string {
			return Server(m.From) + " votes with a damaged disk, as if it counted"
		})
	case m.Kind == raft.KindAppendReply && !m.AppendReply.Rejected && m.AppendReply.Match > 0:
		match := m.AppendReply.Match
		onDisk, ok := d.digestOf(match)
		inMem, _ := w.mem[node].digestOf(match)
		w.must(ok && (wrote || onDisk == inMem), AckIsDurable, func() string {
			return Server(m.From) + " acknowledges entry " + num(uint64(match)) + " to " + Server(m.To) + ", but its disk has it only up to " + num(uint64(d.last()))
		})
		w.must(!d.hard.Standing.Blank(), FreshIsSilent, func() string { return Server(m.From) + " acknowledges with an empty disk" })
		w.must(d.hard.Standing == raft.Admitted && !w.damaged[node] || m.AppendReply.Uncounted, DamagedIsSilent, func() string {
			return Server(m.From) + " acknowledges with a damaged disk, as if it counted"
		})
	}
}

// storesVote reports whether a disk that holds stored has recorded a vote for the server. If servers may vote twice
// in a term, a later vote replaces the earlier one.
func (w *witness) storesVote(stored, server raft.NodeID) bool {
	return stored == server || w.twice && stored != 0
}

// voted checks that a node votes once per term, whatever happened to its disk.
func (w *witness) voted(node raft.NodeID, term raft.Term, to raft.NodeID) {
	before, found := w.votes[vote{node, term}]
	w.must(!found || before == to, VoteOncePerTerm, func() string {
		return Server(node) + " voted for " + Server(before) + " in term " + num(uint64(term)) + " and now votes for " + Server(to)
	})
	if w.twice && found && before != to {
		w.earlier[vote{node, term}] = append(w.earlier[vote{node, term}], before)
	}
	w.votes[vote{node, term}] = to
}
