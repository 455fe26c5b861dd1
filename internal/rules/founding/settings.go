package founding

// A Kind is the way in which a server is run.
type Kind uint8

// The kinds of servers.
const (
	Server Kind = iota // by veche serve or veche found
	Etcd               // in the place of etcd
	Voter              // inside veche elect
	Seat               // inside an ephemeral candidate, for which package diskless has chosen a cluster
)

// Settings are what a server is told about its cluster.
type Settings struct {
	Kind     Kind
	Found    bool // it may found a cluster of one: by veche found, or as a Voter or Seat with a list of one
	Join     bool // --join
	Existing bool // --initial-cluster-state=existing
	Listed   int  // the length of its list of founders
}

// Joins reports whether the server asks a running cluster to take it, if its disk is empty.
func (s Settings) Joins() bool { return s.Join || s.Existing }

// Added reports whether it joins only after an operator has added it, as in etcd.
func (s Settings) Added() bool { return s.Existing && !s.Join }

// Lone reports whether it founds a cluster of one without an operator's command, if its disk is empty.
func (s Settings) Lone() bool {
	return (s.Kind == Etcd || s.Kind == Voter) && !s.Joins() && s.Listed <= 1
}

// ListedVoter reports whether it is a Voter that founds a cluster of any size, if its disk is empty.
func (s Settings) ListedVoter() bool { return s.Kind == Voter && !s.Join }

// Opens reports whether it takes writes only after the revision has been raised to the date; see package successor.
func (s Settings) Opens() bool { return s.ListedVoter() || s.Kind == Seat }
