package space

import (
	"errors"
	"slices"

	"veche/internal/consensus/capacity"
	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// This file connects a member to package capacity, as package service does, and scales all sizes.

const (
	scale      = 256
	logMax     = 64 << 20
	requestMax = 1536 << 10
)

func (m *member) noteUsage() {
	u := capacity.UsageOf(m.store, m.disk.Budget())
	for _, bytes := range []*int64{&u.Size, &u.Resident, &u.History, &u.ResidentHistory, &u.Copy, &u.Quota, &u.Headroom} {
		*bytes *= scale
	}
	if u.Compacted != m.rules.Usage.Compacted {
		m.rules.Deleted = m.store.DeletedSize() * scale
	}
	if m.rules.Note(u); m.group != nil {
		m.renew()
	}
}

func (m *member) Room() raft.Room { return m.rules.Room(m.w.now) }

func (m *member) Takes(l *capacity.Limits, command []byte) bool {
	if m.rules.Stale() {
		m.rules.Measure(m.measure(), m.w.now)
		m.learn()
	}
	return m.rules.Takes(l, m, command)
}

func (m *member) Disk(needed bool) (logLimit, spare int64, tidies bool) {
	return m.rules.LogLimit() / scale, m.rules.SpareToFetch(needed) / scale, m.rules.Tidies()
}

func (m *member) spare(fetched bool) int64 {
	if m.rules.Measure(m.measure(), m.w.now); fetched {
		return m.rules.SpareToFetch(true) / scale
	}
	return m.rules.Spare(true) / scale
}

func (m *member) GrowthAtMost(command []byte) (size, small int64) {
	size, small = m.store.GrowthAtMost(command)
	return size * scale, small * scale
}

func (m *member) GrowthBy(command []byte) (size, large int64) {
	size, large = m.store.GrowthBy(command)
	return size * scale, large * scale
}

func (m *member) learn() raft.Status {
	st := m.group.Core().Status()
	c := capacity.Cluster{Config: &st.Config, Self: m.id, Leader: st.Leader, Own: m.Room(), Rooms: m.group.Rooms()}
	m.rules.Learn(&c)
	return st
}

func (m *member) leads() bool {
	return m.group.Core().Role() == raft.Leader && m.rules.Limits.Leader == m.id && !m.group.NoRoom()
}

// keep is service.Space.Keep.
func (m *member) keep() {
	m.rules.Measure(m.measure(), m.w.now)
	m.reserve = min(m.rules.Reserve(), m.volume-m.foreign-m.used())
	st := m.learn()
	if m.rules.Tight() {
		m.disk.Hurry()
	}
	m.renew()
	paused := func(p raft.PeerStatus) bool {
		room := m.group.Rooms()[p.ID]
		return room.Paused != 0 && !room.Damaged && p.Match == st.LastIndex
	}
	if m.leads() && (slices.ContainsFunc(st.Peers, paused) || m.store.Spills() && st.Config.Floor == 0) {
		m.submit(store.EncodeTxn(nil, &store.Txn{Large: true}), func(replica.Result) {})
	}
}

func (m *member) renew() {
	quota, due := m.rules.Limits.Renewal(m.rules.Usage)
	if due && !m.renewing && m.leads() {
		m.renewing = true
		m.after(0, func() {
			m.submit(store.EncodeQuota(nil, &store.Quota{Bytes: (quota + scale - 1) / scale}), func(replica.Result) {
				m.after(raft.Millisecond, func() { m.renewing = false; m.renew() })
			})
		})
	}
}

type waiter func(replica.Result)

func (f waiter) Done(r replica.Result) { f(r) }

// submit proposes a command, or reads if that is nil. It gives up after the time limit of a request.
func (m *member) submit(command []byte, done func(replica.Result)) {
	r, ended, canceled := new(replica.Request), false, false
	r.Command, r.Waiter = command, waiter(func(res replica.Result) {
		if ended {
			m.w.failf("member %d has ended a request twice", m.id)
		}
		if ended = true; !canceled {
			*r = replica.Request{Waiter: r.Waiter} // a host uses it again
		}
		m.after(0, func() { done(res) })
	})
	if command == nil {
		m.loop.Read(group, r)
	} else {
		m.loop.Propose(group, r)
	}
	m.after(requestTime, func() {
		if canceled = !ended; canceled {
			m.loop.Cancel(group, r)
			m.turn()
		}
	})
	m.turn()
}

const requestTime = 7 * raft.Second

// write is service.proposeWhenRoom. done is not called if the member is killed.
func (m *member) write(command []byte, done func(error)) {
	c, _ := store.Decode(command)
	size, large := m.store.GrowthOf(&c)
	growth := capacity.GrowthOf(c.Growth(), size, large)
	growth.Bytes, growth.Kept = growth.Bytes*scale, growth.Kept*scale
	deadline, pause := m.w.now+raft.Time(requestTime), raft.Millisecond
	var try func(current bool)
	again := func(why error) {
		if pause = min(2*pause, 128*raft.Millisecond); m.w.now >= deadline {
			done(why)
		} else {
			m.after(pause, func() { try(true) })
		}
	}
	try = func(current bool) {
		if current {
			m.learn()
		}
		action := capacity.Accept
		if growth.Bytes != 0 {
			action = m.rules.Admit(growth, m.group.Core().Leader(), current, m.w.now)
		}
		switch {
		case action == capacity.Refuse:
			done(store.ErrNoSpace)
		case action == capacity.Wait && current:
			m.renew()
			again(replica.ErrOverloaded)
		case action == capacity.Wait:
			m.submit(nil, func(r replica.Result) {
				if r.Err != nil {
					done(r.Err)
				} else {
					try(true)
				}
			})
		default:
			m.submit(command, func(r replica.Result) {
				if r.Err == nil {
					r.Err = r.Value.(store.Result).Err
				}
				m.rules.Release(growth, r.Err == nil && growth.Bytes != 0)
				switch {
				case r.Err == store.ErrNoSpace:
					m.w.count["race for the last room"]++
					again(replica.ErrOverloaded)
				case errors.Is(r.Err, replica.ErrLogFull) && m.rules.Waits(capacity.LogTimeout, m.w.now):
					again(r.Err)
				default:
					done(r.Err)
				}
			})
		}
	}
	try(false)
}
