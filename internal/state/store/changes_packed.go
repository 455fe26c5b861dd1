package store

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
func (p *changePiece) open() []Change {
	if !packing || p.packed == nil {
		return p.changes
	}
	changes, kvs := make([]Change, p.packed.count), make([]KeyValue, p.packed.count)
	u, kept := unpacker(p.packed.bytes), p.packed.kept
	var at Revision
	var key, keys []byte
	for i := range changes {
		at += Revision(u.int())
		switch u.int() {
		case changeKept:
			changes[i], kept = Change{at, kept[0]}, kept[1:]
			continue
		case changePut:
			kvs[i] = nameOf(nil)
		}
		if key = u.keyAfter(key); len(key) > cap(keys)-len(keys) {
			keys = make([]byte, 0, len(key)*min(len(changes)-i, 64))
		}
		keys = append(keys, key...)
		kvs[i].Key, changes[i] = keys[len(keys)-len(key):len(keys):len(keys)], Change{at, &kvs[i]}
	}
	return changes
}
