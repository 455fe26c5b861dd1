package roster

import "fmt"

type step struct {
	what string
	pod  int
}

func (s step) String() string { return fmt.Sprintf("%c: %s", 'a'+s.pod, s.what) }

// spend takes one from a budget, and reports false if that is used up.
func spend(left *uint8) bool {
	if *left == 0 {
		return false
	}
	*left--
	return true
}

// steps visits each world that can follow one.
func (e *explorer) steps(from *world, visit func(step, *world)) {
	e.world, e.from, e.visit = *from, from, visit
	e.tick()
	e.took(0, "time passes")
	if e.stored != 0 && spend(&e.left.resets) {
		e.store(0)
		e.took(0, "the Roster is erased")
	}
	for p := range len(e.seats) {
		if e.podSteps(p); !e.pods[p].runs() || e.pods[p].old {
			continue
		}
		if e.memberSteps(p); e.pods[p].text != 0 {
			e.requestSteps(p)
			continue
		}
		e.readerSteps(p)
		if e.founds(p) {
			e.founderSteps(p)
		}
		if e.pods[p].seat != 0 {
			e.leaderSteps(p)
		}
	}
}

// took visits the world as a step has left it, and takes the step back.
func (e *explorer) took(p int, what string) {
	e.settle()
	if e.forget(); e.broken != "" {
		e.world = world{days: 255} // a state that is new, so that the search looks at it
	}
	if e.world != *e.from {
		e.visit(step{what, p}, &e.world)
	}
	e.undo()
}

func (e *explorer) undo() { e.world = *e.from }

// sends visits the worlds in which a write is answered at once, or is delayed. It takes the step back in any case.
func (e *explorer) sends(p int, what string, does bool) {
	if !does {
		e.undo()
		return
	}
	if sent := e.world; spend(&e.left.delays) {
		e.took(p, what+" slowly")
		e.world = sent
	}
	e.apply(p)
	e.hear(p)
	e.took(p, what)
}

func (e *explorer) podSteps(p int) {
	at := &e.pods[p]
	if at.phase == unborn {
		e.start(p, firstID(p))
		e.took(p, "starts")
	}
	if at.runs() && spend(&e.left.restarts) {
		e.restart(p)
		e.took(p, "restarts")
	}
	if at.runs() && spend(&e.left.ends) {
		e.end(p)
		e.took(p, "is deleted")
	}
	if at.phase == running && spend(&e.left.forces) {
		at.phase = forced
		e.took(p, "is deleted by force")
	}
	if at.late != 0 {
		e.note("a write is applied late", true)
		e.store(at.late)
		e.took(p, "its write is applied late")
	}
}

func (e *explorer) requestSteps(p int) {
	if e.pods[p].sent == 0 {
		e.apply(p)
		e.took(p, "its write is applied")
	} else {
		e.hear(p)
		e.took(p, "gets the answer")
	}
	e.giveUp(p)
	e.took(p, "gives up its write")
}

func (e *explorer) readerSteps(p int) {
	at := &e.pods[p]
	e.read(p)
	e.took(p, "reads")
	if spend(&e.left.failures) {
		if at.watch.Failed(); at.claims {
			e.unseat(p)
		}
		e.took(p, "fails to read")
	}
	if at.seat != 0 && spend(&e.left.secessions) {
		e.sends(p, "secedes", e.secede(p))
	}
	for _, idle := range []bool{false, true} {
		if at.seat != 0 && spend(&e.left.closes) && e.close(p, idle) {
			e.took(p, map[bool]string{false: "closes", true: "closes without terms"}[idle])
		}
		e.undo()
	}
}

// founderSteps tries each set of answers, with a list of the pods and without.
func (e *explorer) founderSteps(p int) {
	var sent text
	for k := range uint8(2 << len(e.seats)) {
		v := view{answers: k >> 1, listed: k&1 == 0}
		lacks := (e.stored == 0 || e.leftBehind) && e.events.forces != 0 // the rule assumes that a list is complete then
		if v.answers&(1<<p) != 0 || v.listed && lacks || !spend(&e.left.claims) {
			continue
		}
		claims := e.claim(p, v) && e.pods[p].text != sent
		if claims {
			sent = e.pods[p].text
		}
		e.sends(p, "founds", claims)
	}
}

func (e *explorer) memberSteps(p int) {
	at := &e.pods[p]
	for q := range len(e.seats) {
		if q == p || !e.pods[q].runs() {
			continue
		}
		if e.inherit(p, q, 0) {
			e.took(p, "inherits cover")
		}
		if h := e.held; h.asks == at.id && h.answers == e.pods[q].id && h.ticks > 0 {
			e.held = exchange{}
			e.inherit(p, q, h.ticks)
			e.took(p, "gets a held answer")
		} else if h.asks == 0 && at.seat != 0 && spend(&e.left.holds) {
			e.held = exchange{asks: at.id, answers: e.pods[q].id}
			e.took(p, "asks")
		}
	}
	c := e.leadershipOf(p)
	if c == nil || c.next == (trio{}) {
		return
	}
	if c.now[p] == at.id && e.majority(c, c.now) {
		c.next = trio{}
		e.took(p, "overwrites the change")
	}
	if c.next[p] == at.id && e.majority(c, c.next) {
		e.note("the voters change", true)
		c.now, c.next = c.next, trio{}
		e.took(p, "commits the change")
	}
}

func (e *explorer) leaderSteps(p int) {
	write := func(what string, next change, silent bool) {
		c := e.confirm(p)
		e.sends(p, what, c != nil && e.record(p, c, next, silent))
	}
	if write("renews", change{}, false); !e.uniform() {
		write("renews without reports", change{}, true)
	}
	c := e.leadershipOf(p)
	for q := range len(e.seats) {
		what, next := e.changeOf(c, q)
		if what != "" && spend(&e.left.changes) {
			write(what, next, false)
		}
		if learns := c.members[q] != 0 && c.now[q] == 0; learns && spend(&e.left.changes) {
			removal := change{members: c.members}
			removal.members[q] = 0
			write("removes a learner", removal, false)
		}
		if e.mistake == addsUnwritten && next.members[q] != 0 && spend(&e.left.changes) {
			if e.confirm(p) != nil && c.writer != 0 && e.texts[e.stored].Records(e.entry(p, c, next, false)) {
				e.propose(c, next)
				e.took(p, "adds a learner without a write")
			}
			e.undo()
		}
	}
}

// changeOf returns the change that gives a pod a seat or a vote, or takes its vote. It returns "" if there is none.
func (e *explorer) changeOf(c *leadership, q int) (what string, next change) {
	switch at := &e.pods[q]; {
	case c.members[q] == 0 && at.runs() && at.seat == 0 && id(e.texts[at.known].Epoch) == c.epoch:
		next.members = c.members
		next.members[q] = at.id
		return "adds a learner", next
	case c.now[q] == 0 && c.members[q] == at.id && at.seat == c.epoch:
		next.voters = c.now
		next.voters[q] = at.id
		return "promotes", next
	case c.now[q] != 0:
		next.voters = c.now
		if next.voters[q] = 0; next.voters != (trio{}) {
			return "demotes", next
		}
	}
	return "", change{}
}

// An outlook is all that matters to a candidate once the others are silent.
type outlook struct {
	process
	leadership leadership
	stored     text
}

// recovers reports whether a candidate gets a master in time, if the others fall silent and it reaches the witness.
func (e *explorer) recovers(p int) bool {
	at, r, known := &e.pods[p], &e.texts[e.stored], &e.texts[e.pods[p].known]
	if r.Blank() && !known.Blank() {
		r = known
	}
	if !at.runs() || !r.Blank() && !r.Timed() {
		return true // only evidence helps then
	}
	key := outlook{process: *at, stored: e.stored}
	if c := e.leadershipOf(p); c != nil {
		key.leadership = *c
	}
	if e.hopeful[key] {
		return true
	}
	before := e.world
	defer func() { e.world, e.alone = before, -1 }()
	e.alone = p
	e.giveUp(p)
	for range max(r.Timeout, e.timeout(p))/fastTick + 2 { // the last two end a Wait, and show the master
		e.turn(p)
		if c := e.leadershipOf(p); c != nil && e.holds(c) && !c.waits {
			e.hopeful[key] = true
			return true
		}
		e.tick()
	}
	return false
}

// turn lets a candidate that is alone do the first thing that it can.
func (e *explorer) turn(p int) {
	if c := e.confirm(p); c == nil || !e.record(p, c, change{}, true) {
		if before := e.world; !e.secede(p) && !e.claim(p, view{}) {
			e.world = before // it has pledged itself in vain
			return
		}
	}
	e.apply(p)
	e.hear(p)
}
