package daemon

import (
	"slices"

	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
)

// compaction returns how much history this server keeps while it leads. etcd discards none without a setting.
// Earlier releases kept an hour, and their clusters would fill up if that ended.
func (s *start) compaction() server.Compaction {
	c := s.cfg.Space.Compaction
	switch {
	case !s.cfg.EtcdHistory, c == server.Compaction{}:
	case s.cfg.Given["auto-compaction-retention"]:
		c.Strict = true
	case datadir.KeepsHistory(s.cfg.DataDir):
		c = server.Compaction{}
	default:
		s.Log.Warn("history is discarded after an hour, and earlier if space is short, since this cluster has always done so. " +
			"To keep all of it as etcd does, set --auto-compaction-retention=0 on all members")
	}
	return c
}

// KeepsHistory reports whether a member that joins should discard no history without a setting.
func (n *Node) KeepsHistory() bool {
	c := n.m.cfg
	return c.Space.Compaction == server.Compaction{} || c.EtcdHistory && n.keepsHistory
}

// noneKeepsHistory reports whether all members that have answered discard history without a setting.
func noneKeepsHistory(answers []view.Answer) bool {
	return !slices.ContainsFunc(answers, func(a view.Answer) bool { return a.Report != nil && a.Report.KeepsHistory })
}
