package deploys

import (
	"slices"

	"veche/internal/rules/founding/diskless"
)

// query is a diskless.Query that is under way, or the pause after it.
type query struct {
	diskless.Query
	stamp    diskless.Stamp
	began    Time
	answered bool
	surveys  bool // it is that of a witness worker, and so is never outdated
}

// question is a Status that has reached a candidate.
type question struct {
	status   diskless.Status
	holds    bool
	arrived  diskless.Time
	answered bool
	reply    func(*diskless.Status) // with nil if the connection is closed
}

// runQuery asks whom the rules name.
func (c *candidate) runQuery() {
	e := &query{began: c.now()}
	c.step(func(now diskless.Time) { e.Query, e.stamp = c.rules.Query(now), c.rules.Stamp(now) })
	c.query = e
	c.checkPace()
	switch c.checkQuery(); e.Purpose {
	case diskless.Follow:
		c.askAll(e, e.To, askMax+fromMillis(diskless.Hold), func(replies []diskless.Reply) {
			c.step(func(diskless.Time) { c.rules.Done(e.Query, replies) })
			c.rest(e, replies[0].Status.Leads)
		})
	case diskless.Call, diskless.Search:
		c.askAll(e, e.To, askMax, func(replies []diskless.Reply) {
			c.step(func(diskless.Time) { c.rules.Done(e.Query, replies) })
			c.rest(e, false)
		})
	}
}

// rest pauses after a query, and begins the next one.
func (c *candidate) rest(e *query, led bool) {
	var pause Time
	switch {
	case e.Purpose == diskless.Call:
		pause = callEvery - (c.now() - e.began)
	case led || e.stamp.Leader != "" && c.query != e:
		c.pause = queryPauseMin
	default:
		pause, c.pause = c.pause, min(2*c.pause, queryPauseMax)
	}
	e.answered = true
	c.after(pause, func() { c.giveUp(e) })
}

// checkQuery gives up a query that is outdated.
func (c *candidate) checkQuery() {
	if e := c.query; e != nil && e.stamp.Outdated(e.Purpose, c.stamp) {
		if c.giveUp(e); !e.answered {
			c.rest(e, false)
		}
	}
}

func (c *candidate) giveUp(e *query) {
	if c.query == e {
		c.query = nil
		c.after(millisecond, c.runQuery)
	}
}

// askAll asks some candidates at once, and calls done unless the query is given up.
func (c *candidate) askAll(e *query, addrs []string, limit Time, done func([]diskless.Reply)) {
	replies, missing := make([]diskless.Reply, len(addrs)), len(addrs)
	wanted, asked := func() bool { return c.query == e || e.surveys }, c.millis()
	finish := func() {
		if wanted() && !e.answered {
			e.answered = true
			done(replies)
		}
	}
	for k, addr := range addrs {
		if replies[k] = (diskless.Reply{Addr: addr, Error: "no answer"}); !wanted() {
			return
		}
		c.ask(addr, e.Purpose == diskless.Follow, func(status *diskless.Status) {
			if !wanted() || e.answered {
				return
			}
			if replies[k].Refused = status == nil; status != nil {
				c.step(func(now diskless.Time) {
					c.rules.Inherit(asked, status)
					replies[k] = c.rules.Replied(now, addr, status)
				})
			}
			if missing--; missing == 0 {
				finish()
			}
		})
	}
	if len(addrs) == 0 {
		limit = 0
	}
	c.after(limit, finish)
}

// ask exchanges Statuses with the candidate at an address. done gets nil if that fails, or is never called.
func (c *candidate) ask(addr string, holds bool, done func(*diskless.Status)) {
	w, to := c.w, c.w.at(addr)
	if to == nil {
		if w.refuses {
			c.after(w.latency(), func() { done(nil) })
		}
		return
	}
	q := &question{holds: holds, reply: func(status *diskless.Status) {
		w.carry(to, c, func() { done(status) })
	}}
	c.step(func(now diskless.Time) { q.status = c.status(now) })
	w.carry(c, to, func() { to.asked(q) })
	if w.noise(20) {
		w.count("status repeated")
		again := &question{status: q.status, reply: func(*diskless.Status) {}}
		to.after(w.upTo(oneOf(w, second, 30*second)), func() { to.asked(again) })
	}
}

// status returns the candidate's Status, without the memory that the next state of its member overwrites.
func (c *candidate) status(now diskless.Time) diskless.Status { return detached(c.rules.Status(now)) }

func detached(status diskless.Status) diskless.Status {
	status.Voters, status.Outgoing = slices.Clone(status.Voters), slices.Clone(status.Outgoing)
	return status
}

// asked records a question, and answers it now or once there is news.
func (c *candidate) asked(q *question) {
	var holds bool
	c.step(func(now diskless.Time) {
		q.arrived = now
		c.rules.Hear(now, &q.status)
		if holds = q.holds && c.rules.Holds(now, &q.status); holds {
			c.waiting = append(c.waiting, q)
		}
		if c.rules.Upkeep(now) != nil {
			c.wakeUp()
		}
	})
	if holds {
		c.after(fromMillis(diskless.Hold), func() { c.answer(q) })
	} else {
		c.answer(q)
	}
}

func (c *candidate) answer(q *question) {
	if q.answered {
		return
	}
	q.answered, c.waiting = true, slices.DeleteFunc(c.waiting, func(other *question) bool { return other == q })
	var status diskless.Status
	c.step(func(now diskless.Time) {
		status = detached(c.rules.Answer(now, &q.status))
		c.rules.Held(now, now-q.arrived, &status)
	})
	q.reply(&status)
}
