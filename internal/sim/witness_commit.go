package sim

import (
	"slices"
	"veche/raft"
	"veche/wal"
)

// event is called with every event of a core, after the writes of its turn.
func (w *witness) event(node int, e *raft.Event) {
	if w.foreign[node] {
		return
	}
	switch e.Kind {
	case raft.EventBecameLeader:
		w.elected(node, e.Node, e.Term)
	case raft.EventBecameCandidate:
		w.leads[node] = 0
		w.weak[vote{e.Node, e.Term}] = w.damaged[node]
	case raft.EventBecameFollower, raft.EventBecamePreCandidate:
		w.leads[node] = 0
	case raft.EventCommitted:
		w.commitsUpTo(node, e.Term, e.Index)
	case raft.EventRepaired:
		w.damaged[node] = false
	case raft.EventFault:
		w.must(false, NoFault, func() string { return name(node) + " halted" })
	}
}

func (w *witness) elected(node int, id raft.NodeID, term raft.Term) {
	before, found := w.leaders[term]
	w.must(!found || before == id, ElectionSafety, func() string {
		return Server(before) + " and " + Server(id) + " both lead term " + num(uint64(term))
	})
	w.leaders[term] = id
	w.leads[node] = term
	w.voted(id, term, id)
	hard := w.disk[node].hard
	w.must(hard.Term == term && w.storesVote(hard.Vote, id), VoteIsDurable, func() string {
		return Server(id) + " counts its own vote in term " + num(uint64(term)) + ", which is not on its disk"
	})
	c := w.mem[node].config()
	voted := func(voter raft.NodeID) bool {
		return w.votes[vote{voter, term}] == id || slices.Contains(w.earlier[vote{voter, term}], id)
	}
	all := !slices.ContainsFunc(c.config.Members, func(m raft.Member) bool { return !voted(m.ID) })
	w.must(all || agreed(c.config, func(voter raft.NodeID) bool { return voted(voter) && !w.weak[vote{voter, term}] }), ElectedByMajority, func() string {
		return Server(id) + " leads term " + num(uint64(term)) + " without the votes of a majority of " + describeConfig(c.config) + ", or of every member"
	})
	last := w.commit()
	if w.commits[last].by < term {
		w.complete(node, term, last)
	}
}

// complete checks that the leader of term has the committed entries up to i.
func (w *witness) complete(node int, term raft.Term, i raft.Index) {
	got, ok := w.mem[node].digestOf(i)
	w.must(ok && got == w.commits[i].prefix, LeaderCompleteness, func() string {
		return name(node) + " leads term " + num(uint64(term)) + " without entry " + num(uint64(i)) +
			", which was committed in term " + num(uint64(w.commits[i].by))
	})
}

// commitsUpTo is called when a leader reports that everything up to i is committed.
func (w *witness) commitsUpTo(node int, term raft.Term, i raft.Index) {
	m := &w.mem[node]
	w.must(i > w.committed[node], CommitNeverBack, func() string {
		return name(node) + " commits " + num(uint64(i)) + " after " + num(uint64(w.committed[node]))
	})
	w.committed[node] = max(w.committed[node], i)
	prefix, ok := m.digestOf(i)
	w.must(ok, CommitOnMajority, func() string { return name(node) + " commits entry " + num(uint64(i)) + ", beyond its own log" })
	if !ok {
		return
	}
	w.own[term] = w.own[term] || m.terms[i] == term
	if i <= w.commit() {
		w.must(prefix == w.commits[i].prefix, StateMachineSafety, func() string {
			return name(node) + " commits another entry " + num(uint64(i)) + " than was committed before"
		})
		return
	}
	w.must(w.heldByMajority(node, i, prefix), CommitOnMajority, func() string {
		return name(node) + " commits entry " + num(uint64(i)) + ", which is not on the disks of a majority of " + describeConfig(m.config().config)
	})
	last := w.commit()
	w.must(m.prefix[last] == w.commits[last].prefix, StateMachineSafety, func() string {
		return name(node) + " commits up to " + num(uint64(i)) + " with other entries before it than were committed"
	})
	for j := last + 1; j <= i; j++ {
		w.commits = append(w.commits, commitment{m.prefix[j], m.terms[j], term})
	}
	for _, c := range m.configs {
		if c.at > last && c.at <= i {
			w.configs = append(w.configs, c)
		}
	}
	for n, leads := range w.leads {
		if leads > term {
			w.complete(n, leads, i)
		}
	}
}

// heldByMajority reports whether the log up to i is on the disks of a majority, by a
// configuration that was in force at the leader in this turn. A damaged disk counts with
// what it held before.
func (w *witness) heldByMajority(leader int, i raft.Index, prefix uint64) bool {
	held := func(id raft.NodeID) bool {
		n := slot(id)
		if got, ok := w.disk[n].digestOf(i); ok && got == prefix && !w.damaged[n] {
			return true
		}
		for k := range w.before[n] {
			if got, ok := w.before[n][k].digestOf(i); ok && got == prefix {
				return true // it was when the leader counted it
			}
		}
		return false
	}
	for _, c := range w.mem[leader].configs {
		if (c.at >= w.began[leader] || c == w.mem[leader].config()) && agreed(c.config, held) {
			return true
		}
	}
	for _, c := range w.coming {
		if agreed(c, held) {
			return true
		}
	}
	return false
}

// brings is called, before the events of a turn, with its writes: their configurations are
// in force as soon as they are appended, and may already decide.
func (w *witness) brings(records []wal.Record) {
	w.coming = w.coming[:0]
	for k := range records {
		for i := range records[k].Write.Entries {
			if e := &records[k].Write.Entries[i]; e.Kind == raft.EntryConfig {
				c := new(raft.Configuration)
				if raft.DecodeConfiguration(e.Data, c) == nil {
					w.coming = append(w.coming, c)
				}
			}
		}
	}
}

// begins is called when a node begins a turn.
func (w *witness) begins(node int) { w.began[node] = w.mem[node].config().at }

// applies is called with every entry that node's state machine applies.
func (w *witness) applies(node int, e *raft.Entry) {
	if w.foreign[node] {
		return
	}
	at := w.applied[node]
	w.must(e.Index == at+1, StateMachineSafety, func() string {
		return name(node) + " applies entry " + num(uint64(e.Index)) + " after " + num(uint64(at))
	})
	w.must(e.Index <= w.commit(), StateMachineSafety, func() string {
		return name(node) + " applies entry " + num(uint64(e.Index)) + ", which no leader has committed"
	})
	if e.Index > w.commit() || at > w.commit() {
		return
	}
	w.must(chain(w.commits[at].prefix, e) == w.commits[e.Index].prefix, StateMachineSafety, func() string {
		return name(node) + " applies another entry " + num(uint64(e.Index)) + " than was committed"
	})
	w.applied[node] = e.Index
}

// result is called with the result of applying an entry. It reports whether this is the first
// time that the entry was applied.
func (w *witness) result(node int, i raft.Index, value uint64) (first bool) {
	if w.foreign[node] {
		return false
	}
	for raft.Index(len(w.answers)) <= i {
		w.answers = append(w.answers, answer{})
	}
	a := &w.answers[i]
	if !a.known {
		*a = answer{true, value}
		return true
	}
	w.must(a.value == value, StateMachineSafety, func() string {
		return name(node) + " gets another result from entry " + num(uint64(i)) + " than others got"
	})
	return false
}

// restored is called when node's state machine begins with a snapshot at i.
func (w *witness) restored(node int, i raft.Index) {
	if w.foreign[node] {
		return
	}
	w.must(i <= w.commit(), StateMachineSafety, func() string {
		return name(node) + " starts from a snapshot at " + num(uint64(i)) + ", which is not committed"
	})
	w.applied[node] = i
}

// name returns the name of the node with an index.
func name(node int) string { return Server(raft.NodeID(node + 1)) }

// knows reports whether a node's log has the committed entries up to i.
func (w *witness) knows(node int, i raft.Index) bool {
	got, ok := w.mem[node].digestOf(i)
	return i == 0 || ok && i <= w.commit() && got == w.commits[i].prefix
}
