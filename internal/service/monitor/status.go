package monitor

import (
	"net/http"
	"slices"
	"time"

	"veche/internal/service"
	"veche/internal/service/api"
	"veche/raft"
)

// statusReport returns a status as the API shows it.
func (s *Monitor) statusReport(st *service.State) api.StatusReport {
	names := st.Names()
	timing := s.timing(st)
	r := api.StatusReport{
		Name: s.cfg.Member.Name, ID: api.ID(s.cfg.Member.Self), Cluster: st.ClusterHex(),
		Role: roleName(st.Role), Learner: st.IsLearner(s.cfg.Member.Self), Removed: st.Removed, Standing: standingName(st.Standing),
		Version: s.cfg.Member.Version, UptimeMS: time.Since(s.started).Milliseconds(), Fault: st.HaltReason(),
		Term: uint64(st.Term), Vote: api.ID(st.Vote), Confirmed: st.Confirmed,
		Leader:        api.Named{ID: api.ID(st.Leader), Name: names[st.Leader]},
		LastContactMS: elapsedMS(st.Now, st.AnyLeaderHeard),
		Elections:     st.Elections,
		Commit:        uint64(st.Commit), Applied: uint64(st.Applied),
		Persisted: uint64(st.Persisted), LastIndex: uint64(st.LastIndex),
		Lag: lag(st.Commit, st.Applied), Held: uint64(st.Held), NoSpace: st.LogFull || s.cfg.Service.SpaceShort(),
		Snapshot: uint64(st.Snapshot), Cut: uint64(st.Cut),
		Members: service.MemberReports(&st.Config), Changing: jointReport(&st.Config), Pending: st.ChangePending(), Level: int(st.Level),
		Floor: int(st.Config.Floor), Format: st.Format, Spills: s.cfg.Service.Spills(), Warnings: s.cfg.Service.Warnings(),
		FastDetection:     s.cfg.Member.FastDetection,
		ElectionTimeoutMS: [2]int64{milliseconds(timing.ElectionMin), milliseconds(timing.ElectionMax)},
		HeartbeatMS:       milliseconds(timing.Heartbeat),
		AutoTiming:        s.cfg.Member.AutoTiming,
		Realtime:          s.cfg.Member.Realtime,
		LeaseReads:        s.cfg.Member.LeaseReads,
		Lease:             st.HasLease(),
	}
	r.Paused, r.KeepsHistory = st.NoRoom, s.cfg.Service.KeepsHistory()
	r.Progress, r.Witness = progressReport(st), s.cfg.Service.Witness()
	r.PeerPorts, r.List = s.cfg.Service.ServesAtPeerPort(), s.cfg.Service.List()
	r.Values = valuesReport(s.cfg.Service.ValueHealth())
	if r.ZooKeeper = s.zooKeeperReport(); r.ZooKeeper != nil && r.ZooKeeper.Nodes > 0 && s.cfg.Member.EtcdSnapshots {
		r.Warnings = append(slices.Clip(r.Warnings), etcdSnapshotsWarning)
	}
	if text := s.OpenTreeWarning(); text != "" && !st.Replaying {
		r.Warnings = append(slices.Clip(r.Warnings), text)
	}
	s.addCertificates(&r)
	space := s.cfg.Service.Space()
	r.Limits, r.Lacking = spaceReports(st, space)
	r.NoSpaceCause = noSpaceCause(st, space)
	r.FullDisks = fullDisks(st, space)
	if st.Role == raft.Leader {
		r.LastContactMS = 0
	}
	if f := st.Receiving; f != nil {
		r.Fetching = &api.FetchReport{From: st.Named(f.Peer), Index: uint64(f.Index), Bytes: f.Bytes, Total: f.Total, Retries: f.Retries}
		if f.Err != nil {
			r.Fetching.Error = f.Err.Error()
		}
	}
	if f := st.Loading; f != nil {
		r.Loading = &api.FetchReport{From: st.Named(f.Peer), Index: uint64(f.Index), Bytes: f.Bytes, Total: f.Total}
	}
	for _, d := range st.Differences {
		r.Differences = append(r.Differences, api.DifferenceReport{Member: st.Named(d.Member), From: st.Named(d.From), Index: uint64(d.Index), Part: partName(d.Log)})
	}
	for _, q := range st.Peers {
		r.Peers = append(r.Peers, api.PeerReport{
			ID: api.ID(q.ID), Name: names[q.ID], Match: uint64(q.Match), Next: uint64(q.Next),
			Lag: lag(st.LastIndex, q.Match), LastContactMS: elapsedMS(st.Now, q.LastContact), Probing: q.Probing, Inflight: q.Inflight,
			Snapshot: uint64(q.Snapshot), CaughtUp: q.CaughtUp, RoundTripUS: int64(q.RoundTrip / raft.Microsecond),
			OtherTiming: q.OtherTiming, Damaged: q.Uncounted, Leaving: q.Removed,
		})
	}
	return r
}

// timing returns the current timing, or that of the configuration before the core
// reports one.
func (s *Monitor) timing(st *service.State) raft.Config {
	t := raft.Config{ElectionMin: st.ElectionMin, ElectionMax: st.ElectionMax, Heartbeat: st.Heartbeat}
	if t.ElectionMax == 0 {
		t.ElectionMin, t.ElectionMax = s.cfg.Member.ElectionMin, s.cfg.Member.ElectionMax
	}
	if t.Heartbeat == 0 {
		t.Heartbeat = s.cfg.Member.Heartbeat
	}
	return t
}

// jointReport returns the halves of a joint configuration, or nil for any other.
func jointReport(c *raft.Configuration) *api.ChangingReport {
	if len(c.Outgoing) == 0 {
		return nil
	}
	half := func(ids []raft.NodeID) (list []api.Named) {
		for _, id := range ids {
			m, _ := c.Member(id)
			list = append(list, api.Named{ID: api.ID(id), Name: m.Name})
		}
		return list
	}
	return &api.ChangingReport{Old: half(c.Outgoing), New: half(c.Voters)}
}

// elapsedMS returns the milliseconds from then to now, or -1 if then is 0.
func elapsedMS(now, then raft.Time) int64 {
	if then == 0 {
		return -1
	}
	return milliseconds(raft.Duration(max(now-then, 0)))
}

func milliseconds(d raft.Duration) int64 { return int64(d / raft.Millisecond) }

// lag returns by how much a is ahead of b.
func lag(a, b raft.Index) uint64 {
	if a <= b {
		return 0
	}
	return uint64(a - b)
}

func roleName(r raft.Role) string {
	switch r {
	case raft.Follower:
		return "follower"
	case raft.PreCandidate:
		return "pre-candidate"
	case raft.Candidate:
		return "candidate"
	case raft.Leader:
		return "leader"
	}
	return "unknown"
}

func partName(log bool) string {
	if log {
		return "log"
	}
	return "state"
}

func standingName(s raft.Standing) string {
	switch s {
	case raft.Admitted:
		return "admitted"
	case raft.Damaged:
		return "damaged"
	}
	return "fresh"
}

func (s *Monitor) serveStatus(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has(api.ExamineQuery) {
		s.examine(r.Context())
	}
	var masters *api.MastersReport
	if r.URL.Query().Has(api.MastersQuery) {
		masters = s.masters(r.Context())
	}
	st := s.cfg.Service.State()
	report := s.statusReport(&st)
	report.Masters = masters
	api.WriteJSON(w, http.StatusOK, report)
}
