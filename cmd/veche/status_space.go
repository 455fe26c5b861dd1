package main

import (
	"fmt"
	"slices"
	"strings"

	"veche/internal/consensus/capacity"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/service/api"
)

// withoutSpace returns the members that refuse puts.
func (s *statusSurvey) withoutSpace() (names []string) {
	for _, v := range s.members {
		if v.Report != nil && v.Report.NoSpace {
			names = append(names, v.Label())
		}
	}
	return names
}

func isCurrent(v view.Member) bool { return v.Report != nil && !v.Paused() }

// forgetOutdatedMembers drops the lists of paused members, if another member has answered.
func forgetOutdatedMembers(views []view.Member) {
	for i := range views {
		if views[i].Paused() && slices.ContainsFunc(views, isCurrent) {
			views[i].Members, views[i].Voters = nil, 0
		}
	}
}

// spaceFacts returns sentences on the limits of the store, and on the members that lack room.
func (s *statusSurvey) spaceFacts() (out []string) {
	l := s.bestReport()
	if l == nil {
		return nil
	}
	explained, used := false, map[string]int64{}
	for _, limit := range l.Limits {
		name, by := cli.Printable(limit.Name), view.NameOrID(limit.Member.Name, limit.Member.ID)
		text := fmt.Sprintf("%s limit: %s of %s used", name, cli.SizeText(uint64(limit.Used)), limitText(limit.Max))
		if limit.Member.ID != 0 { // the quota is set by the leader, and there may be none
			text += ", set by " + by
		}
		if used[limit.Name] = limit.Used; limit.Full {
			explained = true
			text += "; no space for puts: " + remedyFor(l, name, by, limit.Max)
			if name == "disk" && slices.ContainsFunc(s.members, func(v view.Member) bool { return v.Err != "" }) {
				text += "; the disk of a member that is down does not count until you start it"
			}
		}
		out = append(out, text)
	}
	var full []string
	for _, m := range l.FullDisks {
		full = append(full, view.NameOrID(m.Name, m.ID))
	}
	if slices.Sort(full); len(full) > 1 {
		out = append(out, strings.Join(full, ", ")+" have full disks; puts need room on a quorum of the voters")
	}
	short := s.withoutSpace()
	for _, r := range l.Lacking {
		name := view.NameOrID(r.Member.Name, r.Member.ID)
		short = slices.DeleteFunc(short, func(other string) bool { return other == name })
		out = append(out, lackText(l, name, r, used))
	}
	if !l.Paused && slices.ContainsFunc(l.Members, func(m api.MemberReport) bool { return lacksRoom(l, m.ID) }) {
		out = append(out, s.toleranceText(l))
	}
	for _, v := range s.members {
		if v.Report != nil && v.Report.NoSpaceCause != "" {
			short = slices.DeleteFunc(short, func(other string) bool { return other == v.Label() })
			out = append(out, "no space for puts on "+v.Label()+": "+cli.Printable(v.Report.NoSpaceCause))
		}
	}
	if len(short) > 0 && !explained {
		out = append(out, "no space for puts on "+strings.Join(short, ", ")+": their logs name the limit")
	}
	return out
}

// bestReport returns the leader's report, or else the most current one, or nil.
func (s *statusSurvey) bestReport() *api.StatusReport {
	if s.leader >= 0 && s.members[s.leader].Report != nil {
		return s.members[s.leader].Report
	}
	if at := slices.IndexFunc(s.members, isCurrent); at >= 0 {
		return s.members[at].Report
	}
	for _, v := range s.members {
		if v.Report != nil {
			return v.Report
		}
	}
	return nil
}

// limitText spells a limit. The lowest is one byte, since 0 means that there is none.
func limitText(bytes int64) string {
	if bytes == 1 {
		bytes = 0
	}
	return cli.SizeText(uint64(bytes))
}

func remedyFor(l *api.StatusReport, limit, member string, allowed int64) string {
	b := capacity.Bound{Kind: capacity.Kind(limit), Limit: capacity.Limit{Bytes: allowed}}
	return b.Remedy(member, l.ZooKeeper != nil && l.ZooKeeper.Nodes > 0)
}

// lackText returns the reason why a member has paused. used has the use of each limit.
func lackText(l *api.StatusReport, name string, r api.RoomReport, used map[string]int64) string {
	var causes []string
	for _, b := range capacity.Outgrown(r.Memory, r.Disk, capacity.Usage{Size: used["disk"], Resident: used["memory"]}) {
		causes = append(causes, fmt.Sprintf("its %s allows %s, and the store needs %s; to bring it back, %s",
			b.Kind, limitText(b.Bytes), cli.SizeText(uint64(b.Used)), remedyFor(l, string(b.Kind), name, b.Bytes)))
	}
	if len(causes) == 0 {
		return name + " has paused for lack of room, and continues by itself when a snapshot fits; if very long keys were deleted, put any key and run veche compact again"
	}
	return name + " lacks room and has paused: " + strings.Join(causes, "; ")
}

// lacksRoom reports whether a member has paused, or is behind with a disk that the store exceeds. The second one
// does not pause while it is needed, but its log is full.
func lacksRoom(l *api.StatusReport, id api.ID) bool {
	paused := slices.ContainsFunc(l.Lacking, func(r api.RoomReport) bool { return r.Member.ID == id })
	behind := slices.ContainsFunc(l.Peers, func(p api.PeerReport) bool { return p.ID == id && p.Match < l.Commit })
	return paused || behind && slices.ContainsFunc(l.Limits, func(r api.LimitReport) bool {
		return r.Name == "disk" && r.Member.ID == id && r.Used > r.Max
	})
}

// toleranceText returns a line with the number of failures that the cluster still tolerates.
func (s *statusSurvey) toleranceText(l *api.StatusReport) string {
	voters, working := 0, 0
	for _, m := range l.Members {
		if m.Learner {
			continue
		}
		voters++
		down := slices.ContainsFunc(s.members, func(v view.Member) bool { return v.Err != "" && v.Label() == view.NameOrID(m.Name, m.ID) })
		if !lacksRoom(l, m.ID) && !down {
			working++
		}
	}
	majority := voters/2 + 1
	if working < majority {
		return fmt.Sprintf("only %d of %d voters work, so nothing can be committed, not even a delete: first start a member that is down, or make room on one that is full", working, voters)
	}
	return fmt.Sprintf("fault tolerance: %d of %d voters work, so the cluster tolerates %d more failures instead of %d", working, voters, max(working-majority, 0), voters-majority)
}
