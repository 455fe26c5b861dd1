package zkapi

import "time"

// A connection has one command under way, so a request that just misses it waits for a whole commit more. Therefore
// the connection waits briefly for further requests if they are likely to come.

// pace is what a connection has learnt about that.
type pace struct {
	commit time.Duration // how long the latest command has taken
	alone  uint          // the commands in a row for which only one request has come
}

// lingers reports whether to wait for the client's other threads. A client that seems to have none is tried at times.
func (p *pace) lingers(requests int) bool {
	return p.commit >= slowCommit && (requests > 1 || p.alone < aloneMax || p.alone%aloneMax == 0)
}

func (p *pace) gathered(requests int) {
	if p.alone++; requests > 1 {
		p.alone = 0
	}
}

// gather reads more for a command whose first request was decoded at a time, and reports whether anything has come.
func (in *input) gather(requests int, began time.Time) bool {
	if in.topUp() {
		return true
	}
	likely := in.used < len(in.buf) || in.filled && requests > 1 || in.pace.lingers(requests)
	if !likely || time.Since(began) > min(max(in.pace.commit/4, gatherMin), gatherMax) || in.memory.Requests.Waiting() > 0 {
		return false
	}
	return (len(in.buf) < cap(in.buf) || in.widen()) && in.readBy(time.Now().Add(gatherGap))
}

// widen enlarges a full buffer if memory is plentiful, and reports whether it has.
func (in *input) widen() bool {
	size, budget := min(max(4*cap(in.buf), burstBytes), gatherBytesMax, in.service.State().LogBytesMax/logPart), &in.memory.Requests
	bytes := int64(requestCopies*size + cap(in.buf)) // the decoded requests keep the old buffer
	if size <= cap(in.buf) || budget.Bytes()+bytes > budget.MajorLimit()/2 {
		return false
	}
	charge := chargeNow(budget, bytes)
	if charge != nil {
		in.release()
		in.charge, in.buf = charge, append(make([]byte, 0, size), in.buf...)
	}
	return charge != nil
}
