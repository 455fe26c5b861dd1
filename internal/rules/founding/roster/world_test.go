package roster

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"

	"veche/raft"
)

// The world of the explorer. Any step may be put off for ever, which covers pauses, splits, stewards that are down,
// and outages of the API server. It assumes the worst of all that the rule does not decide:
//
//   - No answer is Live or Wary. A candidate is Fresh until it uses a cluster, since its read may be under way until then.
//   - A candidate may join any cluster that serves, and may pledge itself at any time.
//   - Raft is reduced to its quorums. During a change, a majority of either set of voters is enough.
//   - A cluster renews the longest term that it may grant, in each pod that is not Fresh and outside of all pods.
//   - A new leader knows only the founder's Roster, and a founder knows no revision.

const (
	podsMax     = 5 // the last pod and the last two clusters are kept for the check of progress
	clustersMax = 6
	outside     = 1 << podsMax // among the holders of terms
	shortTTL    = 1
	longTTL     = 2
	day         = 100 * revisionMargin // lies between the dates of two foundings
)

// An id has the number of its pod in the upper half.
type id uint8

// A set has at most one id of each pod.
type set [podsMax]id

// A text is an index into explorer.texts. The first one is blank.
type text uint16

type phase uint8

const (
	unborn phase = iota
	unscheduled
	running
	forced   // its object is deleted, but it runs and answers
	finished // evicted or completed; its object remains
	deleted
)

// A place is a pod, and the candidate in it.
type place struct {
	job
	late  text // a write that it no longer waits for, and that may still be applied
	phase phase
	id    id
	seat  id   // the epoch of its member or of its claim
	used  bool // it is not Fresh
}

func (p *place) runs() bool { return p.phase == running || p.phase == forced }

type cluster struct {
	revision     int32
	first, known text // the founder's Roster, and the leader's latest
	now, next    set
	epoch        id
	leader       id
	term         uint8
	wait, ttl    uint8 // what it has yet to wait, and the longest lease that it may grant
	holders      uint8 // the pods in which one of its terms may be valid
}

// A budget says how often each event may still happen.
type budget struct {
	claims, joins, changes, elections, raises, loads, closes uint8
	restarts, ends, forces, resets, losses                   uint8
}

type world struct {
	clusters       [clustersMax]cluster
	token          int32 // the highest so far
	places         [podsMax]place
	stored, latest text // the Roster, and the last one that was not blank
	left           budget
	founded, days  uint8
}

// An explorer changes its world by one step at a time.
type explorer struct {
	world
	scope
	texts   []Roster
	indexes map[string]text
	broken  string          // the first promise that was broken
	saw     map[string]bool // the situations that have occurred
	calm    bool            // the faults have stopped
	hopeful map[uint64]bool // the hashes of calm worlds that lead to a master
	seed    maphash.Seed
	scratch Survey
	from    *world // the world before the step
	visit   func(step, *world)
}

func (e *explorer) note(situation string, occurs bool) {
	if occurs && !e.calm {
		e.saw[situation] = true
	}
}

func (e *explorer) must(holds bool, otherwise string) {
	if !holds && e.broken == "" && (e.mistake == "" || otherwise == twoMasters) {
		e.broken = otherwise
	}
}

func (e *explorer) text(r Roster) text {
	key := make([]byte, 0, 64)
	for _, n := range []int64{int64(r.Epoch), int64(r.Term), int64(r.Serial), int64(r.TTL), int64(r.Wait), r.Floor, r.Revision, int64(len(r.Voters))} {
		key = binary.AppendVarint(key, n)
	}
	for _, v := range r.All() {
		key = append(key, byte(v.ID))
	}
	key = strconv.AppendBool(key, r.Closed)
	t, ok := e.indexes[string(key)]
	if !ok {
		t = text(len(e.texts))
		e.must(t != 0, "the scope has too many Rosters")
		e.texts, e.indexes[string(key)] = append(e.texts, r), t
	}
	return t
}

func (i id) pod() int { return int(i >> 4) }

func (i id) voter() Voter {
	addr := [podsMax]string{"a:1", "b:1", "c:1", "d:1", "e:1"}[i.pod()]
	return Voter{ID: raft.NodeID(i), Addr: addr, Instance: InstanceID{addr[:1], addr[:1]}}
}

func firstID(pod int) id { return id(pod<<4 + 1) }

func (s set) voters() (all []Voter) {
	for _, i := range s {
		if i != 0 {
			all = append(all, i.voter())
		}
	}
	return all
}

func (e *explorer) usesDNS(p int) bool { return p < len(e.pods) && e.pods[p] == 'd' }

// clusterOf returns the cluster in which a candidate has a member, or nil.
func (w *world) clusterOf(p int) *cluster {
	for k := range w.founded {
		if c := &w.clusters[k]; c.epoch == w.places[p].seat {
			return c
		}
	}
	return nil
}

func (w *world) majority(c *cluster, voters set) bool {
	lead := 0
	for p, i := range voters {
		if i != 0 && w.places[p].id == i && w.places[p].seat == c.epoch {
			lead++
		} else if i != 0 {
			lead--
		}
	}
	return lead > 0
}

func (w *world) lives(c *cluster) bool { return w.majority(c, c.now) || w.majority(c, c.next) }

func (w *world) serves(c *cluster) bool { return c.wait == 0 && w.lives(c) }

// date returns the date of a founding. Clocks run backwards in the scopes whose Roster records all clusters.
func (e *explorer) date() int64 {
	if e.days++; e.intact() {
		return day - int64(e.days)
	}
	return day * int64(e.days)
}

// begin starts the member of a founder.
func (e *explorer) begin(p int, t text) {
	r, self := &e.texts[t], e.places[p].id
	c := cluster{epoch: self, leader: self, term: 1, first: t, known: t, wait: uint8(r.Wait), ttl: uint8(r.TTL), revision: int32(r.Floor) + 1}
	c.now[p], e.places[p].seat, e.places[p].used = self, self, true
	e.must(r.Floor > int64(e.token), "a token falls")
	e.clusters[e.founded] = c
	e.founded++
}

// open ends the wait of a cluster, and so all terms that are no longer. A cluster that serves renews its own at once.
func (e *explorer) open(c *cluster) {
	for k := range e.founded {
		if old := &e.clusters[k]; old.ttl <= c.wait {
			e.note("a long term is waited out", old.holders != 0 && old.ttl == longTTL)
			old.holders = 0
		}
	}
	c.wait = 0
}

// settle lets each cluster renew terms if it can, and forgets what can no longer matter.
func (e *explorer) settle() {
	masters := 0
	for k := range e.founded {
		c := &e.clusters[k]
		switch {
		case !e.lives(c):
			*c = cluster{epoch: c.epoch, ttl: c.ttl, holders: c.holders}
		case c.wait == 0:
			e.renew(c)
			e.note("a second cluster serves", k == 1)
			e.note("a third cluster serves", k == 2)
		}
		if c.holders != 0 {
			masters++
		}
	}
	e.must(masters < 2, twoMasters)
}

func (e *explorer) renew(c *cluster) {
	for p := range e.places {
		if e.places[p].used && e.usesDNS(p) == e.usesDNS(c.epoch.pod()) {
			c.holders |= 1 << p
		}
	}
	if e.intact() {
		c.holders |= outside
	}
	if r := &e.texts[e.stored]; id(r.Epoch) == c.epoch && (uint8(r.Term) < c.term || e.mistake == grantsForSuccessor) {
		c.ttl = max(c.ttl, uint8(r.TTL)) // a deposed leader may read it
	}
	e.token = max(e.token, c.revision)
}

// store changes the Roster. All that rests on an earlier version would be refused, and so ends here.
func (e *explorer) store(t text) {
	if t == e.stored {
		return // an equal write keeps the version
	}
	if t != 0 {
		r, last := &e.texts[t], &e.texts[e.latest]
		e.must(!r.Before(last), "a new Roster seems restored")
		e.must(e.stored == 0 || last.Before(r), "a restored Roster would seem new")
		e.latest = t
	}
	if e.stored = t; e.mistake == writesBlindly {
		return
	}
	for p := range e.places {
		at := &e.places[p]
		if at.stage == sent && at.term == 0 {
			e.note("a claim is refused", true)
			at.seat = 0
		}
		if at.late = 0; slices.Contains([]stage{surveying, leading, sent}, at.stage) {
			at.job = job{}
		}
	}
}

func (e *explorer) start(p int) { e.places[p] = place{phase: running, id: firstID(p)} }

// end stops all that runs in a pod.
func (e *explorer) end(p int, as phase) {
	e.giveUp(p)
	e.places[p] = place{phase: as, late: e.places[p].late}
	for k := range e.clusters {
		e.clusters[k].holders &^= 1 << p
	}
}

// A step names what has happened, and in which pod.
type step struct {
	what string
	pod  int
}

func (s step) String() string { return fmt.Sprintf("%c: %s", 'a'+s.pod, s.what) }
