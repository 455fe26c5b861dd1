package view

import (
	"context"
	"slices"
	"time"

	"veche/internal/service/api"
)

// Paused reports whether the member has paused for lack of room. It then learns of no changes of the members.
func (v *Member) Paused() bool { return v.Report != nil && v.Report.Paused }

// CurrentReport asks some endpoints, and the members that a paused one lists. It returns the endpoint and the report of one that
// has not paused, or nil.
func CurrentReport(ctx context.Context, paused *api.StatusReport, endpoints []string, timeout time.Duration) (string, *api.StatusReport) {
	endpoints = slices.Clone(endpoints)
	for _, m := range paused.Members {
		if m.ID != paused.ID && m.Client != "" {
			endpoints = append(endpoints, m.Client)
		}
	}
	for _, a := range AskAll(ctx, endpoints, timeout) {
		if r := a.Report; r != nil && !r.Paused && !r.Removed && r.Cluster == paused.Cluster {
			return a.Endpoint, r
		}
	}
	return "", nil
}
