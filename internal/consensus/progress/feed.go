package progress

import "veche/raft"

// A Feed asks the core of a leader for a raft.InputFeed.
type Feed struct {
	To    raft.NodeID
	After raft.Index
}

// wantsFeed is rule 6. A follower asks by reporting its commit index.
func (j *Monitor) wantsFeed(f *Facts) bool {
	return j.disk.waited() >= j.timeout/4 && !j.verdict.Away && !f.Paused && f.Stored.Given < f.Stored.Done+unstoredMax
}

// feeds answers each such report once, as soon as more is committed.
func (j *Monitor) feeds(f *Facts) (all []Feed) {
	for _, p := range j.peers {
		if has := p.report.Commit; f.Role == raft.Leader && p.term == f.Term && !p.fed && has != 0 && has < f.Commit {
			all, p.fed = append(all, Feed{p.id, has}), true
		}
	}
	return all
}
