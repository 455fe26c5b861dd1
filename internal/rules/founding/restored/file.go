package restored

import (
	"cmp"

	"veche/internal/state/store"
)

// A File is what members compare of the files that they were restored from.
type File struct {
	Origin   uint64 // the successor.Number of the cluster that had the data; 0 if it is not known
	Revision store.Revision
	Index    uint64 // of the last entry of that cluster's log in the data; 0 if it is not known
	Digest   uint64 // of the store
}

// An Order says how one file relates to another.
type Order uint8

// The orders. A file is Unrelated if it may have writes that the other lacks, and the reverse.
const (
	Same Order = iota
	Older
	Newer
	Unrelated
)

// Compare returns how f relates to g. Leases and users change without a revision, so the index
// decides between equal revisions.
func (f File) Compare(g File) Order {
	byRevision := cmp.Compare(f.Revision, g.Revision)
	byIndex := byRevision
	if f.Index != 0 && g.Index != 0 {
		byIndex = cmp.Compare(f.Index, g.Index)
	}
	switch {
	case byRevision == 0 && f.Digest == g.Digest:
		return Same
	case f.Origin != g.Origin || f.Origin == 0:
		return Unrelated
	case byRevision != 0 && byIndex != byRevision:
		return Unrelated // the histories have parted
	case byIndex < 0:
		return Older
	case byIndex > 0:
		return Newer
	}
	return Unrelated
}

// Within reports whether g has all that f has.
func (f File) Within(g File) bool {
	order := f.Compare(g)
	return order == Same || order == Older
}
