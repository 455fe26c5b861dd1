package values

import (
	"bytes"

	"veche/store"
)

// A member that was down may have the last copy of a value, but not on disk under the id that the others
// use. The copy may be in its memory, or belong to an older version, since a put can keep a key's value.
// A snapshot from a peer replaces the store that knows this, and brings only a placeholder. So the member
// moves such copies to their ids first.

// otherCopy returns a value that the member's store has elsewhere than on disk under its id, or nil. No entry may
// be applied meanwhile.
func (d *Disk) otherCopy(id store.ValueID) []byte {
	source, value := d.store.SourceOf(id)
	if source != nil && len(value) == 0 {
		value, _ = d.read(source) // the Disk reports its errors
	}
	if !id.Matches(value) {
		return nil
	}
	return value
}

// saveLastCopies repairs the values on disk of which the member's store has another copy. The Disk
// reports its errors.
func (d *Disk) saveLastCopies() {
	if d.store == nil || d.store.LargeSize() == 0 || !d.engine.InUse() {
		return
	}
	saved := false
	for from := (store.ValueID{}); from != nil; {
		round := d.copiedFrom(from)
		for _, id := range round.ids {
			if _, err := d.read(id); !repairable(err) {
				continue
			}
			if value := d.otherCopy(id); value != nil && d.put(id, value) == nil {
				d.damage.end(id, true)
				saved = true
			}
		}
		from = round.limit
	}
	if saved {
		_ = d.Flush()
	}
}

// copiedFrom returns the next ids on disk of which the member's store has another copy. It leaves the
// store's own values to the Mender if their copies are on disk too, since those may be very many.
func (d *Disk) copiedFrom(from store.ValueID) oldestIDs {
	round := oldestIDs{most: listMin}
	_ = d.check(d.engine.IDs(func(id store.ValueID) error {
		if bytes.Compare(id, from) < 0 {
			return nil
		}
		if source, memory := d.store.SourceOf(id); len(memory) > 0 || source != nil && id.Revision() > d.store.Revision() {
			round.add(id)
		}
		return nil
	}))
	round.trim()
	return round
}
