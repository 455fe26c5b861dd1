package witness

// In a rolling deploy from --peers to --witness, the old cluster writes no Roster, and serves on beside the first new
// candidate. But it keeps dialing that candidate's port, where one of its voters used to be.

// A Foreigner is a member of a cluster without a witness, which has dialed this candidate with its secret.
type Foreigner struct {
	Name, Addr string
	Led        bool // its cluster has a leader
}

// Dialed records a Foreigner. The first one may have had a leader a moment ago.
func (n *Node) Dialed(now Time, o Foreigner) {
	if o.Led || n.foreignerLed == 0 {
		n.foreigner, n.foreignerLed = o, now
	}
}

// foreignerServes reports whether the cluster of a Foreigner may have had a leader within the timeout.
func (n *Node) foreignerServes(now Time) bool {
	return n.foreignerLed != 0 && now-n.foreignerLed < n.own.Timeout
}
