package host

import (
	"context"
	"log/slog"
	"slices"

	"veche/internal/consensus/progress"
	"veche/raft"
)

// verdictLog is what the log has said of the verdict.
type verdictLog struct {
	said      []saidFinding
	blocked   bool
	blockedAt raft.Time // when that last held
}

type saidFinding struct {
	progress.Finding
	at, heldAt raft.Time // when it was logged, and when it last held
}

// index returns the place of a finding in said, or -1.
func (l *verdictLog) index(member raft.NodeID, cause progress.Cause) int {
	return slices.IndexFunc(l.said, func(s saidFinding) bool { return s.Member == member && s.Cause == cause })
}

// logVerdict logs each finding at once, and again now and then. It logs an end only after verdictCalm, so that a
// member that is slow at times does not fill the log.
func (h *Host) logVerdict(now raft.Time, was, v *Verdict) {
	l := &h.judging.log
	for _, f := range v.Findings {
		if f.Cause == progress.Disk && l.index(f.Member, progress.Deleted) >= 0 {
			continue // the write has waited for the directory, which is back now
		}
		k := l.index(f.Member, f.Cause)
		if k < 0 {
			k, l.said = len(l.said), append(l.said, saidFinding{Finding: f, at: now - raft.Time(verdictRepeat)})
		}
		if l.said[k].heldAt = now; now-l.said[k].at >= raft.Time(verdictRepeat) {
			l.said[k].at = now
			h.logFinding(f)
		}
	}
	l.said = slices.DeleteFunc(l.said, func(s saidFinding) bool {
		over := now-s.heldAt >= raft.Time(verdictCalm)
		if over && s.Member == v.Own.Member && v.Own.Cause == progress.None { // another member may only be silent
			h.log.Info(h.memberName(s.Member)+" makes progress again", "group", h.group, "cause", s.Cause.String())
		}
		return over
	})
	if v.Relieved && !was.Relieved {
		h.log.Info("this member is not ready, since others make progress without it", "group", h.group)
	}
	if v.Blocked {
		if !l.blocked {
			h.log.Warn(progress.BlockedText, "group", h.group)
		}
		l.blocked, l.blockedAt = true, now
	}
	if l.blocked && now-l.blockedAt >= raft.Time(verdictCalm) && h.judging.status.Leader != 0 {
		l.blocked = false
		h.log.Info("writes no longer wait", "group", h.group)
	}
}

func (h *Host) logFinding(f progress.Finding) {
	level := slog.LevelWarn
	if f.Cause == progress.Behind && f.Waited < verdictRepeat/2 { // as any member is that has been away
		level = slog.LevelInfo
	}
	h.log.Log(context.Background(), level, f.Text(h.memberName(f.Member))+"; "+f.Cause.Advice(), "group", h.group, "cause", f.Cause.String())
}
