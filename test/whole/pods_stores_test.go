package whole

import (
	"veche/internal/dev/testbed"
	"veche/internal/rules/founding/roster"
)

// A rosterStore keeps the roster of a workload.
type rosterStore interface {
	Roster() roster.Roster
	// witness returns the flags by which candidates hold it.
	witness() []string
	// outages returns the faults that only this kind of store has, and heal ends all faults.
	outages() []func()
	heal()
	// writes returns how many writes have arrived.
	writes() int
	// note keeps a copy of the present record, and erasures returns the ways to remove it or to restore a copy.
	note()
	erasures() []func()
}

// A lease is a store in Kubernetes.
type lease struct {
	*testbed.Kubernetes
	w      *workload
	copies []testbed.LeaseCopy
}

func (l *lease) witness() []string { return []string{l.Witness()} }

func (l *lease) outages() []func() {
	return []func(){
		l.Down, l.RotateAuthority, func() { l.Forbid("list", "pods") }, func() { l.ForbidWrites(l.w.machines...) },
	}
}

// heal gives no rights that the pods are to lack.
func (l *lease) heal() {
	if l.Heal(); l.w.features.noRights {
		l.Forbid("list", "pods")
		l.Forbid("get", "pods")
	}
}

func (l *lease) writes() int { return l.Requests("update leases") }

func (l *lease) note() { l.copies = append(l.copies, l.Copy()) }

func (l *lease) erasures() []func() {
	old := pick(l.w.draws, l.copies...)
	restore := func() { l.Restore(old) }
	ways := []func(){l.Reset, l.Recreate, restore, func() { l.Recreate(); restore() }}
	if l.w.allHaveWitness() {
		ways = append(ways, l.DeleteLease)
	}
	return ways
}
