package diskless

import "cmp"

// A Place is where a candidate runs.
type Place struct {
	Zone    string // empty unless an operator has named it
	Machine string // empty if it is unknown
}

// RunsOn records the candidate's machine. Candidates that name the same one may fail together.
func (n *Node) RunsOn(machine string) { n.Machine = machine }

func (n *Node) place() Place { return Place{n.Zone, n.Machine} }

// An overlap counts the voters that may share a candidate's zone, and its machine.
type overlap struct{ zone, machine int }

func (a overlap) compare(b overlap) int {
	return cmp.Or(cmp.Compare(a.zone, b.zone), cmp.Compare(a.machine, b.machine))
}

// among returns the overlap with some voters. A part without a name may be the same as any other.
func (p Place) among(voters []Place) (o overlap) {
	same := func(a, b string) int { return rank(a == b || a == "" || b == "") }
	for _, v := range voters {
		o.zone, o.machine = o.zone+same(p.Zone, v.Zone), o.machine+same(p.Machine, v.Machine)
	}
	return o
}

// gain returns by how much the overlap falls if a vote moves, or zero unless it is known to fall.
// Each move thus lowers the sum of all overlaps, whoever leads, and no series of moves returns to the same voters.
func gain(from, to Place, others []Place) overlap {
	before, after := from.among(others), to.among(others)
	known := from.Machine != "" && to.Machine != "" && (from.Zone != "" && to.Zone != "" || after.machine < before.machine)
	if !known || after.compare(before) >= 0 {
		return overlap{}
	}
	return overlap{before.zone - after.zone, before.machine - after.machine}
}
