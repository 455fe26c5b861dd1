package view

import (
	"context"
	"slices"
	"time"

	"veche/internal/service/api"
)

// Paused reports whether the member has paused for lack of room. It then learns of no changes of the members.
func (v *Member) Paused() bool { return v.Report != nil && v.Report.Paused }

// Outdated reports whether a member sends its clients to the others, since it has paused or is stuck.
func Outdated(r *api.StatusReport) bool { return r.Paused || r.Progress != nil && r.Progress.Away }

// CurrentReport asks some endpoints, and the members that an outdated one lists. It returns the endpoint and the report of one that
// is not Outdated, or nil.
func CurrentReport(ctx context.Context, paused *api.StatusReport, endpoints []string, timeout time.Duration) (string, *api.StatusReport) {
	endpoints = slices.Clone(endpoints)
	for _, m := range paused.Members {
		if m.ID != paused.ID && m.Client != "" {
			endpoints = append(endpoints, m.Client)
		}
	}
	for _, a := range AskAll(ctx, endpoints, timeout) {
		if r := a.Report; r != nil && !Outdated(r) && !r.Removed && r.Cluster == paused.Cluster {
			return a.Endpoint, r
		}
	}
	return "", nil
}
