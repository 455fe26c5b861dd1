package terms

import (
	"veche/internal/consensus/replica"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/raft"
)

// The leases of a server, as in package service.

// millis returns the time for the expirer.
func (s *server) millis() store.Time { return 1 + store.Time(s.now()/millisecond) }

// ward proposes the expirer's commands, one at a time.
func (s *server) ward() {
	if s.warding {
		return
	}
	var leads raft.Term
	if s.status.Role == raft.Leader {
		leads = s.status.Term
	}
	if s.expirer.StalledLeadership = 0; leads%3 == 2 { // no lease may end early, whenever this is set
		s.expirer.StalledLeadership = leases.Forever
	}
	command, wait := s.expirer.Next(s.store, leads, s.millis())
	if command == nil {
		if wait != leases.Forever {
			s.wakeBy(&s.wardAlarm, s.now()+Time(max(wait, 1))*millisecond, func() { s.after(0, s.ward) })
		}
		return
	}
	s.warding = true
	propose := func() {
		s.loop.Propose(group, &replica.Request{Command: command, Waiter: waiter(func(r replica.Result) {
			res, _ := r.Value.(store.Result)
			if r.Err != nil || res.Err != nil {
				s.expirer.Done(nil, 0)
			} else {
				s.countCommand(res.Kind, r.Term != leads)
				s.expirer.Done(&res, r.Term)
			}
			s.after(s.c.latency()/10, func() { s.warding = false; s.ward() })
		})})
		s.turn()
	}
	s.after(max(0, s.slowUntil-s.w.now), func() { s.whenOpened(propose) })
}

// countCommand counts a command of the expirer, which may have reached the log through another leader.
func (s *server) countCommand(kind store.Kind, deposed bool) {
	what := map[store.Kind]string{store.KindTick: "tick", store.KindLeaseClose: "close", store.KindLeaseLapse: "lapse"}[kind]
	if deposed {
		what += " of a deposed leader"
	}
	s.w.result[what]++
}

// renew renews a lease. It calls done, unless that fails.
func (s *server) renew(lease store.Lease, done func(exists bool)) {
	ids := []store.Lease{lease}
	inLog := func() {
		command := store.EncodeLeaseKeep(nil, &store.LeaseKeep{IDs: ids})
		if s.w.chance(10) { // as a member does whose renewals are all in the log
			command = store.EncodeLeaseRenew(nil, &store.LeaseRenew{IDs: ids})
		}
		s.write(command, func(res *store.Result) {
			if res != nil {
				done(res.Lease.TTLs[0] != 0)
			}
		})
	}
	if !leases.Renewed(s.store, lease) {
		inLog()
		return
	}
	s.loop.Read(group, &replica.Request{Note: leases.Renewal(ids), Waiter: waiter(func(r replica.Result) {
		switch {
		case r.Err != nil:
		case leases.Renewed(s.store, lease):
			s.w.result["renewed by a read"]++
			done(true)
		default:
			s.w.result["closed during the read"]++
			inLog()
		}
	})})
	s.turn()
}
