package leases

import (
	"slices"

	"veche/internal/state/store"
)

// inheritance returns the next leases of earlier terms to close, in increasing order. It times those that it spares
// as if they were renewed now, which is after all their renewals.
func (w *Expirer) inheritance(s *store.Store, at store.Time) (ids []store.Lease) {
	for spared := 0; len(w.inherited) > 0 && spared < looksMax; {
		next := w.inherited[:min(len(w.inherited), store.LeaseCloseMax)]
		for _, id := range next {
			switch status, _ := s.LeaseStatus(id); {
			case !status.Kept || w.records[id] != nil: // this term has dealt with it
			case w.spares(status.Left):
				w.keep(s, id, w.term, at)
				spared++
			default:
				ids = append(ids, id)
			}
		}
		if len(ids) > 0 {
			slices.Sort(ids)
			return slices.Compact(ids)
		}
		w.inherited = w.inherited[len(next):]
	}
	return nil
}

// spares reports whether the previous leader has stalled, and had the time to close an abandoned lease that it had spared itself.
func (w *Expirer) spares(ttl store.Time) bool { return w.StalledLeadership >= ttl }
