package monitor

import (
	"context"
	"time"

	"veche/internal/consensus/progress"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/raft"
)

// progressReport returns the verdict as the API shows it.
func progressReport(st *service.State) *api.ProgressReport {
	v := &st.Verdict
	r := &api.ProgressReport{Cause: v.Own.Cause.String(), Findings: []api.FindingReport{}, Relieved: v.Relieved, Away: v.Away, Blocked: v.Blocked}
	for _, f := range v.Findings {
		r.Findings = append(r.Findings, api.FindingReport{
			Member: st.Named(f.Member), Cause: f.Cause.String(), WaitedMS: milliseconds(f.Waited), Text: progress.Tell(f, &st.Config), Advice: f.Cause.Advice(),
		})
	}
	return r
}

// examine has the members test their disks. It does not wait for ever, since a member that is heard may not hear this one.
func (s *Monitor) examine(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(progress.CertainAfter(s.cfg.Service.State().ElectionMax)))
	defer cancel()
	defer context.AfterFunc(s.cfg.Running, cancel)()
	s.cfg.Service.Examine(ctx)
}

// progress sends the verdict.
func (g gatherer) progress(st *service.State) {
	v := &st.Verdict
	g.gauge("veche_writes_blocked", "1 while writes wait, since no quorum stores them in time.", bit(v.Blocked))
	g.gauge("veche_progress_relieved",
		"1 while this member reports itself as not ready, since it is stuck, behind or slow and others are healthy.",
		bit(v.Relieved))
	for _, f := range v.Findings {
		g.gauge("veche_member_waited_seconds", "How long work has waited at a member that is stuck, behind or slow. The cause is deleted, disk, state_machine, link, behind or slow.",
			seconds(raft.Time(f.Waited)), "member", api.ID(f.Member).String(), "name", api.CleanName(st.Named(f.Member).Name), "cause", f.Cause.String())
	}
}
