package witness

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
)

// noteObstacle records what a survey means for an operator and for a deploy. No founding rests on this file.
func (n *Node) noteObstacle(now Time, s *roster.Survey, replies []Reply, expired bool) {
	o := s.Obstacle()
	n.survey.vacant, n.survey.finding = isVacant(o, s, replies), explainObstacle(o, s, replies, now-n.ledAt)
	n.survey.blocked = o.Cause == roster.Foreign || o.Cause != roster.None && expired
}

// byForce is what an operator can do about a silent pod.
const byForce = ". Mend or delete these pods. If their machine is lost, make sure that it is off, and then use kubectl delete pod --force; " +
	"a pod that still runs after that may have a second master"

// explainObstacle returns why a founding waits, and after some time what to do and at what risk.
func explainObstacle(o roster.Obstacle, s *roster.Survey, replies []Reply, waited Time) string {
	advice := byForce
	if at := slices.IndexFunc(replies, func(r Reply) bool { return r.Foreign || r.Distrusted }); at >= 0 {
		advice = ". The candidate at " + replies[at].Addr +
			" has other settings, so finish the deploy, or roll it back: " + replies[at].Error
	} else if waited < diskless.Timeout {
		advice = "" // the pods are probably starting
	}
	var silent []string
	for _, name := range o.Pods {
		if !slices.ContainsFunc(s.Answers, func(a roster.Answer) bool { return a.Instance.Name == name }) {
			silent = append(silent, cmp.Or(name, "an unknown pod")+" ("+whySilent(name, s, replies)+")")
		}
	}
	switch {
	case o.Cause == roster.Live && s.Roster.Blank():
		return "the Lease object was reset, and a cluster runs in " + few(o.Pods) +
			"; its leader must write that object again"
	case o.Cause == roster.Live && !s.Roster.Timed():
		return "a cluster whose Lease object has no timeout runs in " + few(o.Pods) +
			", and this release cannot join it; stop all its candidates"
	case o.Cause == roster.Live:
		return "a cluster runs in " + few(o.Pods) + ", and this candidate has not reached its leader"
	case o.Cause == roster.Foreign:
		return "no cluster is bootstrapped while candidates with other settings may have one; finish the deploy, or " +
			"roll it back. They are in " + few(silent)
	case o.Cause == roster.Silent:
		return "a new cluster needs an answer from each pod that may have a steward; waiting for " + few(silent) + advice
	case o.Cause == roster.Majority && silent != nil:
		return "the cluster has no leader here, and cannot be bootstrapped anew while a quorum of its voters may " +
			"run; waiting for " + few(silent) + advice
	case o.Cause == roster.Unknown:
		return "the Lease object was reset, and its last cluster had members without --witness; a new cluster " +
			"must first see all pods, so give the pods' Role the verb list for pods"
	case o.Cause != roster.None:
		return "the voters in " + few(o.Pods) +
			" run, but have no leader; check that they reach each other and the API server"
	}
	return ""
}

func whySilent(name string, s *roster.Survey, replies []Reply) string {
	for _, p := range s.Pods {
		if at := slices.IndexFunc(replies, func(r Reply) bool { return r.Addr == p.Addr }); p.Name == name && at >= 0 {
			return p.Addr + " on " + p.Machine + ": " + cmp.Or(replies[at].Error, "another pod answers there")
		}
	}
	return "Kubernetes shows no address"
}

// few joins the first of some names.
func few(names []string) string {
	if len(names) > diskless.NamedMax {
		return strings.Join(names[:diskless.NamedMax], ", ") + ", and " + strconv.Itoa(len(names)-diskless.NamedMax) +
			" more"
	}
	return strings.Join(names, ", ")
}

// isVacant reports whether a deploy has nothing to wait for.
// A refused connection is enough for that, though not for a founding.
func isVacant(o roster.Obstacle, s *roster.Survey, replies []Reply) bool {
	unknown := func(p roster.Pod) bool {
		return slices.Contains(o.Pods, p.Name) && !replyAt(replies, p.Addr).Refused
	}
	return o.Cause == roster.Foreign || o.Cause != roster.Live && !s.Unlisted && !slices.ContainsFunc(s.Pods, unknown)
}
