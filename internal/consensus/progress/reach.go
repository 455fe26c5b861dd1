package progress

import (
	"encoding/binary"

	"veche/raft"
)

// A member's reach is how long a majority takes to answer it. The election timeout grows with the leader's, so no
// other rule would ever replace a leader that slows down gradually. Probes measure it.

// An echo is the head of a probe. Earlier releases send zeros, and ignore it.
type echo struct {
	Sent  raft.Time     // on the sender's clock
	Echo  raft.Time     // the latest Sent of the receiver, plus the time since it has arrived; 0 if there is none
	Reach raft.Duration // of the sender; 0 if it is unknown, or if the sender is no relief
}

// A trip is what the probes of another member have shown.
type trip struct {
	echo
	arrived raft.Time     // 0 until the look after its arrival
	took    raft.Duration // the latest round trip; 0 if there is none
	until   raft.Duration // then all this is too old
}

// reach is what a Monitor has measured of its own member. Its times are those of Monitor.now.
type reach struct {
	value    raft.Duration // 0 if it is unknown
	pauses   [2]struct{ length, until raft.Duration }
	slowFor  raft.Duration
	restEnds raft.Duration // it relieves no other member before then
	yieldAt  raft.Duration // it begins no further transfer before then
	term     raft.Term     // in which it has begun the latest one
}

// hearEcho records the head of a probe. The next look tells the time.
func (j *Monitor) hearEcho(p *peer, probe *raft.Value) {
	var e echo
	if probe == nil {
		return
	}
	if _, err := binary.Decode(probe.Data, binary.BigEndian, &e); err == nil && e.Sent != 0 {
		p.trip, j.urgent = trip{echo: e, until: j.now + j.timeout}, true
	}
}

// probeFor returns a probe for another member.
func (j *Monitor) probeFor(p *peer) *raft.Value {
	e := echo{Sent: j.lookedAt, Reach: j.reach.value}
	if j.now < p.trip.until {
		e.Echo = p.trip.Sent + j.lookedAt - p.trip.arrived
	}
	if j.now < j.reach.restEnds {
		e.Reach = 0
	}
	data := make([]byte, probeBytes)
	_, _ = binary.Encode(data, binary.BigEndian, e) // it fits
	return &raft.Value{Data: data}
}

// measureReach is called at each look. paused is how much too late that comes.
func (j *Monitor) measureReach(f *Facts, passed, paused raft.Duration) {
	r := &j.reach
	if paused >= slowFrom/faster {
		r.pauses[0], r.pauses[1].length, r.pauses[1].until = r.pauses[1], paused, j.now+pauseMemory
	}
	for _, p := range j.peers {
		if t := &p.trip; t.arrived == 0 && t.Sent != 0 {
			if t.arrived = j.lookedAt; t.Echo != 0 {
				t.took = max(raft.Duration(j.lookedAt-t.Echo), 1)
			}
		}
	}
	r.value = 0
	for _, p := range j.peers {
		within := func(id raft.NodeID) bool { return id == j.self || j.tripTo(id) != 0 && j.tripTo(id) <= p.trip.took }
		if j.tripTo(p.id) != 0 && (r.value == 0 || p.trip.took < r.value) && f.Config.Majority(within) {
			r.value = p.trip.took
		}
	}
	if r.value != 0 && j.now < r.pauses[0].until { // a single pause shows nothing
		r.value = max(r.value, min(r.pauses[0].length, r.pauses[1].length))
	}
	least := slowFrom
	if j.verdict.Own.Cause == Slow {
		least /= 2
	}
	if r.slowFor += passed; r.value < least || !f.Config.Majority(j.isQuicker) {
		r.slowFor = 0
	}
}

// tripTo returns the round trip to another member, or 0 if it is unknown.
func (j *Monitor) tripTo(id raft.NodeID) raft.Duration {
	if p := j.peer(id); p != nil && j.now < p.trip.until {
		return p.trip.took
	}
	return 0
}

// isQuicker reports whether another member reaches a majority several times as fast as this one.
func (j *Monitor) isQuicker(id raft.NodeID) bool {
	p := j.heard(id)
	return j.tripTo(id) != 0 && p != nil && p.trip.Reach > 0 && p.trip.Reach <= j.reach.value/faster
}

// successor returns the voter to which a leader that is slow or far behind is to transfer its leadership now, or 0.
//
// The load of a leader may be what has made it slow. So it rests afterwards, and does not pass leadership around.
func (j *Monitor) successor(f *Facts) raft.NodeID {
	fit := func(id raft.NodeID) bool { return j.isQuicker(id) && j.stores(j.heard(id)) }
	yields := j.verdict.Own.Cause == Slow && f.Config.Majority(fit)
	if j.farBehind() { // its own log still counts, so one better voter is enough
		fit = j.doesBetter(j.behind.waited())
		yields = f.Config.Majority(func(id raft.NodeID) bool { return id == j.self || j.stores(j.heard(id)) })
	}
	r := &j.reach
	rests := j.now < r.yieldAt || j.now < r.restEnds && f.Term != r.term
	if f.Role != raft.Leader || !yields || rests {
		return 0
	}
	for _, id := range f.Config.Voters {
		if fit(id) && j.heard(id).finding().Cause == None {
			r.yieldAt, r.restEnds, r.term = j.now+j.timeout, j.now+slowRest, f.Term
			return id
		}
	}
	return 0
}

// farBehind reports whether the state machine applies entries, but far too late. A single long step does not count.
func (j *Monitor) farBehind() bool {
	cause := j.verdict.Own.Cause
	return (cause == Behind || cause == Machine) && j.behind.waited()-j.machine.waited() >= 3*j.timeout
}
