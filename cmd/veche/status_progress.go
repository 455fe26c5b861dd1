package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"veche/internal/consensus/progress"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
)

const (
	// A leader may give way because of the test of its disk. The members are then asked again, up to handoverLooks times.
	handoverLooks = 4
	handoverPause = 200 * time.Millisecond
)

// examine has the disks tested, which an idle cluster does not use, and updates the survey.
func (s *statusSurvey) examine(ctx context.Context, timeout time.Duration) {
	if !view.Examine(ctx, s.members, timeout) {
		return
	}
	for led, looks := s.leader >= 0, 0; ; looks++ {
		view.Refresh(ctx, s.members, timeout)
		forgetOutdatedMembers(s.members)
		if s.findLeader(); s.leader >= 0 || !led || looks == handoverLooks || ctx.Err() != nil {
			return
		}
		time.Sleep(handoverPause)
	}
}

// late reports whether a member is stuck or behind.
func (s *statusSurvey) late(v view.Member) bool { return v.Finding(s.members) != nil }

// blocked reports whether writes wait although there is a leader. A member that is cut off cannot tell.
func (s *statusSurvey) blocked() bool { return s.leader >= 0 && s.members[s.leader].Blocked() }

// noneApplies reports whether the state machines of all members that answer are stuck, so that no write is answered.
func (s *statusSurvey) noneApplies() bool {
	return !slices.ContainsFunc(s.members, func(v view.Member) bool {
		return v.Err == "" && (!v.Judges() || v.Report.Progress.Cause != progress.Machine.String())
	})
}

// progressFacts returns a sentence for each member that is stuck or behind.
func (s *statusSurvey) progressFacts() (out []string) {
	for _, v := range s.members {
		if f := v.Finding(s.members); f != nil {
			out = append(out, cli.Printable(f.Text)+"; "+cli.Printable(f.Advice))
		}
		if v.Judges() && v.Report.Progress.Away {
			out = append(out, v.Label()+" sends its clients to the other members")
		}
	}
	return out
}

// progressSummary returns the verdict for the last line, or "" if it has found nothing.
func (s *statusSurvey) progressSummary() string {
	var parts []string
	for _, v := range s.members {
		if f := v.Finding(s.members); f != nil {
			parts = append(parts, v.Label()+" is "+view.FindingWord(f))
		}
	}
	if s.blocked() {
		parts = slices.Insert(parts, 0, progress.BlockedText)
	}
	return strings.Join(parts, "; ")
}
