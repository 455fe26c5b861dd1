package service

import (
	"context"
	"slices"
	"time"

	"veche/internal/consensus/capacity"
	"veche/internal/state/store"
	"veche/internal/sys/lazytimer"
	"veche/raft"
)

// A Space measures this member's room. While the member leads, it keeps the replicated quota within the
// limits of all members, and compacts the history as this member's settings say.
type Space struct {
	s         *Service
	quota     int64
	compactor compactor
	told      spaceLog
	checked   time.Duration // when the memory was last found exhausted
	rest      time.Duration // until when no compaction is hurried, after one has failed
}

// NewSpace returns a Space, which does nothing until Run or Keep. A quota of 0 means no limit
// but memory and disk. It must be called before the first request.
func NewSpace(s *Service, quota int64, c Compaction) *Space {
	s.room.with(func(m *capacity.Member) {
		m.Setting, m.RequestMax = quota, max(m.RequestMax, int64(s.cfg.RequestBytes))
	})
	s.learn()
	return &Space{s: s, quota: quota, compactor: compactor{Compaction: c}}
}

// Run looks after the space until Config.Running ends.
func (sp *Space) Run() {
	started := time.Now()
	t := time.NewTimer(spaceEvery)
	defer t.Stop()
	for active := started; ; {
		applied, changed := sp.s.room.noted.Next(), sp.s.Changed()
		sp.Keep(time.Since(started))
		var rousing <-chan struct{}
		if t.Reset(spaceEvery); time.Since(active) > spaceRestAfter && !sp.s.NoRoom() {
			t.Reset(lazytimer.UntilBeat(spaceRest))
			rousing = applied
		}
		select {
		case <-t.C:
		case <-rousing:
		case <-sp.s.room.wake:
		case <-changed:
			active = time.Now()
		case <-sp.s.cfg.Running.Done():
			return
		}
		select {
		case <-applied:
			active = time.Now()
		default:
		}
	}
}

// Keep does what is due. now is the time since the start. It must not be called during Run.
func (sp *Space) Keep(now time.Duration) {
	s, r := sp.s, sp.s.room
	st := s.State()
	r.measure(0)
	exhausted := sp.exhausted(now)
	r.with(func(m *capacity.Member) { m.Setting, m.Exhausted = sp.quota, exhausted })
	m := s.learn()
	if r.volume != nil {
		if r.volume.Reserve(m.Reserve()); m.Tight() {
			s.disk.Hurry()
		}
	}
	sp.told.update(s, &st)
	var due, middle store.Revision
	if sp.compactor.Compaction != (Compaction{}) {
		s.View(func(st *store.Store) {
			due, middle = sp.compactor.next(now, st.Revision(), st.CompactRevision()), (st.CompactRevision()+st.Revision()+1)/2
		})
	}
	if st.Role != raft.Leader || st.HaltReason() != "" || st.NoRoom || m.Limits.Leader != s.cfg.Self {
		return
	}
	if quota, renew := m.Limits.Renewal(m.Usage); renew {
		if _, _, err := s.propose(s.cfg.Running, store.EncodeQuota(nil, &store.Quota{Bytes: quota})); err == nil {
			sp.told.renewed(s, &st, &m, quota)
		}
	}
	if m.Usage.Spills && !st.Config.Allows(raft.LevelFloor) && len(st.Config.Below(raft.LevelFloor)) == 0 {
		sp.allowCheckpoints()
	}
	needsSnapshot := func(p raft.PeerStatus) bool {
		room := st.Rooms[p.ID]
		return room.Paused != 0 && !room.Damaged && p.Match == st.LastIndex
	}
	if slices.ContainsFunc(st.Peers, needsSnapshot) {
		s.proposeNothing(s.cfg.Running) // a member installs no snapshot that its log already covers
	}
	if middle > due && !sp.compactor.Strict && now >= sp.rest && m.Limits.Hurries(m.Usage) {
		due = middle
		s.cfg.Log.Warn("space is short, so older history goes earlier than --auto-compaction-retention says", "revision", due, "bytes", m.Usage.Size, "limit", m.Limits.SizeLimit(m.Usage))
	}
	if due > 0 {
		sp.compact(due, now)
	}
}

// exhausted reports whether the process exceeds its memory. The limits prevent that, unless sparse
// survivors of many sizes keep the allocator from using freed memory again.
func (sp *Space) exhausted(now time.Duration) bool {
	if sp.told.exhausted && now-sp.checked < exhaustedEvery {
		return true
	}
	sp.checked = now
	return !sp.s.room.overCapacity() && sp.s.memory.limit.Exceeded()
}

func (sp *Space) compact(at store.Revision, now time.Duration) {
	s := sp.s
	_, _, err := s.propose(s.cfg.Running, store.EncodeCompact(nil, &store.Compact{Revision: at}))
	if err != nil && err != store.ErrCompacted { // else a client was quicker
		s.cfg.Log.Warn("the history was not compacted; trying again", "revision", at, "err", err)
		sp.compactor.failed()
		sp.rest = now + hurryRest
		return
	}
	s.cfg.Log.Info("the history was compacted automatically", "revision", at)
}

// allowCheckpoints raises the floor of the cluster, by a transaction that needs it and does nothing. Below
// that floor every snapshot has all values.
func (sp *Space) allowCheckpoints() {
	s := sp.s
	if _, _, err := s.propose(s.cfg.Running, store.EncodeTxn(nil, &store.Txn{Large: true})); err == nil {
		s.cfg.Log.Info("the store keeps its large values on disk from now on, which earlier releases cannot read", "level", raft.LevelFloor)
	}
}

// FreeGarbage begins to free the disk space of all values that compactions have discarded, however few they are.
// It reports whether there were any that nothing was freeing yet.
func (s *Service) FreeGarbage(ctx context.Context) bool {
	if !s.disk.Hurry() {
		return false
	}
	s.proposeNothing(ctx) // the checkpoint for that is written after the next command
	return true
}

// proposeNothing adds an entry to the log. If that fails, any later command does as well.
func (s *Service) proposeNothing(ctx context.Context) {
	_, _, _ = s.propose(ctx, store.EncodeTxn(nil, &store.Txn{}))
}
