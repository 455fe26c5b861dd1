package sim

import (
	"veche/internal/state/store"
	"veche/raft"
)

// A seed lasts a minute, and a cluster for years. So seeds begin with the numbers that a
// cluster has then: at any date, after any uptime, at any revision, and mostly just before
// such a number outgrows a narrower integer. Between two starts of a process its wall clock
// may advance by months, or be set back.

const (
	dayMillis  = 24 * 60 * 60 * 1000
	yearMillis = 365 * dayMillis
)

// calendar holds the large numbers of a seed.
type calendar struct {
	on       bool
	rand     Rand
	offsets  [nodesMax]int64 // of each machine's wall clock from the simulated time, in milliseconds
	revision int64           // by which every store begins above an empty one
}

// nearBoundary returns a number that is up to slack below one of the powers of two.
func nearBoundary(r *Rand, slack int64, powers ...uint) int64 {
	return 1<<powers[r.Intn(len(powers))] - r.Between(1, slack)
}

// drawDate returns milliseconds since 1970.
func drawDate(r *Rand, run int64) int64 {
	switch r.Intn(4) {
	case 0: // the low 32 bits wrap, or change their sign
		return r.Between(1, 2000)<<31 - r.Between(1, run)
	case 1: // the seconds outgrow 31 or 32 bits: 2038 and 2106
		return 1000 * nearBoundary(r, run/1000+1, 31, 32)
	case 2: // 1970, 2039 and 2109
		return nearBoundary(r, run, 32, 41, 42)
	}
	return r.Between(50*yearMillis, 150*yearMillis)
}

// drawCalendar gives the seed its date and its first revision.
func (w *World) drawCalendar(r *Rand) {
	c := &w.calendar
	date := drawDate(r, int64(w.opt.Run/raft.Millisecond))
	for i := range c.offsets {
		c.offsets[i] = date + r.Between(-500, 500)
	}
	if r.Chance(3, 4) {
		c.revision = nearBoundary(r, 500, 31, 32, 50)
	}
	c.on, c.rand = true, *r
}

// wallClock returns the date on a node's machine, in milliseconds since 1970.
func (w *World) wallClock(i int) int64 {
	return max(0, w.calendar.offsets[i]+int64(w.now)/int64(raft.Millisecond))
}

// moveWallClock may change the date of a machine whose process is about to start.
func (w *World) moveWallClock(i int) {
	c := &w.calendar
	if !c.on {
		return
	}
	switch c.rand.Intn(12) {
	case 0, 1:
		days := c.rand.LogBetween(1, 400)
		c.offsets[i] += days*dayMillis + c.rand.Between(0, dayMillis)
		w.storm.counts[FaultLongOutage]++
		w.fault("for " + name(i) + " " + count(uint64(days), "day has", "days have") + " passed")
	case 2:
		w.setClockBack(i)
	}
}

// setClockBack sets a machine's wall clock back, by a second or as far as to 1970.
func (w *World) setClockBack(i int) {
	c := &w.calendar
	back := min(w.wallClock(i), c.rand.LogBetween(1000, 500*yearMillis))
	c.offsets[i] -= back
	w.storm.counts[FaultClockBack]++
	w.fault("the wall clock of " + name(i) + " is set back by " + num(uint64(back/1000)) + " s")
}

// addUptime may advance the monotonic clocks of a new process to where those of an old one are.
func (c *calendar) addUptime(k *clocks) {
	if !c.on || c.rand.Chance(1, 2) {
		return
	}
	unit := [...]int64{int64(raft.Microsecond), int64(raft.Millisecond)}[c.rand.Intn(2)]
	slack := 20 * int64(raft.Second) / unit
	k.start = raft.Time(unit * nearBoundary(&c.rand, slack, 31, 32, 38))
	k.ahead = raft.Time(unit * nearBoundary(&c.rand, slack, 31, 32, 38))
}

// begin makes an empty store the one that every member begins with.
func (c *calendar) begin(s *store.Store) *store.Store {
	if weather && c.revision > 0 {
		s.Execute(&store.Command{Raise: &store.Raise{By: c.revision}})
	}
	return s
}

// termsAhead returns by how much a recovery raises a term, which in veche recover depends on
// the date.
func (c *calendar) termsAhead(term raft.Term) raft.Term {
	if !c.on || term >= 1<<30 {
		return recoveredTerms
	}
	return raft.Term(nearBoundary(&c.rand, 4, 31, 32, 53)) - term
}
