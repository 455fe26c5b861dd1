package values

import (
	"context"
	"sync"

	"veche/internal/state/store"
)

// A transfer whose file is outdated leaves values that are newer than the member's store. Collect keeps
// those, since it cannot tell them from new puts. So each transfer begins by dropping the ones that its own file
// does not name. Otherwise a member that needs several attempts would fill its disk with them.

// owned is the newest revision whose values the member's own stores and snapshots may need. Later values
// belong to transfers.
type owned struct {
	mu   sync.Mutex // guards: upTo; held while a later value is dropped, since the log may put the same one
	upTo store.Revision
}

// raise must be called before values up to a revision are put or relied on.
func (o *owned) raise(to store.Revision) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.upTo = max(o.upTo, to)
}

// dropAbandoned drops the values of earlier transfers, except those that a file names.
func (d *Disk) dropAbandoned(named *idSet) error {
	if !d.InUse() {
		return nil
	}
	dropped := false
	err := d.engine.IDs(func(id store.ValueID) error {
		if named.has(id) {
			return nil
		}
		d.owned.mu.Lock()
		defer d.owned.mu.Unlock()
		if id.Revision() <= d.owned.upTo {
			return nil
		}
		dropped = true
		return d.engine.Drop(id)
	})
	if d.check(err) != nil || !dropped {
		return err
	}
	return d.shrink(context.Background())
}
