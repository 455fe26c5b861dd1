package successor

import (
	"bytes"
	"slices"

	"veche/internal/consensus/replica"
	"veche/internal/consensus/survivor"
	"veche/internal/state/store"
	"veche/raft"
)

// Date is a time in microseconds since 1970. No cluster commits a million times a second, so
// revisions that have jumped to the date fall behind it, and the next jump passes them all. Dates
// stay below 2⁵³, which JSON keeps exactly, until 2255.
type Date int64

const (
	second Date = 1_000_000

	// The terms and revisions that a lost cluster may have used beyond the known ones: some for its
	// last moments, and more for each second of the data's age. Thousands of recoveries, each after
	// years, stay below what 64 bits hold.
	leastTerms, termsPerSecond         = 1_000_000, 10
	LeastRevisions, revisionsPerSecond = 1_000_000_000, 100_000
)

// Ahead returns by how much a new cluster raises the term and the revision of data that were saved
// at a date. The revision jumps to the present date. If the clock is behind the data, it rises at
// least by an estimate.
func Ahead(revision store.Revision, saved, now Date) (terms raft.Term, revisions int64) {
	age := int64(max(0, now-saved) / second)
	if revisions = int64(now) - int64(revision); revisions <= 0 || now < saved {
		revisions = max(revisions, LeastRevisions+age*revisionsPerSecond)
	}
	return raft.Term(leastTerms + age*termsPerSecond), revisions
}

// raises returns the commands that raise the revision by a number, which may be too large for one.
func raises(by int64) (commands [][]byte) {
	for ; by > 0; by -= store.RaiseMax {
		commands = append(commands, store.EncodeRaise(nil, &store.Raise{By: min(by, store.RaiseMax)}))
	}
	return commands
}

// Raising returns the entries after last that raise the revision, for a log that is written before
// its server runs. They are the first commands of a boot of self.
func Raising(by int64, last raft.Index, term raft.Term, self raft.NodeID, boot raft.Boot) (entries []raft.Entry) {
	for k, command := range raises(by) {
		data := replica.NthCommand(self, boot, uint64(k+1), command)
		entries = append(entries, raft.Entry{Index: last + 1 + raft.Index(k), Term: term, Kind: raft.EntryCommand, Data: data})
	}
	return entries
}

// Raised returns the sum of the raises in the entries after a snapshot. With the snapshot's revision
// it estimates that of the whole log, which is higher only by the writes in these entries.
func Raised(entries []raft.Entry, snapshot raft.Index) (sum store.Revision) {
	var seen [][]byte // a command that was sent to two leaders is applied once
	for _, e := range entries {
		command, err := replica.Command(e.Data)
		if err != nil || e.Kind != raft.EntryCommand || !store.DiscardsHistory(command) {
			continue
		}
		c, err := store.Decode(command)
		if err != nil || c.Raise == nil || slices.ContainsFunc(seen, func(data []byte) bool { return bytes.Equal(data, e.Data) }) {
			continue
		}
		if seen = append(seen, e.Data); e.Index > snapshot {
			sum += store.Revision(c.Raise.By)
		}
	}
	return sum
}

// Recovered returns the write that follows all entries of a survivor's disk. It makes self the only
// member of a successor of its cluster, and raises the revision by a positive number.
func Recovered(d *raft.Restored, self raft.Member, term raft.Term, boot raft.Boot, by int64) raft.Write {
	w := survivor.Found(d, self, term, nil, 0)
	w.Hard.Cluster = Inherit(w.Hard.Cluster, Number(d.Hard.Cluster))
	w.Entries = append(w.Entries[:1], Raising(by, w.Entries[0].Index, term, self.ID, boot)...)
	w.Commit = w.Entries[len(w.Entries)-1].Index // or it would answer with the old members until it leads
	return w
}
