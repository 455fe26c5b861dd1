package survivor

import (
	"slices"

	"veche/raft"
)

// ForgedTerm is beyond what elections reach: a server on which it is found was sent it.
const ForgedTerm = 1 << 61

// Configuration returns the configuration in force on a disk, and whether there is one.
func Configuration(d *raft.Restored) (c raft.Configuration, found bool) {
	if len(d.Cut.Config.Members) > 0 {
		c, found = d.Cut.Config, true
	}
	if d.Snapshot.Index > d.Cut.Index {
		c, found = d.Snapshot.Config, true
	}
	for k := range d.Entries {
		e := &d.Entries[k]
		var next raft.Configuration
		if e.Kind == raft.EntryConfig && e.Index > d.Snapshot.Index && raft.DecodeConfiguration(e.Data, &next) == nil {
			c, found = next, true
		}
	}
	return c, found
}

// Last returns the index and the term with which the log on a disk ends.
func Last(d *raft.Restored) (raft.Index, raft.Term) {
	if n := len(d.Entries); n > 0 {
		return d.Entries[n-1].Index, d.Entries[n-1].Term
	}
	return d.Cut.Index, d.Cut.Term
}

// Term returns the current term on a disk, or that of its last entry if the current one is beyond
// ForgedTerm. If that is, too, the disk cannot be recovered.
func Term(d *raft.Restored) raft.Term {
	if d.Hard.Term <= ForgedTerm {
		return d.Hard.Term
	}
	_, term := Last(d)
	return term
}

// Found returns the write that follows all entries of a disk, and makes self the only member of a
// new cluster in term. first is the data of the cluster's first command, and level the feature
// level that it needs, or 0. The id of the cluster follows from self.Incarnation.
func Found(d *raft.Restored, self raft.Member, term raft.Term, first []byte, level raft.Level) raft.Write {
	old, _ := Configuration(d)
	last, _ := Last(d)
	hard, alone := raft.FoundAlone(self, term, d.Skips(old.Skipped))
	alone.Floor = max(old.Floor, level)
	return raft.Write{HardChanged: true, Hard: hard, Entries: []raft.Entry{
		{Index: last + 1, Term: term, Kind: raft.EntryConfig, Data: raft.AppendConfiguration(nil, &alone)},
		{Index: last + 2, Term: term, Kind: raft.EntryCommand, Data: first}}}
}

// Embedded reports whether a disk is that of a program that embeds the library, whose commands are
// not those of a server. Such a cluster has no token, and none of its members has a client address.
func Embedded(token string, d *raft.Restored) bool {
	c, _ := Configuration(d)
	return token == "" && !slices.ContainsFunc(c.Members, func(m raft.Member) bool { return m.ClientAddr != "" })
}
