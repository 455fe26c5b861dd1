package witness

import "slices"

// In a rolling deploy from --peers to --witness, the old cluster writes no Roster, and serves on beside the first new
// candidate. But it keeps dialing that candidate's port, where one of its voters used to be.

// An Outsider is a member of a cluster without a witness, which has dialed this candidate with its secret.
type Outsider struct {
	Name, Addr string
	Led        bool // its cluster has a leader
}

// Dialed records an Outsider. The first one may have had a leader a moment ago.
func (n *Node) Dialed(now Time, o Outsider) {
	if o.Led || n.outsiderLed == 0 {
		n.outsider, n.outsiderLed = o, now
	}
}

// outsiderServes reports whether the cluster of an Outsider may have had a leader within the timeout.
func (n *Node) outsiderServes(now Time) bool {
	if !n.known.Timed() && slices.Contains(n.recorded(), n.outsider.Addr) {
		return false // it has --peers kubernetes:, and the Roster accounts for it
	}
	return n.outsiderLed != 0 && now-n.outsiderLed < n.own.Timeout
}
