package election

// A Pace decides how many queues a steward reads or enters by one request, and how long it pauses before the next.
//
// After an outage, all stewards do so for all their queues at once, and their renewals wait behind whatever
// they have sent. If a lease lapses for that, its keys are deleted, and its steward begins again. So the
// requests grow only while the service answers in time, and otherwise shrink and pause.
type Pace struct {
	TTL Time

	size     int
	quickest Time // of all round trips; 0 before the first
	calm     bool // see Entered
}

// Restart forgets how large the requests have grown. After an outage, that says nothing about the service.
func (p *Pace) Restart() { p.size, p.calm = 0, false }

// Size returns how many queues the next request may have.
func (p *Pace) Size() int {
	if p.size == 0 {
		return entersFirst
	}
	return p.size
}

// RoundTrip records how long any request took. The quickest shows how far away the service is, which is no sign of load.
func (p *Pace) RoundTrip(took Time) {
	if p.quickest == 0 || took < p.quickest {
		p.quickest = max(took, 1)
	}
}

// Answered records how long a request for several queues took, with all its attempts. The next one must wait for a
// random time below the result.
func (p *Pace) Answered(took Time) (pauseMax Time) {
	if took < p.TTL/10+min(p.quickest, p.TTL/5) {
		p.size = min(2*p.Size(), entersMax)
		return 0
	}
	p.size = max(p.Size()/2, entersMin)
	return min(4*took, 2*p.TTL)
}

// Entered is like Answered, for a request that has entered queues. more is whether others wait behind it.
//
// A lease outlasts a short outage, and one entry may have waited that out. So only a second slow answer in a row shows
// load. Under a new lease the first one does, since the service has just answered the grant.
func (p *Pace) Entered(took Time, more bool) (pauseMax Time) {
	pauseMax, wasCalm := p.Answered(took), p.calm
	if p.calm = pauseMax == 0 || !more; wasCalm || !more {
		return 0
	}
	return pauseMax
}
