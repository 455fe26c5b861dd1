package diskless

import (
	"cmp"
	"slices"
	"strconv"
)

// A WitnessState is what a candidate with a timeout shows to operators.
type WitnessState struct {
	Holder  string // the candidate that renews the Roster, or has done so last; may be empty
	Held    bool   // that is this one
	Covered Time   // until when the cluster has cover, as far as this candidate knows; may be 0
	Founds  Time   // when this candidate founds a cluster, unless the Roster changes; 0 unless it waits for that
	Failure string // why the latest request has failed, or ""
	// StandsBy says that it only waits for another cluster to stop renewing, as with a plain lease.
	StandsBy bool
}

// WitnessState returns the present state.
func (n *Node) WitnessState(now Time) WitnessState {
	s := WitnessState{Holder: n.desk.known.Holder, Covered: n.CoveredUntil(), Failure: n.desk.failure}
	s.Held = n.holds(now) && now < s.Covered
	if leader, known := n.view.Config.Member(n.view.Leader); known && !n.unserved(now) && n.seat == nil {
		s.Holder = leader.Name // it does not read the Roster
	}
	if n.unserved(now) {
		s.Founds = n.Deadline()
		s.StandsBy = s.Founds > now && n.seat == nil && n.desk.read.Term != 0 && n.ailment == ""
	}
	return s
}

// Watching reports whether the candidate reads the Roster every few seconds.
func (n *Node) Watching(now Time) bool {
	return n.seat != nil || n.unserved(now) || n.desk.failure != ""
}

// uncovered returns why a cluster that has a leader does not serve, or "".
func (n *Node) uncovered(now Time) string {
	d := &n.desk
	if !n.witnessed() || d.known.Timeout == 0 || n.witness.cover.Renewed == 0 || now < n.CoveredUntil() {
		return ""
	}
	why := "the cluster has no cover, since it has not renewed the witness for " + seconds(now-n.witness.cover.Renewed)
	if d.failure != "" {
		return why + ": " + d.failure
	}
	return why + n.untilFounding(now)
}

// untilFounding returns the end of a sentence that says when the wait for the witness ends, or "".
func (n *Node) untilFounding(now Time) string {
	if at := n.Deadline(); at > now {
		return "; this candidate founds a new cluster in " + seconds(at-now) + ", unless the witness is renewed"
	}
	return ""
}

// waitsForWitness returns what a candidate without a leader waits for, or "" if a timeout does not end that wait.
func (n *Node) waitsForWitness(now Time) string {
	d := &n.desk
	switch {
	case n.Deadline() == 0:
		return ""
	case n.expired(now) && !n.sound(now):
		return "the witness is free, but the disk of this candidate does not answer"
	case n.expired(now):
		return ""
	case n.witness.rival != "":
		return "another leader election has " + strconv.Quote(n.witness.rival) + " as the holder of the witness" +
			n.untilFounding(now)
	case d.read.Blank():
		return "the witness is empty, so an earlier cluster may still run" + n.untilFounding(now)
	case d.copied && !d.read.Closed:
		return "the witness has not been renewed since its database was started or copied" + n.untilFounding(now)
	case d.read.Closed:
		return "the last cluster has ended, but a pod of another version does not answer" + n.untilFounding(now)
	}
	why := "the candidate " + cmp.Or(d.read.Holder, d.read.Voters[0].Pod.Name) + " holds the witness"
	if d.read.Term == 0 && now-d.led < contactMax {
		return why + ", and waits until any earlier master has ended"
	}
	why += ", and this candidate reaches no leader, so it has no elections, values or groups"
	if n.search.trouble != "" {
		why += " (" + n.search.trouble + ")"
	} else if slices.Contains(d.recorded(), n.addr) {
		why += " (both advertise " + n.addr + "; see --advertise-peer)"
	}
	return why + n.untilFounding(now)
}
