package view

import (
	"context"
	"slices"
	"sync"
	"time"

	"veche/internal/consensus/progress"
	"veche/internal/service/api"
	"veche/raft"
)

// Judges reports whether the member has answered with a verdict. Those of earlier releases have none.
func (v *Member) Judges() bool { return v.Report != nil && v.Report.Progress != nil }

// Blocked reports whether the member finds that no majority stores writes in time.
func (v *Member) Blocked() bool { return v.Judges() && v.Report.Progress.Blocked }

// Finding returns why the member makes no progress, or nil. If it has not answered, the others may know.
func (v *Member) Finding(others []Member) *api.FindingReport {
	if v.Judges() {
		others = []Member{*v}
	}
	for _, o := range others {
		if !o.Judges() {
			continue
		}
		all := o.Report.Progress.Findings
		if k := slices.IndexFunc(all, func(f api.FindingReport) bool { return f.Member.ID.String() == v.ID }); k >= 0 {
			return &all[k]
		}
	}
	return nil
}

// FindingWord returns "behind", "slow" or "stuck".
func FindingWord(f *api.FindingReport) string {
	if f.Cause == progress.Behind.String() || f.Cause == progress.Slow.String() {
		return f.Cause
	}
	return "stuck"
}

// Examine has the members test their disks, and waits for their verdicts. It reports whether any could be asked.
// timeout is added to the time that a verdict may take.
func Examine(ctx context.Context, views []Member, timeout time.Duration) (asked bool) {
	var all sync.WaitGroup
	for _, v := range views {
		if !v.Judges() {
			continue
		}
		asked = true
		all.Go(func() {
			takes := progress.CertainAfter(raft.Duration(v.Report.ElectionTimeoutMS[1]) * raft.Millisecond)
			ctx, cancel := context.WithTimeout(ctx, time.Duration(takes)+timeout)
			defer cancel()
			_, _ = fetchReport(ctx, v.Endpoint, "?"+api.ExamineQuery) // the answers are of different moments; see Refresh
		})
	}
	all.Wait()
	return asked
}

// Refresh asks the members that have answered again, all at once.
func Refresh(ctx context.Context, views []Member, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var all sync.WaitGroup
	for i, v := range views {
		if v.Err == "" {
			all.Go(func() {
				if views[i] = Fetch(ctx, v.Endpoint); views[i].Err != "" {
					views[i].Name, views[i].ID = v.Name, v.ID
				}
			})
		}
	}
	all.Wait()
}
