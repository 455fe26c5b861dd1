package roster

import (
	"encoding/binary"
	"slices"

	"veche/raft"
)

// The world of the explorer. Time passes in ticks. The short timeout takes two of them on a fast clock, and
// a term or a founder's Wait takes one. Any step may be put off for ever. The world assumes the worst:
//
//   - Each clock is slow for a Cover, and a tenth faster for a Watch and for an answer that is held.
//   - A write is sent at the moment at which it is applied. Its answer may take any time, or be lost.
//   - A read and what follows from it take no time. If that were later, the write would be refused or be the same.
//   - Raft is reduced to its quorums. Any voter with a majority may lead, during a change with that of either set.
//   - A cluster renews a term as long as one member may serve. No answer is Live, and a founder knows no revision.
//
// A tick moves all moments back, so that the states are finite. For the same reason a Roster has no Serial.

const (
	slowTick, fastTick        Millis = 5000, 5500
	shortTimeout, longTimeout        = 2 * fastTick, 3 * fastTick
	present, longAgo          Millis = 100_000, 1

	podsMax, clustersMax    = 3, 5
	thisVersion, oldVersion = "this", "old"
	shortTTL                = 1
	day                     = 100 * revisionMargin // lies between the dates of two foundings
)

// An id has the number of its pod in the upper half.
type id uint8

func firstID(pod int) id { return id(pod<<4 + 1) }

func (i id) voter() Voter {
	addr := [podsMax]string{"a:1", "b:1", "c:1"}[i>>4]
	return Voter{ID: raft.NodeID(i), Addr: addr, Instance: InstanceID{addr[:1], addr[:1]}}
}

// A text is an index into the explorer's texts. The first one is blank.
type text uint16

type phase uint8

const (
	unborn phase = iota
	running
	forced // its object is deleted, but it runs and answers
	deleted
)

// unwatched has seen only an earlier version.
var unwatched = Watch{version: oldVersion, since: longAgo}

// A trio has at most one id of each pod.
type trio [podsMax]id

func (s trio) voters() (all []Voter) {
	for _, i := range s {
		if i != 0 {
			all = append(all, i.voter())
		}
	}
	return all
}

// A change is the members and the voters that a leader is to propose. Each is zero if it stays as it is.
type change struct{ members, voters trio }

// A request is a write that a candidate waits for.
type request struct {
	sent   Millis // 0 until it is applied
	text   text
	change change
}

// A process is a pod, and the candidate in it.
type process struct {
	watch Watch
	cover Cover
	request
	known  text
	late   text // a write that it no longer waits for, and that may still be applied
	phase  phase
	id     id
	seat   id   // the epoch of its member
	fence  id   // the epoch with which it wants to secede
	claims bool // it has sent a Roster that names it as the founder
	used   bool // it is not Fresh
	old    bool // its member needs no cover, and it only answers
}

func (p *process) runs() bool { return p.phase == running || p.phase == forced }

// A leadership is a cluster in one epoch.
type leadership struct {
	floor, revision    int32 // of its first and its latest token
	members, now, next trio
	epoch              id
	writer             id // the leader, if it has written in its term
	waits, served      bool
	promised           bool // one of its terms is valid
}

// An exchange is a request for a Status whose answer is held.
type exchange struct {
	ticks         uint8
	asks, answers id
}

type world struct {
	pods           [podsMax]process
	leaderships    [clustersMax]leadership
	token          int32
	held           exchange
	stored, latest text
	left           budget
	begun, days    uint8
}

// A budget says how often each event may still happen. Ticks, reads and prompt renewals are free.
type budget struct {
	claims, secessions, changes, closes uint8
	delays, holds, failures             uint8 // of writes, of the answers of members, and of reads
	restarts, ends, forces, resets      uint8
}

// A explorer changes its world by one step at a time.
type explorer struct {
	world
	scope
	texts   []Roster
	indexes map[string]text
	broken  string
	saw     map[string]bool
	alone   int // the only pod that acts once the faults have stopped, or -1
	hopeful map[outlook]bool
	pooled  Survey // lends its memory to the next one
	from    *world
	visit   func(step, *world)
}

func (e *explorer) note(situation string, occurs bool) {
	if occurs && e.alone < 0 {
		e.saw[situation] = true
	}
}

func (e *explorer) must(holds bool, otherwise string) {
	if !holds && e.broken == "" {
		e.broken = otherwise
	}
}

func (e *explorer) text(r Roster) text {
	r.Serial = 0
	key := make([]byte, 0, 64)
	for _, n := range [...]int64{
		int64(r.Epoch), int64(r.Term), int64(r.TTL), int64(r.Wait), r.Floor, r.Revision, int64(r.Timeout),
	} {
		key = binary.AppendVarint(key, n)
	}
	for _, voters := range [...][]Voter{r.Voters, r.Next} {
		for _, v := range voters {
			key = append(key, byte(v.ID))
		}
		key = append(key, 0)
	}
	if r.Closed {
		key = append(key, 1)
	}
	t, ok := e.indexes[string(key)]
	if !ok {
		t = text(len(e.texts))
		e.texts, e.indexes[string(key)] = append(e.texts, r), t
	}
	return t
}

func (e *explorer) timeout(p int) Millis {
	if e.timeouts[p] == 'l' {
		return longTimeout
	}
	return shortTimeout
}

func (e *explorer) covered(p int) bool {
	return e.pods[p].old || present < e.pods[p].cover.Until(e.timeout(p))
}

// leadershipOf returns the cluster in which a candidate has a member, or nil.
func (w *world) leadershipOf(p int) *leadership {
	for k := range w.begun {
		if c := &w.leaderships[k]; c.epoch == w.pods[p].seat {
			return c
		}
	}
	return nil
}

// acts reports whether a pod has a member of a cluster that gets messages.
func (e *explorer) acts(p int, c *leadership) bool {
	at := &e.pods[p]
	return at.seat == c.epoch && (at.fence == 0 || e.mistake == skipsFence) && (e.alone < 0 || e.alone == p)
}

// isMajority reports whether more than half of some voters count.
func isMajority(voters trio, counts func(p int) bool) bool {
	lead := 0
	for p, i := range voters {
		if i != 0 && counts(p) {
			lead++
		} else if i != 0 {
			lead--
		}
	}
	return lead > 0
}

func (e *explorer) majority(c *leadership, voters trio) bool {
	return isMajority(voters, func(p int) bool { return e.pods[p].id == voters[p] && e.acts(p, c) })
}

func (e *explorer) lives(c *leadership) bool {
	return e.majority(c, c.now) || e.majority(c, c.next)
}

// holds reports whether a member of a cluster may serve, now or once its Wait has passed.
func (e *explorer) holds(c *leadership) bool {
	for p := range e.pods {
		if e.acts(p, c) && e.covered(p) {
			return e.lives(c)
		}
	}
	return false
}

// settle lets each cluster commit and renew a term if it can, and checks the promises of the rule.
func (e *explorer) settle() {
	holders, masters := 0, 0
	for k := range e.begun {
		c := &e.leaderships[k]
		if e.holds(c) {
			if holders++; !c.waits {
				e.must(c.served || c.floor > e.token, tokenFalls)
				e.must(c.revision >= e.token, tokenFalls)
				e.note("a second cluster serves", k == 1)
				e.note("a third cluster serves", k == 2)
				c.served, c.promised, e.token = true, true, c.revision
			}
		}
		if c.promised {
			masters++
		}
	}
	e.must(holders < 2 && masters < 2, twoMasters)
}

// founds reports whether a pod may still claim.
func (e *explorer) founds(p int) bool {
	return e.left.claims > 0 && (!e.foreigners || e.seats[p] == 'c' || e.seats[p] == 'n')
}

// forget drops what can no longer matter, so that more worlds are equal.
func (e *explorer) forget() {
	var seated [clustersMax]bool
	for p := range len(e.seats) {
		at := &e.pods[p]
		if !e.founds(p) && at.fence == 0 {
			at.watch = unwatched
		}
		if at.seat == 0 && e.left.changes == 0 && e.held.answers != at.id {
			at.cover = Cover{}
		}
		if e.events.resets == 0 && e.texts[at.known].Epoch == e.texts[e.stored].Epoch {
			at.known = e.stored // it reads before it acts
		}
		for k := range e.begun {
			seated[k] = seated[k] || e.leaderships[k].epoch == at.seat
		}
	}
	for k := range e.begun {
		if c := &e.leaderships[k]; !seated[k] {
			*c = leadership{epoch: c.epoch, promised: c.promised}
		}
	}
}

// tick lets time pass.
func (e *explorer) tick() {
	longest := max(e.timeout(0), e.timeout(1), e.timeout(2))
	age := func(sent Millis) Millis {
		if (Cover{sent - slowTick}).Until(longest) > present {
			return sent - slowTick
		}
		return min(sent, longAgo)
	}
	for p := range e.pods {
		at := &e.pods[p]
		if at.sent, at.cover.Renewed = age(at.sent), age(at.cover.Renewed); at.cover.Renewed == longAgo {
			at.cover = Cover{}
		}
		w := &at.watch
		if w.resumed = 0; w.version == thisVersion && w.since != 0 {
			w.since = max(w.since-fastTick, present-longest)
		}
	}
	if e.held.asks != 0 && e.held.ticks < 2 {
		e.held.ticks++
	} else {
		e.held = exchange{}
	}
	for k := range e.begun {
		e.leaderships[k].promised, e.leaderships[k].waits = false, false
	}
}

// store makes a new version. Each write that rests on an earlier one would be refused, and so ends here.
func (e *explorer) store(t text) {
	if r, last := &e.texts[t], &e.texts[e.latest]; t != 0 {
		e.must(r.Epoch == last.Epoch || !r.Before(last) || e.stored == 0, "a new Roster seems restored")
		e.must(r.Epoch == last.Epoch || last.Before(r) || e.stored == 0, "a restored Roster would seem new")
		e.latest = t
	}
	e.stored = t
	for p := range e.pods {
		at := &e.pods[p]
		if at.late = 0; at.sent == 0 {
			at.request = request{}
		}
		at.watch = Watch{version: oldVersion, since: longAgo, failed: at.watch.failed}
	}
}

func (e *explorer) start(p int, as id) {
	e.pods[p] = process{phase: running, id: as, watch: unwatched}
}

// restart ends the process of a pod. Its write may still be applied, and its application may still hold a term.
func (e *explorer) restart(p int) {
	e.giveUp(p)
	old := e.pods[p]
	e.start(p, old.id+1)
	e.pods[p].phase, e.pods[p].late, e.pods[p].used = old.phase, old.late, true
}

// end stops all that runs in a pod. Terms are held outside of pods only if the Roster is never erased.
func (e *explorer) end(p int) {
	e.giveUp(p)
	e.pods[p] = process{phase: deleted, late: e.pods[p].late}
	if e.events.resets != 0 && !slices.ContainsFunc(e.pods[:], func(p process) bool { return p.used }) {
		for k := range e.leaderships {
			e.leaderships[k].promised = false
		}
	}
}
