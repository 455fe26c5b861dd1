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
		changes = append(changes, cli.Printable(cmp.Or(v.Report.List.Unready, v.Report.List.Change)))
	}
	for _, list := range slices.Sorted(maps.Keys(holders)) {
		on := strings.Join(holders[list], ", ")
		if len(holders[list]) == len(s.members) {
			on = "every member"
		}
		out = append(out, "the list on "+on+" is: "+list)
	}
	slices.Sort(changes)
	return append(out, slices.Compact(changes)...)
}

// awaitsChange reports whether a deploy has to wait for a voter with --peers.
func awaitsChange(v view.Member) bool {
	return v.Report != nil && v.Report.List != nil && v.Report.List.Unready != ""
}
