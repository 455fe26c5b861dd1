package service

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/memory"
	"veche/raft"
	"veche/store"
)

// The quota is a part of the store, so that all members refuse the same commands. The leader sets
// it to the least of its own setting and the capacities of all members.

// A quotaChoice is the quota that a member wants, and why.
type quotaChoice struct {
	bytes  int64 // 0 means no limit
	origin string
	// unheard is a member whose capacity is not known yet, or empty. It may be the reason for the
	// quota in force, so that is not raised.
	unheard string
}

// chooseQuota returns the quota for a setting, as far as st has the capacities of the members.
// Members whose programs report none do not count.
func chooseQuota(setting int64, st *State) quotaChoice {
	q := quotaChoice{bytes: setting, origin: "--quota-backend-bytes"}
	if len(st.Capacities) == 0 {
		return q
	}
	lower := func(capacity int64, name string) {
		if q.bytes == 0 || capacity < q.bytes {
			q.bytes, q.origin = capacity, "the memory of "+name
		}
	}
	for _, m := range st.Config.Members {
		if capacity, known := st.Capacities[m.ID]; known {
			lower(capacity, m.Name)
		} else if st.Role == raft.Leader && m.Level >= raft.LevelFloor {
			q.unheard = m.Name
		}
	}
	if own, known := st.Capacities[st.Self]; known { // one that joins is not listed at first
		lower(own, "this member")
	}
	return q
}

// raises reports whether q allows more than the quota in force.
func (q *quotaChoice) raises(inForce int64) bool {
	return inForce != 0 && (q.bytes == 0 || q.bytes > inForce)
}

// setQuota proposes the quota that the leader wants, and returns the one in force afterwards.
func (sp *Space) setQuota(q quotaChoice, inForce int64, now time.Duration) int64 {
	s := sp.s
	if q.unheard != "" && q.raises(inForce) {
		if now-sp.led > unheardAfter && sp.unheard != q.unheard {
			sp.unheard = q.unheard
			s.cfg.Log.Warn("the quota is not raised until a member has reported its memory: start it, or remove it", "member", q.unheard, "quota", inForce, "wanted", q.bytes)
		}
		return inForce
	}
	sp.unheard = ""
	if q.bytes == inForce {
		return inForce
	}
	if _, _, err := s.propose(s.cfg.Running, store.EncodeQuota(nil, &store.Quota{Bytes: q.bytes})); err != nil {
		return inForce
	}
	s.cfg.Log.Info("this leader has set the quota of the store", "bytes", q.bytes, "origin", q.origin, "before", inForce)
	return q.bytes
}

// Quota returns the quota in force, or the one that this member wants if none has been set yet. 0
// means no limit.
func (s *Service) Quota() int64 {
	quota := s.quotaInForce()
	if quota == 0 && s.settling.open.Load() {
		st := s.State()
		return chooseQuota(s.settling.setting, &st).bytes
	}
	return quota
}

func (s *Service) quotaInForce() (quota int64) {
	s.View(func(st *store.Store) { _, quota = st.Room() })
	return quota
}

// settling is the time after a start in which the leader may be about to change the quota. Writes
// wait for its end, so that a new quota applies from the first one.
type settling struct {
	open    atomic.Bool
	setting int64         // of this member
	wake    chan struct{} // asks Space.Run to look now
	done    chan struct{}
	once    sync.Once
}

func (t *settling) begin(setting int64) {
	t.setting, t.wake, t.done = setting, make(chan struct{}, 1), make(chan struct{})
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
	notify(s.settling.wake)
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
	passed := 0
	for _, percent := range spaceWarnings {
		if u.limit > 0 && u.size >= u.limit/100*percent {
			passed++
		}
	}
	switch {
	case passed > warned:
		origin := "the leader"
		if want.bytes == u.limit {
			origin = want.origin
		}
		s.cfg.Log.Warn(fmt.Sprintf("the store has reached %d %% of its quota, beyond which puts are refused: delete keys, compact the history, or raise the quota", spaceWarnings[passed-1]),
			"bytes", u.size, "quota", u.limit, "origin", origin, "history", u.history)
	case passed == 0 && warned > 0:
		s.cfg.Log.Info("the store has room again", "bytes", u.size, "quota", u.limit)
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

// usage is the size of a store.
type usage struct {
	size, history int64
	limit         int64 // see room.limit
}

// room is how much the store may grow, for requests that do not wait for the state machine.
type room struct {
	capacity    int64        // of this member without a loan; 0 if it has none
	loan        *memory.Loan // to the clients
	size, quota atomic.Int64 // of the store
	spent       atomic.Bool  // the memory is used up, although the quota is not
	over        atomic.Bool  // the store exceeds the capacity
}

// limit returns the size beyond which this member refuses puts, or 0. That is the quota, unless
// the leader does not know this member's capacity.
func (r *room) limit() int64 {
	quota, capacity := r.quota.Load(), r.loan.Capacity()
	if capacity == 0 || quota != 0 && quota < capacity {
		return quota
	}
	return capacity
}

// left returns by how much the store may grow.
func (r *room) left() int64 { return cmp.Or(r.limit(), math.MaxInt64) - r.size.Load() }

// note updates the room after a change of the store.
func (r *room) note(s *store.Store) {
	_, quota := s.Room()
	r.quota.Store(quota)
	r.size.Store(s.Size())
	r.loan.SetStored(s.Size())
	r.over.Store(r.capacity != 0 && s.Size() > r.capacity)
}

// unlimited reports whether there is no limit.
func (r *room) unlimited() bool { return r.left() > math.MaxInt64/2 }

// SpaceShort reports whether etcd's alarm for space is on: there is no room for the largest request,
// or a small limit is nearly used up.
func (s *Service) SpaceShort() bool {
	return s.room.left() < min(s.room.limit()/16, alarmBelow) || s.room.spent.Load()
}

// Loan returns the memory that the store lends to clients.
func (s *Service) Loan() *memory.Loan { return s.room.loan }

// exceedsSetting reports whether this member leads, and its own setting leaves no room for growth. A
// new leader takes a moment to put that in force.
func (s *Service) exceedsSetting(growth int64) bool {
	setting := s.settling.setting
	return setting != 0 && growth > setting-s.room.size.Load() && s.cfg.Node.Brief().Leader == s.cfg.Self
}

// fits returns an error if the quota will refuse a command. So clients that keep writing
// into a full store do not fill the log. Before it refuses, it applies all that was acknowledged,
// which may include a compaction.
func (s *Service) fits(ctx context.Context, c store.Command) error {
	growth := c.Growth()
	full := func() bool {
		return growth > 0 && (growth > s.room.left() || s.room.spent.Load() || s.exceedsSetting(growth)) && !s.settling.open.Load()
	}
	if !full() {
		return nil
	}
	err := s.runRequest(ctx, false, func(ctx context.Context) error { return s.cfg.Node.Read(ctx, func(host.StateMachine) {}) })
	if err == nil && full() {
		return store.ErrNoSpace
	}
	return err
}
