package roster

import (
	"hash/maphash"
	"slices"

	"veche/raft"
)

// steps visits each world that can follow one.
func (e *explorer) steps(from *world, visit func(step, *world)) {
	e.world, e.from, e.visit = *from, from, visit
	if e.stored != 0 && spend(&e.left.resets) {
		e.store(0)
		e.took(0, "the Roster is reset")
	}
	for p := range len(e.pods) {
		if e.podSteps(p); !e.places[p].runs() {
			continue
		}
		c := e.clusterOf(p)
		if c != nil && c.wait != 0 {
			e.open(c)
			e.took(p, "has waited")
		}
		if e.usesDNS(p) {
			e.dnsSteps(p)
			continue
		}
		e.candidateSteps(p)
		e.founderSteps(p)
		if c != nil && e.lives(c) {
			e.memberSteps(p, c)
			e.leaderSteps(p, c)
		}
	}
}

// took visits the world as a step has left it, and takes the step back.
func (e *explorer) took(p int, what string) {
	if e.settle(); e.broken != "" {
		e.world = world{days: 255} // a state that is new, so that the search looks at it
	}
	e.visit(step{what, p}, &e.world)
	e.world = *e.from
}

func spend(left *uint8) bool {
	if *left == 0 {
		return false
	}
	*left--
	return true
}

func (e *explorer) podSteps(p int) {
	at := &e.places[p]
	if at.phase == unborn && e.lingering {
		at.phase = unscheduled
		e.took(p, "is created")
	} else if at.phase < running {
		e.start(p)
		e.took(p, "starts")
	}
	if at.runs() && spend(&e.left.ends) {
		e.end(p, deleted)
		e.took(p, "is deleted")
	}
	if at.phase == running && e.lingering && spend(&e.left.ends) {
		e.end(p, finished)
		e.took(p, "is evicted")
	}
	if at.phase == running && spend(&e.left.forces) {
		at.phase = forced
		e.took(p, "is deleted by force")
	}
	if t := at.late; t != 0 {
		e.note("a write is applied late", true)
		at.late = 0
		e.store(t)
		e.took(p, "its write is applied late")
	}
}

// dnsSteps lets a candidate that uses DNS take over such a cluster, or found one if no other kind of pod runs.
func (e *explorer) dnsSteps(p int) {
	at, alone := &e.places[p], true
	if at.seat != 0 {
		return
	}
	for q := range e.places {
		c := e.clusterOf(q)
		if c != nil && e.usesDNS(q) && e.serves(c) {
			c.now = set{}
			c.now[p], at.seat, at.used = at.id, c.epoch, true
			e.took(p, "takes the vote")
		}
		alone = alone && (!e.places[q].runs() || e.usesDNS(q) && c == nil)
	}
	if alone {
		e.begin(p, e.text(Roster{TTL: TTLMax, Wait: TTLMax, Floor: e.date()}))
		e.took(p, "founds by DNS")
	}
}

func (e *explorer) candidateSteps(p int) {
	at := &e.places[p]
	if spend(&e.left.restarts) {
		e.restart(p)
		e.took(p, "restarts")
	}
	if e.clusterOf(p) != nil {
		if at.stage != surveying {
			e.giveUp(p)
		}
		e.pledge(p)
		e.took(p, "pledges")
	} else if at.seat != 0 && at.stage == idle {
		e.read(p)
		e.took(p, "reads back")
	}
	for k := range e.founded {
		c := &e.clusters[k]
		if at.seat != 0 || !e.serves(c) || e.usesDNS(c.epoch.pod()) {
			continue
		}
		if !at.used {
			at.used = true
			e.took(p, "becomes a client")
		}
		if spend(&e.left.joins) {
			at.seat, at.used = c.epoch, true
			e.took(p, "becomes a learner")
		}
	}
	if at.stage == sent {
		e.apply(p)
		e.took(p, "its write is applied")
	}
	if at.stage == applied {
		e.hear(p)
		e.took(p, "hears of its write")
	}
	if (at.stage == sent || at.stage == applied) && spend(&e.left.losses) {
		e.giveUp(p)
		e.took(p, "times out")
	}
}

// founderSteps gathers a Survey. That changes nothing for others, and only one claim on a version can succeed.
// So it is enough that one candidate at a time does it, unless the scope has rivals.
func (e *explorer) founderSteps(p int) {
	at := &e.places[p]
	for q := range e.places {
		if q != p && e.places[q].stage == surveying && !e.rivals || e.left.claims == 0 {
			return
		}
	}
	if at.stage == idle && (at.seat == 0 || e.rivals) {
		e.read(p)
		at.stage, at.text = surveying, e.stored
		e.took(p, "reads")
	}
	if !at.listed && (at.stage == surveying || at.stage == idle && e.mistake == listsFirst) {
		e.list(p)
		e.took(p, "lists")
	}
	asks := at.stage == surveying && (at.listed || at.text != 0 || e.mistake == asksBeforeList) || at.stage == idle && e.mistake == asksFirst
	for q, what := range [...]string{"asks a", "asks b", "asks c", "asks d"} {
		if asks && q != p && e.places[q].runs() && at.replies[q].id == 0 {
			e.ask(p, q)
			e.took(p, what)
		}
	}
	if at.stage == surveying && at.listed && at.seat == 0 {
		if e.left.claims--; e.claim(p) {
			e.took(p, "claims")
		}
		e.world = *e.from
	}
}

func (e *explorer) memberSteps(p int, c *cluster) {
	at := &e.places[p]
	if (c.now[p] == at.id || c.next[p] == at.id) && c.wait == 0 {
		if spend(&e.left.elections) {
			c.leader, c.term, c.known = at.id, c.term+1, c.first
			e.took(p, "is elected")
		}
		if c.next != (set{}) && e.majority(c, c.now) && spend(&e.left.elections) {
			c.leader, c.term, c.known, c.next = at.id, c.term+1, c.first, set{}
			e.took(p, "is elected without the change")
		}
	}
	if spend(&e.left.closes) {
		e.stop(p, c, false)
		e.took(p, "stops")
	}
	if c.leader == at.id && spend(&e.left.closes) {
		e.stop(p, c, true)
		e.took(p, "stops idle")
	}
	if at.stage == confirmed {
		then := *c
		then.term, then.now, at.text = at.term, at.voters, e.stored
		e.record(p, &then, set{}, shortTTL)
		e.took(p, "reads and writes")
	}
	if at.stage == recorded || at.stage == leading && at.term != c.term {
		at.job = job{}
		e.took(p, "gives up")
	}
}

func (e *explorer) leaderSteps(p int, c *cluster) {
	at := &e.places[p]
	if c.leader != at.id || c.wait != 0 && e.mistake != recordsEarly {
		return
	}
	if e.majority(c, c.next) {
		e.note("the voters change", true)
		c.now, c.next = c.next, set{}
		e.took(p, "commits")
	}
	if e.left.loads > 0 && e.texts[e.stored].Records(c.state(set{}, shortTTL)) && spend(&e.left.loads) {
		c.revision += revisionMargin / 2
		e.took(p, "takes many writes")
	}
	if at.stage == idle {
		at.job = job{stage: leading, text: e.stored, term: c.term}
		e.learn(c, e.stored)
		e.took(p, "reads as the leader")
	}
	if c.next != (set{}) {
		return
	}
	if at.stage == idle && e.mistake == confirmsFirst {
		at.job = job{stage: confirmed, term: c.term, voters: c.now}
		e.took(p, "confirms")
	}
	if at.term == c.term && (at.stage == recorded || at.stage == sent && e.mistake == proposesFirst) {
		c.next = at.voters
		e.giveUp(p)
		e.took(p, "proposes")
	}
	if at.term == c.term && at.stage == leading {
		e.recordSteps(p, c)
	}
}

// recordSteps lets a leader record its voters, a longer TTL, or any next voters among the present ones and the learners.
func (e *explorer) recordSteps(p int, c *cluster) {
	e.record(p, c, set{}, shortTTL)
	e.took(p, "confirms and writes")
	if spend(&e.left.raises) {
		e.record(p, c, set{}, longTTL)
		e.took(p, "confirms and writes a long TTL")
	}
	for pods := 1; pods < 1<<len(e.pods) && e.left.changes > 0; pods++ {
		next, whole := set{}, true
		for q := range e.places {
			if pods>>q&1 == 0 {
				continue
			}
			if next[q] = c.now[q]; e.places[q].seat == c.epoch || e.mistake == promotesUnseated {
				next[q] = e.places[q].id
			}
			whole = whole && next[q] != 0
		}
		if whole && next != c.now && spend(&e.left.changes) {
			e.record(p, c, next, shortTTL)
			e.took(p, "confirms and writes the next voters")
		}
	}
}

// recovers reports whether the world gets a master once the faults stop. Pods that use DNS are then deleted,
// and a pod starts only if none runs. Unscheduled and finished pods stay.
func (e *explorer) recovers() bool {
	e.calm, e.left = true, budget{}
	defer func() { e.calm = false }()
	for p := range e.places {
		if e.giveUp(p); e.usesDNS(p) {
			e.end(p, deleted)
		}
		e.places[p].late = 0
	}
	if !slices.ContainsFunc(e.places[:], func(p place) bool { return p.runs() }) {
		e.start(podsMax - 1)
	}
	key := maphash.Comparable(e.seed, e.world)
	for turn := 0; turn < 3*podsMax && !e.hopeful[key]; turn++ {
		if p := turn % podsMax; e.places[p].runs() && e.turn(p) {
			e.hopeful[key] = true
		}
	}
	return e.hopeful[key]
}

// turn lets a candidate act undisturbed, and reports whether it is then in a cluster that can elect a leader.
// It pledges only if that makes a founding possible.
func (e *explorer) turn(p int) bool {
	at := &e.places[p]
	e.read(p)
	if c := e.clusterOf(p); c != nil && e.majority(c, c.now) && (c.next == set{} || e.majority(c, c.next)) {
		return true
	}
	at.job = job{text: e.stored}
	e.list(p)
	var seated []raft.NodeID
	for q := range e.places {
		if e.ask(p, q); e.places[q].seat != 0 {
			seated = append(seated, raft.NodeID(e.places[q].id))
		}
	}
	if at.seat != 0 && e.survey(p).Without(seated).Obstacle().Cause == None {
		e.pledge(p)
	}
	if at.seat != 0 || !e.claim(p) {
		return false
	}
	e.apply(p)
	e.hear(p)
	e.open(e.clusterOf(p))
	e.settle()
	return true
}
