package host

import (
	"context"
	"fmt"
	"log/slog"

	"veche/raft"
	"veche/raft/explain"
)

// handleEvents passes events on, logs those that an operator should see, and stops the Host
// for those that end it.
func (h *Host) handleEvents(events []raft.Event) {
	if h.cfg.Events != nil {
		h.cfg.Events(events)
	}
	for k := range events {
		e := &events[k]
		switch e.Kind {
		case raft.EventFault:
			h.fail(fmt.Errorf("this server has halted, because an invariant is broken: %s; keep its data directory and report the fault", h.core.Core().Status().Fault))
		case raft.EventRefusedDisk:
			if e.Reason == raft.ReasonLevel {
				h.fail(fmt.Errorf("this server has stopped, since the data that %s sends were %w", h.memberName(e.Peer), raft.ErrNewer))
				continue
			}
			err := ErrOtherDisk
			if e.Reason == raft.ReasonNotMember {
				err = ErrNotMember
			}
			if h.cfg.Raft.Found {
				err = fmt.Errorf("%w, so it bootstraps no other; remove it from that cluster, add it again, and "+
					"start it as a new member with an empty directory", err)
			}
			h.fail(fmt.Errorf("refused by %s: %w", h.memberName(e.Peer), err))
		case raft.EventContradicted:
			if e.Reason != raft.ReasonConflict { // this member leads; Peer stops
				h.log.LogAttrs(context.Background(), slog.LevelError, h.memberName(e.Node)+" "+explain.Event(e, h.memberName), slog.Uint64("group", uint64(e.Group)))
				continue
			}
			h.fail(fmt.Errorf("the cluster, led by %s, continues without entry %d, which this server knows to be committed: disks have lost data that they had confirmed. "+
				"This server has stopped. Keep its data directory, which may have the only copy of those data, and compare them. "+
				"To continue without them, replace this member, with another data directory", h.memberName(e.Peer), e.Index))
		case raft.EventRemoved:
			h.fail(fmt.Errorf("%w", ErrRemoved))
		case raft.EventOutvoted:
			h.fail(fmt.Errorf("replace this member: %w at entry %d, where %s; it has stopped, and its data directory is kept", ErrOutvoted, e.Index, e.Reason))
		case raft.EventSpoiled:
			h.spoiled = e.Index
			h.fail(fmt.Errorf("the cluster skips entry %d, which this server has applied: %w", e.Index, ErrSpoiled))
		case raft.EventDataDiffers:
			h.log.LogAttrs(context.Background(), slog.LevelError, h.memberName(e.Node)+" "+explain.Event(e, h.memberName),
				slog.Uint64("group", uint64(e.Group)), slog.Uint64("term", uint64(e.Term)))
		case raft.EventDamaged, raft.EventDiskStalled, raft.EventTimingDiffers, raft.EventForeign, raft.EventDeserted, raft.EventElectedByAll,
			raft.EventHeld, raft.EventSkipped:
			h.log.LogAttrs(context.Background(), slog.LevelWarn, h.memberName(e.Node)+" "+explain.Event(e, h.memberName),
				slog.Uint64("group", uint64(e.Group)), slog.Uint64("term", uint64(e.Term)))
		case raft.EventLeaderKnown:
			if k > 0 && events[k-1].Kind == raft.EventBecameFollower && events[k-1].Peer == e.Peer {
				continue // that line has named the leader
			}
			fallthrough
		case raft.EventBecameLeader, raft.EventBecameFollower, raft.EventBecameCandidate, raft.EventLeaderGone,
			raft.EventPledged, raft.EventClaimed, raft.EventAdmitted, raft.EventTransferStarted, raft.EventTransferAborted, raft.EventPeerLost, raft.EventPeerBack, raft.EventLogFull, raft.EventDataAgrees,
			raft.EventSnapshotOffered, raft.EventSnapshotInstalled, raft.EventRepaired, raft.EventConfigCommitted:
			h.log.LogAttrs(context.Background(), slog.LevelInfo, h.memberName(e.Node)+" "+explain.Event(e, h.memberName),
				slog.Uint64("group", uint64(e.Group)), slog.Uint64("term", uint64(e.Term)))
		}
	}
}

// memberName returns the name of a member, or its id if it has none.
func (h *Host) memberName(id raft.NodeID) string {
	if id == 0 {
		return "an unknown member"
	}
	s := h.latest()
	if m, ok := s.Config.Member(id); ok && m.Name != "" {
		return m.Name
	}
	return id.String()
}
