package kube

import (
	"cmp"
	"time"

	"veche/internal/rules/drift"
	"veche/internal/rules/founding/roster"
)

// A spec has the fields of a Lease that kubectl shows, and by which the leader election of client-go works.
type spec struct {
	AcquireTime          string `json:"acquireTime,omitempty"`
	HolderIdentity       string `json:"holderIdentity,omitempty"`
	LeaseDurationSeconds int64  `json:"leaseDurationSeconds,omitempty"`
	LeaseTransitions     *int32 `json:"leaseTransitions,omitempty"`
	RenewTime            string `json:"renewTime,omitempty"`
}

// microTime is the layout of the times in a spec.
const microTime = "2006-01-02T15:04:05.000000Z"

// holderOf returns the holder and the duration that stand for a roster, or zeros if none of its masters can
// still run.
// A leader election of client-go on the same Lease then waits as long as a founder would.
func holderOf(r *roster.Roster) (holder string, seconds int64) {
	if !r.Timed() || r.Closed && max(r.TTL, r.Wait) == 0 {
		return "", 0
	}
	return r.Holder, (int64(r.Timeout) + drift.Wait(1000*int64(max(r.TTL, r.Wait))) + 999) / 1000
}

// nextSpec returns the spec to write with a roster. Each new holder but the first counts as a transition.
func (l *Lease) nextSpec(r *roster.Roster, now time.Time) spec {
	old := l.spec
	next := spec{LeaseTransitions: old.LeaseTransitions}
	if next.HolderIdentity, next.LeaseDurationSeconds = holderOf(r); next.HolderIdentity == "" {
		return next
	}
	next.RenewTime = now.UTC().Format(microTime)
	next.AcquireTime = next.RenewTime
	transitions := *cmp.Or(old.LeaseTransitions, new(int32))
	if next.HolderIdentity == old.HolderIdentity && !l.Taken {
		next.AcquireTime = cmp.Or(old.AcquireTime, next.RenewTime)
	} else if old != (spec{}) {
		transitions++
	}
	next.LeaseTransitions = &transitions
	return next
}

// belongsTo reports whether a spec was written together with a record.
// The holder cannot show that, since another election may use the names of the same pods.
func (s *spec) belongsTo(r *record) bool {
	switch holder, seconds := holderOf(&r.Roster); {
	case s.HolderIdentity != holder:
		return false
	case r.Renewed == "": // client-go sets AcquireTime, and release 958ec32f does not
		return s.AcquireTime == "" && s.LeaseDurationSeconds == seconds
	}
	return s.RenewTime == r.Renewed
}

// findRival sets the fields about a Rival. r is the record in the object, even if it counts as blank.
func (l *Lease) findRival(r *record) {
	own, intact := l.spec.belongsTo(r), !l.Roster.Blank()
	if l.spec.HolderIdentity == "" || own && intact {
		return
	}
	if l.Rival = l.spec.HolderIdentity; own {
		return // a restored copy has the duration of a candidate
	}
	l.RivalFor = 1000 * roster.Millis(l.spec.LeaseDurationSeconds)
	if intact && !l.Roster.Timed() {
		return // such a cluster leaves the holder as it is, and may still run
	}
	l.Roster, l.Taken = roster.Roster{}, l.RivalFor > 0 && (intact || l.meta.isRenewedByOthers())
}

// isRenewedByOthers reports whether the object shows that another program has renewed it last.
func (m *leaseMeta) isRenewedByOthers() bool {
	var managers []string
	for _, f := range m.ManagedFields {
		if _, has := f.FieldsV1.Spec["f:renewTime"]; has {
			managers = append(managers, f.Manager)
		}
	}
	return areOthers(managers)
}
