package sim

import "errors"

// Rule is a rule of Raft that a lab can leave out, to show what it is needed for. The core
// of this project keeps all of them; in a build with the tag lab it is replaced by one that
// test/labcore makes.
type Rule struct {
	Name    string
	Section string // of the paper or the thesis
	// Breaks are the promises that the rule protects, in the words of Figure 3: without it
	// one of them breaks before any other of Figure 3, as long as the members do not
	// change: a committed configuration that is lost may break any of them. Liveness stands
	// for a cluster that does less than it could.
	Breaks []string
	// Follows are promises that may break as a consequence.
	Follows []string
}

// The promises that rules protect: Figure 3, and what clients see.
const (
	electionSafety     = "Election Safety"
	leaderAppendOnly   = "Leader Append-Only"
	logMatching        = "Log Matching"
	leaderCompleteness = "Leader Completeness"
	stateMachineSafety = "State Machine Safety"
	freshReads         = "A Read Covers All Acknowledged Writes"
	removedIsQuiet     = "A Removed Server Disturbs Nobody"
	liveness           = "Liveness"
)

// Rules are all rules, in the order of their bits in a Lab.
var Rules = []Rule{
	{"prevote", "thesis §9.6", []string{liveness, removedIsQuiet}, nil},
	{"checkquorum", "thesis §6.2", []string{liveness}, nil},
	{"election-restriction", "§5.4.1", []string{leaderCompleteness, stateMachineSafety}, []string{logMatching, freshReads, liveness}},
	{"current-term-commit", "§5.4.2", []string{leaderCompleteness, stateMachineSafety}, []string{logMatching, freshReads, liveness}},
	{"consistency-check", "§5.3", []string{logMatching}, []string{leaderCompleteness, stateMachineSafety, freshReads, liveness}},
	{"term-increment", "§5.2", []string{electionSafety, logMatching}, []string{leaderCompleteness, stateMachineSafety, freshReads, liveness}},
	{"step-down", "§5.1", []string{electionSafety}, []string{leaderAppendOnly, logMatching, leaderCompleteness, stateMachineSafety, freshReads, liveness}},
	{"conflict-only-truncation", "§5.3", []string{leaderCompleteness, stateMachineSafety}, []string{logMatching, freshReads, liveness}},
	{"one-vote-per-term", "§5.2", []string{electionSafety}, []string{logMatching, leaderCompleteness, stateMachineSafety, freshReads, liveness}},
	{"vote-on-disk", "Figure 2", []string{electionSafety}, []string{logMatching, leaderCompleteness, stateMachineSafety, freshReads, liveness}},
}

// Lab is a set of rules that are left out, a bit for each of Rules.
type Lab uint32

// Without the first two rules all promises of Figure 3 still hold. So they do without the
// last, which is not among Rules: a refused candidate draws a new timeout at once, and a
// timeout begins when the vote is durable.
const (
	noPreVote Lab = 1 << iota
	noCheckQuorum
	noOneVote    Lab = 1 << 8
	noOwnTimeout Lab = 1 << 10
	harmless         = noPreVote | noCheckQuorum | noOwnTimeout
)

// CalmLab returns the Lab without rules that only keep a cluster stable: PreVote (thesis
// §9.6), CheckQuorum with the stickiness of voters (§6.2, §4.2.3), and, if plain is true,
// what this project adds to the timeouts of §5.2.
func CalmLab(preVote, checkQuorum, plain bool) (l Lab) {
	if !preVote {
		l |= noPreVote
	}
	if !checkQuorum {
		l |= noCheckQuorum
	}
	if plain {
		l |= noOwnTimeout
	}
	return l
}

// LabWithout returns the Lab without the named rules. It fails for a name that is not in
// Rules, and for any in a program that keeps all of them.
func LabWithout(names []string) (l Lab, err error) {
	if !LabBuild && len(names) > 0 {
		return 0, errors.New("this program keeps all rules of Raft and cannot leave out " + names[0] + "; only a build with the tag lab can")
	}
	for _, name := range names {
		k := 0
		for k < len(Rules) && Rules[k].Name != name {
			k++
		}
		if k == len(Rules) {
			all := ""
			for k := range Rules {
				all += " " + Rules[k].Name
			}
			return 0, errors.New("there is no rule " + name + "; those that can be left out are:" + all)
		}
		l |= 1 << k
	}
	return l, nil
}

// Lawless reports whether a rule is left out that safety depends on.
func (l Lab) Lawless() bool { return LabBuild && l&^harmless != 0 }
