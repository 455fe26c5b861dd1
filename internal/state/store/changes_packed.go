package store

import "slices"

// A full piece of the log is packed, so that it keeps no version in memory. It has for each change
//
//	the step of its revision · its kind · its key, as the difference to the one before
//
// Those who need the version of a put find it in the trees. A change of a long key keeps its version, which shares
// the memory of that key.
const (
	changePut = iota
	changeDelete
	changeKept
)

// packedChanges are the changes of a piece.
type packedChanges struct {
	bytes  []byte
	kept   []*KeyValue
	count  int
	newest Revision
}

// pack packs a piece, unless it is one large revision, in which readers search.
func (p *changePiece) pack() {
	if !packing || len(p.changes) > pieceChanges || p.sorted {
		return
	}
	b, all := make([]byte, 0, 16*pieceChanges), &packedChanges{count: len(p.changes)}
	var key []byte
	for _, c := range p.changes {
		switch b, all.newest = appendInt(b, c.Revision-all.newest), c.Revision; {
		case len(c.KV.Key) > packedKeyMax:
			b, all.kept = append(b, changeKept), append(all.kept, c.KV)
			continue
		case c.Deleted():
			b = append(b, changeDelete)
		default:
			b = append(b, changePut)
		}
		b, key = appendKeyAfter(b, c.KV.Key, key), c.KV.Key
	}
	all.bytes = append([]byte(nil), b...)
	p.packed, p.changes = all, nil
}

// open returns the changes of a piece.
func (p *changePiece) open() []Change { return p.between(0, forever) }

// between returns the changes of a piece from one revision up to another.
func (p *changePiece) between(from, upTo Revision) []Change {
	if !packing || p.packed == nil {
		return p.changes[position(p.changes, from):position(p.changes, upTo+1)]
	}
	var (
		changes []Change
		kvs     []KeyValue
		keys    []byte
		k       keyReader
	)
	u, kept, revision := unpacker(p.packed.bytes), p.packed.kept, Revision(0)
	for at, left := 0, p.packed.count; left > 0; left-- {
		step, next := u.int(at)
		if revision, at = revision+Revision(step), next+1; revision > upTo {
			break
		}
		var kv *KeyValue
		if u[next] == changeKept {
			kv, kept = kept[0], kept[1:]
		} else {
			at = k.nextKey(u, at)
		}
		if revision < from {
			continue
		}
		room := left // all of them, unless only some revisions are wanted
		if upTo < p.packed.newest {
			room = min(left, len(changes)+2)
		}
		if kv == nil {
			if len(kvs) == 0 {
				kvs = make([]KeyValue, room)
			}
			if k.length > cap(keys)-len(keys) {
				keys = make([]byte, 0, k.length*min(room, 64))
			}
			keys, kv, kvs = append(keys, k.key()...), &kvs[0], kvs[1:]
			if kv.Key = slices.Clip(keys[len(keys)-k.length:]); u[next] == changePut {
				*kv = nameOf(kv.Key)
			}
		}
		if changes == nil {
			changes = make([]Change, 0, room)
		}
		changes = append(changes, Change{revision, kv})
	}
	return changes
}
