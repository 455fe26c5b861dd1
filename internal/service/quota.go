package service

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/raft"
	"veche/store"
)

// The quota is a part of the store, so that all members refuse the same commands. It is the leader's
// setting while the resident part of the store (see room) takes at most half of the least capacity
// of all members. Beyond that, it is at most that capacity plus the large values, and the leader renews
// it as these change.

// usage is the size of a store.
type usage struct {
	size, resident           int64
	history, residentHistory int64 // the parts of both that a compaction would free
	quota                    int64 // in force
	hasDisk                  bool
}

func (r *room) usageOf(st *store.Store) usage {
	u := usage{size: st.Size(), resident: r.residentOf(st), history: st.HistorySize(), residentHistory: st.HistorySize(), hasDisk: r.disk != nil}
	if _, u.quota = st.Room(); u.hasDisk {
		u.residentHistory -= st.LargeHistorySize()
	}
	return u
}

func (s *Service) usage() (u usage) {
	s.View(func(st *store.Store) { u = s.room.usageOf(st) })
	return u
}

// A quotaChoice is the quota that a member wants, and why.
type quotaChoice struct {
	bytes    int64 // 0 means no limit
	origin   string
	capacity int64 // the least of all members; 0 if none is known
	filled   bool  // the disk of a member is full
	// unheard is a member whose capacity is not known yet, or empty. It may be the reason for the
	// quota in force, so that is raised only for large values.
	unheard string
}

const fromSetting = "--quota-backend-bytes"

// chooseQuota returns the quota for a setting, as far as st has the capacities of the members.
// Members whose programs report none do not count.
func chooseQuota(setting int64, st *State, u usage) quotaChoice {
	q := quotaChoice{bytes: setting, origin: fromSetting}
	if len(st.Capacities) == 0 {
		return q
	}
	var smallest, filled string
	lower := func(id raft.NodeID, name string) {
		switch capacity := st.Capacities[id]; {
		case capacity == diskFull && silent(st, id): // the store grows into that disk no longer
		case capacity == diskFull:
			q.filled, filled = true, cmp.Or(filled, name)
		case q.capacity == 0 || capacity < q.capacity:
			q.capacity, smallest = capacity, name
		}
	}
	for _, m := range st.Config.Members {
		if _, known := st.Capacities[m.ID]; known {
			lower(m.ID, m.Name)
		} else if st.Role == raft.Leader && m.Level >= raft.LevelFloor {
			q.unheard = m.Name
		}
	}
	if _, known := st.Capacities[st.Self]; known { // one that joins is not listed at first
		lower(st.Self, "this member")
	}
	if q.filled {
		q.bytes, q.origin = least(least(setting, u.quota), max(u.size, 1)), "the disk of "+filled
		return q
	}
	if q.capacity == 0 || u.hasDisk && u.resident <= q.capacity/2 {
		return q
	}
	if bytes := q.capacity + u.size - u.resident; below(setting, bytes) > 0 {
		q.bytes, q.origin = bytes, "the memory of "+smallest
	}
	return q
}

// raises reports whether q allows more than the quota in force.
func (q *quotaChoice) raises(inForce int64) bool {
	return inForce != 0 && (q.bytes == 0 || q.bytes > inForce)
}

// met reports whether the quota in force is q, or less than a step behind the large values.
func (q *quotaChoice) met(u usage) bool {
	return q.bytes == u.quota || q.origin != fromSetting && u.size > u.resident && q.raises(u.quota) && q.bytes-u.quota < (q.bytes-u.size)/renewalSteps
}

// setQuota proposes the quota that the leader wants, and returns the one in force afterwards.
func (sp *Space) setQuota(q quotaChoice, u usage, now time.Duration) int64 {
	s := sp.s
	if q.filled {
		sp.released = max(sp.released, u.quota)
	}
	if q.unheard != "" && q.raises(u.quota) {
		if now-sp.led > unheardAfter && sp.unheard != q.unheard {
			sp.unheard = q.unheard
			s.cfg.Log.Warn("the quota is not raised until a member has reported its memory, or has been removed or replaced", "member", q.unheard, "quota", u.quota, "wanted", q.bytes)
		}
		if kept := max(u.quota, sp.released, s.room.allowance.Load()+u.size-u.resident); below(q.bytes, kept) > 0 {
			q.bytes, q.origin = kept, "the memory of "+q.unheard
		}
	} else {
		sp.unheard = ""
	}
	if q.met(u) {
		return u.quota
	}
	if _, _, err := s.propose(s.cfg.Running, store.EncodeQuota(nil, &store.Quota{Bytes: q.bytes})); err != nil {
		return u.quota
	}
	if q.origin == fromSetting || q.origin != sp.origin || u.size == u.resident { // not for each renewal
		s.cfg.Log.Info("this leader has set the quota of the store", "bytes", q.bytes, "origin", q.origin, "before", u.quota)
	}
	if sp.origin = q.origin; !q.filled {
		sp.released = 0
	}
	return q.bytes
}

// Quota returns the size at which the store is full (see sizeLimit), or the quota that this member
// wants if none has been set yet. 0 means no limit.
func (s *Service) Quota() int64 {
	if s.room.quota.Load() == 0 && s.settling.open.Load() {
		return chooseQuota(s.setting.Load(), new(s.State()), s.usage()).bytes
	}
	return s.sizeLimit()
}

// settling is the time after a start in which the leader may be about to change the quota. Writes
// wait for its end, so that a new quota applies from the first one.
type settling struct {
	open atomic.Bool
	done chan struct{}
	once sync.Once
}

func (t *settling) begin() {
	t.done = make(chan struct{})
	t.open.Store(true)
}

func (t *settling) end() {
	t.once.Do(func() {
		t.open.Store(false)
		close(t.done)
	})
}

// awaitQuota returns once the quota has settled. Without a leader it fails as a write would.
func (s *Service) awaitQuota(ctx context.Context) error {
	if err := s.cfg.Node.Read(ctx, func(host.StateMachine) {}); err != nil {
		return err
	}
	notify(s.room.wake)
	select {
	case <-s.settling.done:
		return nil
	case <-s.cfg.Running.Done():
		return host.ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

// warnOfSpace logs when the store passes the next of spaceWarnings, and returns how many it
// has passed. warned is the result of the last call, and want this member's choice.
func (s *Service) warnOfSpace(warned int, u usage, want quotaChoice) int {
	passed, limit := 0, s.sizeLimit()
	for _, percent := range spaceWarnings {
		if limit > 0 && u.size >= limit/100*percent {
			passed++
		}
	}
	switch {
	case passed > warned:
		origin := "the leader"
		if want.bytes == limit || want.origin != fromSetting && want.met(u) {
			origin = want.origin
		}
		s.cfg.Log.Warn(fmt.Sprintf("the store has reached %d %% of its quota, beyond which puts are refused: delete keys, compact the history, or raise the quota", spaceWarnings[passed-1]),
			"bytes", u.size, "quota", limit, "origin", origin, "history", u.history, "resident", u.resident)
	case passed == 0 && warned > 0:
		s.cfg.Log.Info("the store has room again", "bytes", u.size, "quota", limit)
	case passed > 0:
		return warned // the size may rise and fall around a mark
	}
	return passed
}

// checkSpent makes this member refuse puts while it exceeds its memory. The quota prevents that,
// unless sparse survivors of many sizes keep the allocator from using freed memory again.
func (sp *Space) checkSpent(now time.Duration) {
	s, was := sp.s, sp.s.room.spent.Load()
	if was && now-sp.spentAt < spentEvery {
		return
	}
	limit := s.memory.limit
	spent := !s.room.over.Load() && limit.Exceeded()
	sp.spentAt = now
	switch s.room.spent.Store(spent); {
	case spent && !was:
		s.cfg.Log.Warn("the memory is used up before the quota, so puts are refused: delete keys and compact, or restart this server", "limit", limit.Bytes, "origin", limit.Origin)
	case was && !spent:
		s.cfg.Log.Info("there is memory for puts again")
	}
}
