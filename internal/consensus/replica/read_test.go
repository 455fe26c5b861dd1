package replica

import (
	"slices"
	"strings"
	"testing"

	"veche/raft"
)

func leases(c *GroupConfig) { c.Raft.LeaseReads = true }

// Goal: with leases a leader's read needs no message and returns the lease's expiry; one
// with Round set does not rely on the lease. Method: nothing is delivered during the first
// read.
func TestRead_RestsUponTheLease(t *testing.T) {
	w := newWorld(t, 3, leases)
	l := w.elect()
	w.end(w.propose(l, "x"))
	w.run(raft.Second, nil)
	w.drop = func(*raft.Message) bool { return true }
	a := w.read(l)
	w.run(raft.Millisecond, nil)
	if len(a.ends) != 1 || a.ends[0].Err != nil || a.ends[0].Expiry <= w.now {
		t.Fatalf("upon the lease: %+v at %d", a.ends, w.now)
	}
	b := &answer{Request: Request{Round: true}}
	b.Waiter = b
	l.loop.Read(1, &b.Request)
	l.wake = w.now
	w.run(50*raft.Millisecond, nil)
	if len(b.ends) != 0 {
		t.Fatalf("a round without messages: %+v", b.ends)
	}
	w.drop = nil
	if r := w.end(b); r.Err != nil || r.Expiry != 0 {
		t.Fatalf("after a round: %+v", r)
	}
	w.run(raft.Second, nil)
	w.drop = func(*raft.Message) bool { return true }
	w.hurry += raft.Time(raft.Second) // the machine was suspended: only the eager clock has run
	c := w.read(w.leader())
	w.run(50*raft.Millisecond, nil)
	if len(c.ends) != 0 {
		t.Fatalf("upon a lease that is over: %+v", c.ends)
	}
}

// Goal: a follower serves a read only after it has applied the entry at the read index (thesis §6.4).
// Method: it lacks exactly that entry, while all its other messages arrive.
func TestRead_WaitsForTheEntryAtItsIndex(t *testing.T) {
	w := newWorld(t, 3, nil)
	l := w.elect()
	w.run(raft.Second, nil)
	f, until := w.nodes[l.id%3], w.now+raft.Time(raft.Second)
	w.drop = func(m *raft.Message) bool { return m.To == f.id && m.Kind == raft.KindAppend && w.now < until }
	if r := w.end(w.propose(l, "x")); r.Err != nil || f.sm.times("x") != 0 {
		t.Fatalf("%v; the follower has applied it %d times", r.Err, f.sm.times("x"))
	}
	if r := w.end(w.read(f)); r.Err != nil || f.sm.times("x") != 1 {
		t.Errorf("%v; the read sees the command %d times", r.Err, f.sm.times("x"))
	}
}

// Goal: the leader hears every note once, its own and a follower's, and each reader gets the answer.
// Notes that do not fit into one round take the next. Method: reads that arrive in one turn.
func TestRead_NotesReachTheLeader(t *testing.T) {
	var heard []string
	w := newWorld(t, 3, func(c *GroupConfig) {
		c.Raft.Hear = func(note string) string { heard = append(heard, note); return note[:1] + "!" }
	})
	l := w.elect()
	w.run(raft.Second, nil)
	long := strings.Repeat("b", raft.NoteMax)
	for _, n := range []*node{l, w.nodes[l.id%3]} {
		heard = nil
		var got []any
		reads := []*answer{w.readNoted(n, "a"), w.readNoted(n, long), w.readNoted(n, ""), w.readNoted(n, "c")}
		for _, a := range reads {
			got = append(got, w.end(a).Value)
		}
		if !slices.Equal(heard, []string{"ac", long}) || !slices.Equal(got, []any{"a!", "b!", nil, "a!"}) {
			t.Errorf("member %d: the leader has heard %.10q, and the answers are %v", n.id, heard, got)
		}
		if err := w.end(w.readNoted(n, long+"b")).Err; err != ErrTooLarge {
			t.Errorf("a note above the limit: %v", err)
		}
	}
}

// Goal: the leader also hears the note of a follower that is no majority together with it, and so needs a round.
func TestRead_NoteOfOneAmongFive(t *testing.T) {
	var heard []string
	w := newWorld(t, 5, func(c *GroupConfig) {
		c.Raft.Hear = func(note string) string { heard = append(heard, note); return note + "!" }
	})
	f := w.follower()
	w.run(raft.Second, nil)
	if got := w.end(w.readNoted(f, "a")).Value; got != "a!" {
		t.Errorf("the answer is %v", got)
	}
	if !slices.Equal(heard, []string{"a"}) {
		t.Errorf("the leader has heard %q", heard)
	}
}

// Goal: a read with a note never rests on the leader's lease, and so on clocks. Method: nothing is delivered.
func TestRead_WithANoteAsksAMajority(t *testing.T) {
	w := newWorld(t, 3, leases)
	l := w.elect()
	w.run(raft.Second, nil)
	w.drop = func(*raft.Message) bool { return true }
	plain := w.read(l)
	w.run(raft.Millisecond, nil)
	noted := w.readNoted(l, "a")
	if w.run(10*raft.Millisecond, nil); len(plain.ends) != 1 || len(noted.ends) != 0 {
		t.Errorf("without a note: %+v; with one: %+v", plain.ends, noted.ends)
	}
}

func (w *world) readNoted(n *node, note string) *answer {
	a := &answer{Request: Request{Note: note}}
	a.Waiter = a
	n.loop.Read(1, &a.Request)
	n.wake = w.now
	return a
}

// Goal: a read with a note does not wait for the timeout of plain reads that were lost.
func TestRead_NotePassesLostRounds(t *testing.T) {
	w := newWorld(t, 3, nil)
	f := w.follower()
	w.drop = func(m *raft.Message) bool { return m.Kind == raft.KindReadIndex && m.ReadIndex.Note == "" }
	for range 2 * readRoundsMax {
		w.read(f)
		w.turn(f)
	}
	lost, began, a := len(f.group.reads.rounds), w.now, &answer{Request: Request{Note: "lease"}}
	a.Waiter = a
	f.loop.Read(1, &a.Request)
	f.wake = w.now
	if r := w.end(a); r.Err != nil || lost != readRoundsMax || raft.Duration(w.now-began) > raft.DefaultHeartbeat {
		t.Errorf("behind %d lost rounds it took %v: %v", lost, w.now-began, r.Err)
	}
}
