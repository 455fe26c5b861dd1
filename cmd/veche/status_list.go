package main

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
)

// listFacts are sentences about the lists of voters with --peers, and about what a change of the voters waits for.
func (s *statusSurvey) listFacts() (out []string) {
	holders := map[string][]string{}
	var changes []string
	for _, v := range s.members {
		if v.Report == nil || v.Report.List == nil {
			continue
		}
		list := cli.Printable(strings.Join(v.Report.List.Names, ", "))
		holders[list] = append(holders[list], v.Label())
		if !advises(v) { // that text is among its warnings
			changes = append(changes, cli.Printable(cmp.Or(v.Report.List.Unready, v.Report.List.Change)))
		}
	}
	for _, list := range slices.Sorted(maps.Keys(holders)) {
		on := strings.Join(holders[list], ", ")
		if len(holders[list]) == len(s.members) {
			on = "every member"
		}
		out = append(out, "the list on "+on+" is: "+list)
	}
	if len(holders) > 0 && s.leader >= 0 {
		out = append(out, votesFacts(s.members[s.leader].Members, holders)...)
	}
	slices.Sort(changes)
	return append(out, slices.Compact(changes)...)
}

// votesFacts name the voters if there are learners, and say which of several lists is in effect.
func votesFacts(members []view.Ref, lists map[string][]string) (out []string) {
	var voters, learners []string
	for _, m := range members {
		if m.Learner {
			learners = append(learners, m.Name)
		} else {
			voters = append(voters, m.Name)
		}
	}
	slices.Sort(voters)
	slices.Sort(learners)
	list := cli.Printable(strings.Join(voters, ", "))
	if len(learners) > 0 {
		out = append(out, "the voters are "+list+"; no quorum needs "+cli.Printable(strings.Join(learners, ", ")))
	}
	if len(lists) > 1 && lists[list] != nil {
		out = append(out, "the list "+list+" is in effect")
	}
	return out
}

// mergeAdvice returns how several clusters become one. It is "" if a voter with --peers says that in a warning.
func (s *statusSurvey) mergeAdvice() string {
	const others = "stop the servers of the others, move their data directories away, and let them join it: "
	listed := func(v view.Member) bool { return v.Report != nil && v.Report.List != nil }
	switch {
	case slices.ContainsFunc(s.members, advises):
		return ""
	case slices.ContainsFunc(s.members, listed): // a recovery beside a leader would give a second master
		return "keep the cluster that has what is needed; " + others + "start them with a list that names its voters"
	}
	return "keep the cluster that has what is needed, after veche recover if it has no quorum; " + others +
		"veche serve --join ADDRESS"
}

// advises reports whether a voter with --peers has no leader, and tells a person what to do.
func advises(v view.Member) bool {
	return awaitsChange(v) && slices.Contains(v.Report.Warnings, v.Report.List.Unready)
}

// awaitsChange reports whether a deploy has to wait for a voter with --peers.
func awaitsChange(v view.Member) bool {
	return v.Report != nil && v.Report.List != nil && v.Report.List.Unready != ""
}
