package explore

import (
	"fmt"
	"math/bits"
	"strings"

	"veche/raft"
)

// The founding of a cluster is a scope without cores: raft.Founding decides from the
// answers that a server has received. Every server polls all others all the time. So an
// answer is any that the other could give since the last one that counted, and it may
// arrive at any time later. Besides, disks are lost, and processes are restarted; if a
// machine never published a list, it may be restarted with fewer founders, or alone.
//
// The promise: no two servers belong to different clusters. So a second cluster never
// begins while a member of an earlier one has its disk, with what that one may have
// acknowledged. Lists that have no server in common are two clusters on purpose.
//
// What makes it small enough to be explored completely:
//
//   - Receiving an answer without consequences is no step. A server that waits has
//     received an answer as soon as it was given: most can still arrive then.
//   - What can no longer found a cluster or admit a server is dropped.

// list is a list of founders: two bits for each, with the number of its disk from 1, or 0
// if it is not in the list.
type list uint8

func (l list) disk(of int) list  { return l >> (2 * of) & 3 }
func (l list) has(of int) bool   { return l.disk(of) != 0 }
func (l list) meets(m list) bool { return (l|l>>1)&(m|m>>1)&everyone != 0 }

// everyone has the first disk of each founder.
const everyone list = 0b010101

// String returns "1.1 2.1 3.2" for a list with the second disk of server 3.
func (l list) String() string {
	var words []string
	for i := range founders {
		if l.has(i) {
			words = append(words, fmt.Sprintf("%d.%d", i+1, l.disk(i)))
		}
	}
	return strings.Join(words, " ")
}

// answer is the answer of a server when it is polled: the list that it has published, or
// with its own disk alone that it has published none, or with belongs the list of its
// cluster. 0 is no answer.
type answer uint8

const belongs answer = 1 << (2 * founders)

func (a answer) list() list         { return list(a &^ belongs) }
func (a answer) none(from int) bool { return a == answer(a.list()&(3<<(2*from))) }

// answers are some answers of one server, a byte for each, the oldest first.
type answers uint64

func (s answers) each(do func(a answer, later answers)) {
	for at := (bits.Len64(uint64(s)) - 1) &^ 7; at >= 0; at -= 8 {
		if a := answer(s >> at); a != 0 {
			do(a, s&(1<<at-1))
		}
	}
}

// founder is one server of a first start, with its machine.
type founder struct {
	disk    list // the number of its disk
	names   list // the founders that it is configured with, in the form of everyone
	told    bool // it has published a list, with this disk or an earlier one, so that names stay
	founded bool // it belongs to the cluster of the list held
	held    list // the list on its disk
	heard   [founders]answer
	late    [founders]answers // those that may still arrive and count, except the current one
	stale   [founders]answers // all that were given to this disk, if overtaken ones count
}

// foundingState is a state of all founders.
type foundingState struct {
	servers [founders]founder
	lost    uint8 // disks that may still be lost
}

// foundingSearch explores all foundings.
type foundingSearch struct {
	next  func(*raft.Founding) (raft.ClusterID, bool)
	ids   [belongs]raft.ClusterID // of the published lists
	stale bool                    // answers that were overtaken, or are for an earlier process, count
	cut   bool                    // there were more answers than are kept
	whole bool                    // every received answer is a step, and nothing is dropped
	names []renaming
	under [][2 * belongs]answer // the answers under each renaming
}

// Polls of a server, by number: an earlier one, the last one that was answered, and the
// latest.
const askedEarlier, askedBefore, askedNow = 10, 11, 12

func newFoundingSearch(scope *Scope) *foundingSearch {
	w := &foundingSearch{next: scope.next, whole: scope.bothOrders, names: renamings(founders, []int{1, 2, 3})}
	if w.next == nil {
		w.next = (*raft.Founding).Next
	}
	for _, p := range w.names {
		var under [2 * belongs]answer
		for a := range under {
			under[a] = answer(a) & belongs
			for i := range founders {
				under[a] |= answer(list(a).disk(i) << (2 * p[i]))
			}
		}
		w.under = append(w.under, under)
	}
	f := raft.Founding{Self: 1, Asked: askedEarlier}
	f.Add(2, 0)
	f.Asked = askedNow
	w.stale = f.Counts(2, askedEarlier)
	f.Hear(2, 1, raft.ClusterID{})
	w.stale = w.stale || f.Counts(2, askedEarlier)
	return w
}

// firstFounding returns the state in which all servers have just started with empty disks.
func firstFounding(scope *Scope) *foundingState {
	b := &foundingState{lost: scope.LostDisks}
	for i := range b.servers {
		b.servers[i] = founder{disk: 1, names: everyone, told: scope.sameNames}
	}
	return b
}

// answer returns the answer of server i when it is polled.
func (s *founder) answer(i int) answer {
	switch {
	case s.founded:
		return answer(s.held) | belongs
	case s.held != 0:
		return answer(s.held)
	}
	return answer(s.disk << (2 * i))
}

// change changes server i to n, and records what it answered before.
func (w *foundingSearch) change(b *foundingState, i int, n founder) {
	was := b.servers[i].answer(i)
	b.servers[i] = n
	if was == n.answer(i) {
		return
	}
	for k := range b.servers {
		o := &b.servers[k]
		if k == i || o.founded || !o.names.has(i) {
			continue
		}
		w.cut = w.cut || o.late[i]>>56 != 0 || o.stale[i]>>56 != 0
		o.late[i] = o.late[i]<<8 | answers(was)
		if w.stale {
			o.stale[i] = o.stale[i]<<8 | answers(was)
		}
	}
}

// founding returns what a server knows, in the form of package raft.
func (w *foundingSearch) founding(s *founder, self int) *raft.Founding {
	f := &raft.Founding{Self: raft.NodeID(self + 1), Held: w.ids[s.held], Alone: s.names == everyone&(3<<(2*self)), Asked: askedEarlier}
	for k := range founders {
		switch {
		case k == self:
			f.Add(raft.NodeID(k+1), incarnation(k, s.disk))
		case s.names.has(k):
			f.Add(raft.NodeID(k+1), 0)
		}
	}
	f.Asked = askedBefore
	for k, a := range s.heard {
		if a != 0 {
			w.hear(f, k, a)
		}
	}
	f.Asked = askedNow
	return f
}

func incarnation(i int, disk list) raft.Incarnation {
	return raft.Incarnation(i<<8) | raft.Incarnation(disk)
}

func (w *foundingSearch) hear(f *raft.Founding, from int, a answer) {
	told := w.ids[a.list()]
	if a.none(from) {
		told = raft.ClusterID{}
	}
	f.Hear(raft.NodeID(from+1), incarnation(from, a.list().disk(from)), told)
}

// decide applies the consequences of what a server has received, like advanceFounding of
// package raft.
func (w *foundingSearch) decide(b *foundingState, i int, f *raft.Founding) {
	for {
		id, founded := w.next(f)
		if id == (raft.ClusterID{}) || id == f.Held && !founded {
			return
		}
		n := b.servers[i]
		n.told, n.founded, n.held = true, founded, 0
		for k := range f.Founders {
			n.held |= list(f.Founders[k].Disk&3) << (2 * (f.Founders[k].ID - 1))
		}
		w.ids[n.held], f.Held = id, id
		w.change(b, i, n)
		if founded {
			return
		}
	}
}

// foundingStep is a step of one server.
type foundingStep struct {
	who   int
	what  string
	names list             // the founders that it is restarted with
	heard [founders]answer // what it receives now, from each
}

func (s *foundingStep) String() string {
	line := fmt.Sprintf("%d %s", s.who+1, s.what)
	if s.names != 0 {
		line += " " + s.names.String()
	}
	for k, a := range s.heard {
		l := a.list()
		switch {
		case a == 0:
		case a.none(k):
			line += fmt.Sprintf(", %s: no list", l)
		case a&belongs != 0:
			line += fmt.Sprintf(", %d.%d: the cluster %s", k+1, l.disk(k), l)
		default:
			line += fmt.Sprintf(", %d.%d: the list %s", k+1, l.disk(k), l)
		}
	}
	return line
}

// steps calls yield with each possible step from b.
func (w *foundingSearch) steps(b *foundingState, yield func(*foundingState, foundingStep)) {
	for i := range b.servers {
		s := &b.servers[i]
		if b.lost > 0 {
			to := *b
			to.lost--
			w.change(&to, i, founder{disk: s.disk + 1, names: s.names, told: s.told})
			yield(&to, foundingStep{who: i, what: "loses its disk"})
		}
		if !s.founded {
			w.restarts(b, i, yield)
			w.receives(b, i, foundingStep{who: i, what: "hears"}, yield)
		}
	}
}

// restarts restarts a server, which loses what it has received.
func (w *foundingSearch) restarts(b *foundingState, i int, yield func(*foundingState, foundingStep)) {
	s := &b.servers[i]
	for names := s.names; names != 0; names = (names - 1) & s.names {
		if !names.has(i) || names != s.names && s.told || names == s.names && s.heard == ([founders]answer{}) {
			continue
		}
		to := *b
		n := founder{disk: s.disk, names: names, told: s.told, held: s.held, stale: s.stale}
		w.change(&to, i, n)
		w.decide(&to, i, w.founding(&n, i))
		yield(&to, foundingStep{who: i, what: "starts again with", names: names})
	}
}

// receives lets a server receive what can arrive now. step has what it received already
// without consequences.
func (w *foundingSearch) receives(b *foundingState, i int, step foundingStep, yield func(*foundingState, foundingStep)) {
	s := &b.servers[i]
	unheard := 0
	for k := range founders {
		if k != i && s.names.has(k) && s.heard[k] == 0 {
			unheard++
		}
	}
	for k := range founders {
		if k == i || !s.names.has(k) || s.heard[k] != 0 && step.heard != ([founders]answer{}) {
			continue
		}
		take := func(a answer, question uint64, later answers) {
			f := w.founding(s, i)
			if a == s.heard[k] || !f.Counts(raft.NodeID(k+1), question) {
				return
			}
			to, step := *b, step
			step.heard[k] = a
			if a&belongs != 0 {
				if a.list().disk(i) == s.disk {
					n := *s
					n.told, n.founded, n.held = true, true, a.list()
					w.change(&to, i, n)
					yield(&to, step)
				}
				return
			}
			w.hear(f, k, a)
			n := &to.servers[i]
			n.heard[k] = a
			if id, _ := w.next(f); id == (raft.ClusterID{}) && unheard > 1 && !w.whole {
				n.late[k] = later
				w.receives(&to, i, step, yield)
				return
			}
			n.late[k] = 0
			w.decide(&to, i, f)
			yield(&to, step)
		}
		take(b.servers[k].answer(k), askedNow, 0)
		s.late[k].each(func(a answer, later answers) { take(a, askedNow, later) })
		s.stale[k].each(func(a answer, _ answers) { take(a, askedEarlier, s.late[k]) })
	}
}
