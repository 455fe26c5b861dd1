package values

import (
	"github.com/cespare/xxhash/v2"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
)

// A member that was down may have the last copy of a value, but not on disk under the id that the others
// use. The copy may be in its memory or its log, or belong to an older version, since a put can keep a key's
// value. A snapshot from a peer replaces all of these. So a transfer stores a placeholder only for a value of
// which the member has no copy either. The copy is then durable before the snapshot is.

// A local is what a member has of a value.
type local struct {
	value   []byte // nil if there is no intact copy
	onDisk  bool   // value is from there
	needed  bool   // the member's store has the version
	unknown bool   // the member may yet get or find the value
}

// lookUp searches the disk and the store for a value. view calls a function while no entry is being applied.
func (d *Disk) lookUp(id store.ValueID, view func(func())) (l local) {
	view(func() { // first, since an entry that is applied later may put the value
		l = local{value: d.otherCopy(id), needed: d.store.VersionOf(id) != nil, unknown: d.store.Revision() < id.Revision()}
	})
	if value, err := d.read(id); err == nil {
		l.value, l.onDisk = value, true
	} else if err != errMismatch && err != ErrMissing { //nolint:errorlint // read wraps nothing
		l.unknown = true
	}
	return l
}

// otherCopy returns a value that the member's store has elsewhere than on disk under its id, or nil. No entry may
// be applied meanwhile.
func (d *Disk) otherCopy(id store.ValueID) []byte {
	source, value := d.store.SourceOf(id)
	if value = store.Unpaged(value, d); source != nil && len(value) == 0 {
		value, _ = d.read(source) // the Disk reports its errors
	}
	if !id.Matches(value) {
		return nil
	}
	return value
}

// ownCopies finds the values of a transfer in the state that it will replace.
type ownCopies struct {
	replica.Outgoing
	logged map[putKey][]byte // the values in Commands; nil until one is needed
}

// A putKey identifies the value of a put.
type putKey struct {
	key  string
	hash uint64
}

// find returns the member's own copy of a value, or else a placeholder.
func (o *ownCopies) find(d *Disk, id store.ValueID) []byte {
	if value := d.lookUp(id, o.View).value; value != nil {
		return value
	}
	if o.logged == nil {
		o.logged = map[putKey][]byte{}
		for _, e := range o.Commands() {
			c, _ := store.Decode(e.Data) // a malformed one puts nothing
			c.Puts(func(p *store.Put) {
				if len(p.Value) > store.SmallValueMax {
					o.logged[putKey{string(p.Key), xxhash.Sum64(p.Value)}] = p.Value
				}
			})
		}
	}
	if value := o.logged[putKey{string(id.Key()), id.Hash()}]; id.Matches(value) {
		return value
	}
	return []byte(store.Placeholder)
}
