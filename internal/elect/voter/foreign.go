package voter

import (
	"context"
	"time"

	"veche/internal/daemon"
	"veche/internal/rules/founding/voterlist"
)

// Foreign implements daemon.Extension. A listed voter first asks the dialer.
func (m *member) Foreign(addr string) bool {
	if !m.cfg.isListed() {
		return false
	}
	select {
	case m.listed.foreign <- addr:
	default: // it dials again
	}
	return true
}

// judgeDialers asks each member of another cluster that dials, until ctx ends. It stops this server if the dialer
// contests its cluster, or keeps failing to answer. A single failure may be that of a node which is about to join.
func (m *member) judgeDialers(ctx context.Context) {
	var failedAt time.Time
	for {
		select {
		case addr := <-m.listed.foreign:
			nodes := m.askNodes(ctx, []string{addr}, rejoinAskMax, func([]voterlist.Node) bool { return false })
			switch failing := time.Since(failedAt); {
			case ctx.Err() != nil:
			case len(nodes) > 0 && !nodes[0].Contests(m.ownNode()):
				failedAt = time.Time{}
			case len(nodes) == 0 && failing > dialerLasts:
				failedAt = time.Now()
			case len(nodes) > 0, failing > daemon.RestFar:
				m.DialedByAnother()
			}
		case <-ctx.Done():
			return
		}
	}
}
