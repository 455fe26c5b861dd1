package deploys

import "veche/internal/rules/election"

// An event is something that happens at a time.
type event struct {
	at  Time
	seq int
	in  *candidate // whose end cancels it, and whose pause delays it; may be nil
	do  func()
}

func (e *event) before(other *event) bool {
	return e.at < other.at || e.at == other.at && e.seq < other.seq
}

// events is a queue, by time and then by order of planning. With container/heap, each event would be allocated twice.
type events struct {
	heap []event
	seq  int
}

func (q *events) push(at Time, in *candidate, do func()) {
	q.seq++
	q.insert(event{at, q.seq, in, do})
}

func (q *events) insert(e event) {
	k := len(q.heap)
	q.heap = append(q.heap, e)
	for ; k > 0 && e.before(&q.heap[(k-1)/2]); k = (k - 1) / 2 {
		q.heap[k] = q.heap[(k-1)/2]
	}
	q.heap[k] = e
}

func (q *events) pop() event {
	h, n, k := q.heap, len(q.heap)-1, 0
	first, last := h[0], h[n]
	for child := 1; child < n; child = 2*k + 1 {
		if child+1 < n && h[child+1].before(&h[child]) {
			child++
		}
		if last.before(&h[child]) {
			break
		}
		h[k], k = h[child], child
	}
	h[k], q.heap = last, h[:n]
	return first
}

// process is the clock of a candidate, and when it runs.
type process struct {
	w              *world
	zero, rate     Time // of the clock, which makes rate steps in a thousand
	started, ended Time // ended is 0 while it runs
	pausedUntil    Time
}

func (p *process) now() Time { return p.zero + p.w.now*p.rate/1000 }

// after calls do when d has passed on the candidate's clock.
func (c *candidate) after(d Time, do func()) {
	c.w.events.push(c.w.now+(max(d, 0)*1000+c.rate-1)/c.rate, c, do)
}

// wakeAt calls do at a reading of the clock, unless the alarm is set for an earlier one. do must set it again.
func (c *candidate) wakeAt(alarm *Time, reading Time, do func()) {
	if now := c.now(); reading < election.Never && (reading < *alarm || *alarm <= now) {
		*alarm = reading
		c.after(reading-now, func() {
			if *alarm == reading {
				*alarm = 0
				do()
			}
		})
	}
}
