package main

import (
	"fmt"
	"slices"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
)

// lacksValues reports whether a member has damaged or lost values.
func (s *statusSurvey) lacksValues() bool {
	return slices.ContainsFunc(s.members, func(v view.Member) bool { return v.Report != nil && v.Report.Values.Lacks() })
}

// valueFacts returns sentences on the scrub and the damage of the members' values on disk.
func (s *statusSurvey) valueFacts() (out []string) {
	say := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	lost := 0
	for _, v := range s.members {
		if v.Report == nil || v.Report.Values == nil {
			continue
		}
		r := v.Report.Values
		lost = max(lost, r.Lost)
		if r.Scrubbing && r.ScrubDone > 0 {
			say("%s is scrubbing its values: %s of %s read", v.Label(), cli.SizeText(uint64(r.ScrubDone)), cli.SizeText(uint64(r.ScrubTotal)))
		}
		if r.Faults+r.Repaired+r.DamagedSnapshots > 0 {
			say("%s has found damage since its start, so check its disk (places in files: %d, values repaired: %d, snapshots and log files: %d)",
				v.Label(), r.Faults, r.Repaired, r.DamagedSnapshots)
		}
		if r.Awaited != "" {
			say("%s waits for intact copies of damaged values (%d); start or upgrade %s, which may have the last ones, and remove or replace no member until this has ended",
				v.Label(), r.Damaged, cli.Printable(r.Awaited))
		} else if r.Damaged > 0 {
			say("%s is repairing damaged values (%d)", v.Label(), r.Damaged)
		}
		if r.Blocked != 0 {
			say("%s applies nothing from entry %d on, which needs a damaged value", v.Label(), r.Blocked)
		}
	}
	if lost > 0 {
		say("values are lost, since they are damaged on every member (%d); veche backup lists their keys. "+
			"The directory of a removed member may have them; see docs/operate/recovery.md#disk-corruption. Otherwise put or delete the keys that veche get cannot read, and compact the history", lost)
	}
	return out
}
