package diskless

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// A State says whether a candidate can be relied on.
type State uint8

// The states.
const (
	Ready    State = iota // it reaches the leader, and votes or could take over a vote
	Starting              // it is not ready yet, and nothing is wrong
	Stuck                 // it cannot take part
	Ending
)

// State returns whether the candidate takes part at present, and otherwise why not.
// A candidate that has been ready stays so while other voters fail, as long as there is a leader.
func (n *Node) State(now Time) (s State, why string) {
	led := n.led(now)
	confirmed := n.Delay == 0 || n.candidate.listed != 0 && now-n.candidate.listed <= n.Delay
	young := now-n.started < stretch(n.Delay)
	switch {
	case n.wish != Stay:
		return Ending, "this candidate is shutting down"
	case !confirmed && !young:
		return Stuck, "DNS has not listed this candidate for " + seconds(now-cmp.Or(n.candidate.listed, n.started)) + ", so it may not vote"
	case now < n.restUntil:
		return Stuck, "the voter of this candidate has failed"
	case n.ailment != "":
		return Stuck, n.ailment
	case led && n.uncovered(now) != "":
		return Stuck, n.uncovered(now)
	case !led && n.Pod != nil:
		return n.podState(now)
	case !led && strings.HasPrefix(n.search.trouble, founding) && n.stalled(now) != "":
		return Stuck, n.stalled(now)
	case !led && (strings.HasPrefix(n.search.trouble, founding) || n.heard == 0 && now-n.started < stretch(n.Delay)+contactMax):
		return Starting, cmp.Or(n.search.trouble, "looking for the other candidates")
	case !led:
		return Stuck, cmp.Or(n.search.trouble, "the cluster has no leader")
	case n.answers.astray != 0 && n.answers.latest-n.answers.astray > n.Delay:
		return Stuck, "DNS lists no voter of this candidate's cluster, which may belong to another deployment; restart this candidate"
	case n.unreached != "" && n.seat == nil:
		return Stuck, "the leader cannot connect to this candidate at " + n.addr + ", so it cannot vote: " + n.unreached
	case young:
		return Starting, "this candidate may vote in " + seconds(n.started+stretch(n.Delay)-now) + ", when DNS must have listed it for everybody"
	case !n.settled && n.addr != "":
		return Starting, "this candidate waits to become a voter or a spare"
	}
	return Ready, ""
}

// founding begins the findings of a Roll that goes well.
const founding = "the candidates are founding a cluster"

// describe returns what a founder waits for.
func (n *Node) describe(v Verdict, outgrown bool, now Time, replies []Reply) string {
	fresh := n.search.founding != nil && now < n.search.foundedAt+patience
	switch {
	case outgrown:
		return "the cluster has no leader, and cannot begin again, since it has voters that the list does not name and that may still serve. " +
			"If a majority is lost for good, stop all candidates, and then start those of the list"
	case v == Silent:
		return "no cluster has a majority, and a new one " + n.needsAll(replies)
	case v == Few:
		var answers []Answer
		for _, r := range replies {
			answers = append(answers, r.Status.Answer)
		}
		have := strconv.Itoa(len(idsOf(answers)))
		return "no cluster has a majority, and a new one needs " + strconv.Itoa(n.Expect) + " candidates (--expect); the listing has " + have +
			". Start more candidates, or restart all with --expect " + have + ". If the listing lacks candidates that run, the latter can found a second cluster"
	case v == Waiting && n.stalled(now) != "":
		return n.stalled(now)
	case v == Waiting:
		return founding + ", and wait " + seconds(n.Wait()-(now-cmp.Or(n.search.roll.since, now))) + " more, until any earlier master has ended"
	case fresh:
		return founding
	}
	return strings.TrimSuffix("a majority of the voters runs, but has no leader yet; "+silence(replies), "; ")
}

// silence returns who has not answered and why, or "".
func silence(replies []Reply) string {
	var parts []string
	for _, r := range replies {
		if r.Status.ID == 0 {
			parts = append(parts, r.Addr+": "+r.Error)
		}
	}
	if slices.Sort(parts); len(parts) > votersMax {
		parts = append(parts[:votersMax], "and "+strconv.Itoa(len(parts)-votersMax)+" more")
	}
	if len(parts) == 0 {
		return ""
	}
	return "waiting for " + strings.Join(parts, "; ")
}

func seconds(t Time) string { return strconv.FormatInt(int64(max(t, 0)+999)/1000, 10) + " s" }
