package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/raft"
)

// wayBackEnds is the day on which the low 32 bits of the time in milliseconds wrap. From then on,
// release a1b0932 refuses intact data directories.
var wayBackEnds = time.Date(2027, time.January, 10, 0, 0, 0, 0, time.UTC)

// upgradeFacts returns sentences on whether the cluster can return to an earlier release,
// and on members whose programs cannot read its data.
func (s *statusSurvey) upgradeFacts(now time.Time) []string {
	format, reported := 0, false
	var silent, spilling, old []string
	for _, v := range s.members {
		if v.Report == nil {
			silent = append(silent, cmp.Or(v.Name, v.ID, v.Endpoint))
			continue
		}
		if v.Report.Spills {
			spilling = append(spilling, v.Label())
		}
		if v.Report.Format == 0 { // only release a1b0932 omits it
			old = append(old, v.Label())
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
		return append(out, wayBack(old, silent, now)...)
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

// wayBack returns the advice for a cluster of format 3 in which the members old run release a1b0932.
// A cluster does not record its earlier releases, so without such a member there is none to name.
func wayBack(old, silent []string, now time.Time) []string {
	names, day := strings.Join(old, ", "), wayBackEnds.Format(time.DateOnly)
	switch {
	case len(old) == 0:
		return nil
	case !now.Before(wayBackEnds):
		return []string{"upgrade " + names + ", and do not go back: from " + day + " on, the old program refuses intact data directories"}
	case len(silent) > 0:
		return nil // a silent member may have a later format
	}
	return []string{"release a1b0932 runs on " + names + "; going back to it is possible only before " + day}
}
