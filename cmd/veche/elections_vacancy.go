package main

import (
	"context"
	"fmt"
	"slices"

	"veche/internal/elect/steward"
)

// explainVacancy names the cause if an election has no master since the cluster lacks room.
func (e *electionsCall) explainVacancy(ctx context.Context, reports []electionReport) {
	vacant := func(r electionReport) bool { return len(r.Queue) == 0 }
	if e.store != nil || len(reports) > 0 && !slices.ContainsFunc(reports, vacant) {
		return
	}
	soon, cancel := context.WithTimeout(ctx, electionsCurrent)
	defer cancel()
	if !e.client.LacksRoom(soon, steward.DefaultTTL) {
		return
	}
	fmt.Fprintln(e.progress, "No candidate can enter a queue, since the cluster has no room:")
	s := survey(ctx, e.asked, electionsCurrent)
	for _, fact := range s.spaceFacts() {
		fmt.Fprintln(e.progress, " ", fact)
	}
}
