package main

import (
	"cmp"
	"fmt"
	"strings"

	"veche/internal/daemon/cli/view"
	"veche/raft"
)

// upgradeFacts returns sentences on whether the cluster can return to an earlier release,
// and on members whose programs cannot read its data.
func (s *statusSurvey) upgradeFacts() []string {
	format, reported := 0, false
	var silent, spilling []string
	for _, v := range s.members {
		if v.Report == nil {
			silent = append(silent, cmp.Or(v.Name, v.ID, v.Endpoint))
			continue
		}
		if v.Report.Spills {
			spilling = append(spilling, v.Label())
		}
		format = max(format, v.Report.Format, v.Report.Floor)
		reported = reported || v.Report.Format != 0
	}
	if !reported {
		return nil // no server runs a release that could raise the format
	}
	if format < int(raft.LevelFloor) {
		out := []string{fmt.Sprintf("data format %d: no feature of level %d is in use", format, raft.LevelFloor)}
		if len(silent) > 0 {
			out[0] += " on the members that answer; unknown for " + strings.Join(silent, ", ")
		}
		if len(spilling) > 0 {
			out = append(out, "that ends with the last member's upgrade, since the data exceed --values-in-memory on "+strings.Join(spilling, ", ")+
				"; until then they are on disk twice")
		}
		return out
	}
	out := []string{fmt.Sprintf("data format %d: features of level %d are in use", format, format)}
	if s.leader < 0 || s.members[s.leader].Report == nil {
		return out
	}
	l := s.members[s.leader].Report
	for _, m := range l.Members {
		if m.Level != 0 && m.Level < l.Floor {
			out = append(out, fmt.Sprintf("upgrade %s: its program has feature level %d, and cannot read the cluster's data", view.NameOrID(m.Name, m.ID), m.Level))
		}
	}
	return out
}
