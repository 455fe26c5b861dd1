package termhistory

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"veche/internal/rules/election"
	"veche/internal/state/store"
)

// A member applies the commands that stewards and a leader would send.
type member struct {
	*testing.T
	store  *store.Store
	ledger *Ledger
	date   int64
	leases int64
}

func newMember(t *testing.T) *member {
	s := store.New()
	return &member{T: t, store: s, ledger: NewLedger(s), date: 1e12}
}

func (m *member) apply(command []byte) {
	m.Helper()
	before := m.store.Revision()
	res := m.store.Apply(command)
	if res.Err != nil {
		m.Fatal(res.Err)
	}
	m.ledger.Applied(m.store, Event{command, res.Kind, before, func() int64 { return m.date }})
}

// enter returns the term that a new key would have, without its dates.
func (m *member) enter(name, value, mark string) Term {
	m.leases++
	m.apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: store.Lease(m.leases), TTL: 9}))
	key := []byte(election.Key(name, m.leases))
	t := &store.Txn{
		Compares: []store.Compare{{Key: key, Target: store.CompareLease, Number: m.leases}},
		Else:     []store.Op{{Put: &store.Put{Key: key, Value: []byte(value), Lease: store.Lease(m.leases)}}},
	}
	if m.leases%2 == 0 {
		t = &store.Txn{Then: []store.Op{{Txn: t}}}
	}
	Note{Date: m.date}.Attach(t, mark)
	m.apply(store.EncodeTxn(nil, t))
	return Term{Election: name, Master: Cut(value), Token: int64(m.store.Revision()), Lease: m.leases, TTL: 9000}
}

func (m *member) leave(t Term, why Reason) {
	key, note := []byte(election.Key(t.Election, t.Lease)), Note{Date: m.date, Reason: why}
	if t.Dated {
		note.Ended = t.Until
	}
	if why != Died && why != Deleted {
		txn := &store.Txn{
			Compares: []store.Compare{{Key: key, Target: store.CompareCreate, Number: t.Token}},
			Then:     []store.Op{{DeleteRange: &store.DeleteRange{Key: key}}},
		}
		if why != Unknown {
			note.Attach(txn, "1")
		}
		m.apply(store.EncodeTxn(nil, txn))
	}
	m.apply(store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: store.Lease(t.Lease)}))
	if why == Died {
		m.write(m.due(true)) // the leader may come between
		m.apply(store.EncodeTxn(nil, note.OfLease(store.Lease(t.Lease))))
	}
}

func (m *member) due(brief bool) Writes {
	return Due(m.store, m.ledger.Unwritten(Query{}), m.date, brief)
}

func (m *member) write(w Writes) {
	for ops := range slices.Chunk(w.Ops, store.TxnOpsMax) {
		m.apply(store.EncodeTxn(nil, &store.Txn{Then: ops}))
	}
}

func (m *member) read(q Query) []Term { return Read(m.store, m.ledger.Unwritten(q), q) }

// Goal: a reader gets the true terms, whenever the leader writes them, and also from a snapshot.
// Method: draw the changes of queues with awkward names. The leader's writes arrive some commands late.
func TestLedger_TellsTheTruth(t *testing.T) {
	names := []string{"a", "a/0", "a\t b"}
	reasons := []Reason{Stopped, Finished, Failed, Died, Deleted, Unknown}
	for seed := range uint64(10) {
		m, draw, queues := newMember(t), rand.New(rand.NewPCG(seed, 0)), map[string][]Term{}
		var ended []Term
		var late Writes
		for i := range 300 * (seed % 2) {
			m.apply(store.EncodePut(nil, &store.Put{Key: fmt.Append(nil, "a/key", i)}))
		}
		m.enter("group", "member", "0")
		for step := range 300 {
			m.date += draw.Int64N(2000)
			name, why := names[draw.IntN(len(names))], reasons[draw.IntN(len(reasons))]
			if why == Died || step%3 == 0 {
				m.write(late)
				late = Writes{}
			}
			q := queues[name]
			if at := draw.IntN(3); at >= len(q) {
				q = append(q, m.enter(name, strings.Repeat("é\t", step), "1"))
			} else {
				q[at].Until, q[at].Reason, q[at].Ended = m.date, why, int64(m.store.Revision())+1
				if q[at].Dated = at == 0 && why != Deleted && why != Unknown && draw.IntN(2) == 0; q[at].Dated {
					q[at].Until -= draw.Int64N(m.date-q[at].Since+1) / 1000 * 1000
				}
				if m.leave(q[at], why); at == 0 {
					ended = append(ended, q[0])
				}
				q = slices.Delete(q, at, at+1)
			}
			if queues[name] = q; len(q) > 0 && q[0].Since == 0 {
				q[0].Since = m.date
			}
			if late.Ops == nil {
				if late = m.due(step%2 == 0); late.Ops == nil && !late.Later {
					m.ledger = NewLedger(m.store)
				}
			}
			want := slices.Clone(ended)
			for _, q := range queues {
				want = append(want, q[:min(1, len(q))]...)
			}
			want, _ = Bound(want)
			own := slices.DeleteFunc(slices.Clone(want), func(t Term) bool { return t.Election != name })
			if got := m.read(Query{}); !slices.Equal(got, want) || !slices.Equal(m.read(Query{Election: name}), own) {
				t.Fatalf("seed %d, step %d:\n got %v\nwant %v", seed, step, got, want)
			}
		}
		if n := Records(m.store); n < 40 || n != m.ledger.Records() {
			t.Errorf("the store has %d records, and the ledger counts %d", n, m.ledger.Records())
		}
	}
}

// Goal: the history is bounded in the store and in memory, and neither locks nor one failing job push out the rest.
func TestLedger_IsBounded(t *testing.T) {
	for _, c := range []struct {
		names, want int
		why         Reason
	}{{5000, 1 + BriefMax, Finished}, {1, 1 + ElectionMax, Failed}, {5000, EndedMax, Failed}} {
		m := newMember(t)
		m.leave(m.enter("job", "a", "1"), Stopped)
		for i := range 5000 {
			if m.leave(m.enter(fmt.Sprint(i%c.names), "b", "1"), c.why); i == 500 {
				m.write(m.due(true))
			}
		}
		if n := len(m.ledger.Unwritten(Query{})); n > 2*EndedMax {
			t.Errorf("%v: %d terms are in memory", c, n)
		}
		m.write(m.due(true))
		if kept := len(m.read(Query{Election: "job"})) == 1; Records(m.store) != c.want || kept != (c.want < EndedMax) {
			t.Errorf("%v: %d records; that of job is kept: %v", c, Records(m.store), kept)
		}
	}
}

// Goal: the history admits what happened under an earlier release.
func TestLedger_AdmitsItsGaps(t *testing.T) {
	m := newMember(t)
	old := m.enter("job", "old", "")
	m.enter("job", "new", "1")
	if got := m.read(Query{}); !slices.Equal(got, []Term{old}) {
		t.Errorf("a master of an earlier release is %v", got)
	}
	m.write(m.due(true))
	m.store.Apply(store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: store.Lease(old.Lease)}))
	if got := m.read(Query{}); len(got) != 1 || got[0].Why() != Unseen {
		t.Errorf("a term that has ended unseen is %v", got)
	}
}

// Goal: a candidate that leaves before its turn hides no failure from the next master, and is not listed as a master.
func TestPredecessor_PassesWhoHasDeclined(t *testing.T) {
	m := newMember(t)
	a, b, c := m.enter("job", "a", "1"), m.enter("job", "b", "1"), m.enter("job", "c", "1")
	m.leave(a, Failed)
	m.leave(b, Declined)
	before := m.read(Query{Election: "job", Before: c.Token})
	if got, _ := Predecessor(before, b.Token); got.Master != "a" || len(m.read(Query{})) != 2 {
		t.Errorf("the predecessor is %v, of %v", got, m.read(Query{}))
	}
	if got, found := Predecessor(before[1:], b.Token); found {
		t.Errorf("despite a gap, the predecessor is %v", got)
	}
}

// Goal: a candidate that is lost together with the master ahead of it is not called a master.
func TestLedger_KnowsWhoWasSilentBeforeItsTurn(t *testing.T) {
	m := newMember(t)
	all := []Term{m.enter("job", "a", "1"), m.enter("job", "b", "1"), m.enter("job", "c", "1")}
	for i, lasted := range []int64{60_000, 1800, 7200} { // a candidate renews after a fifth of the TTL
		m.date += lasted
		before := m.store.Revision()
		m.store.Apply(store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: store.Lease(all[i].Lease)}))
		m.ledger.Applied(m.store, Event{Kind: store.KindTick, Before: before, Date: func() int64 { return m.date }})
	}
	if got := m.read(Query{}); len(got) != 2 || got[0].Master != "c" || got[1].Master != "a" || got[0].Reason != Lost {
		t.Errorf("the history is %v", got)
	}
}

// Goal: a member that catches up dates a revocation by its note, and not by its own clock.
func TestLedger_DatesARevocationThatItAppliesLate(t *testing.T) {
	m := newMember(t)
	a, _ := m.enter("job", "a", "1"), m.enter("job", "b", "1")
	note := Note{Date: m.date + 5000, Reason: Stalled}
	m.date += 60_000
	m.apply(store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: store.Lease(a.Lease)}))
	m.apply(store.EncodeTxn(nil, note.OfLease(store.Lease(a.Lease))))
	if got := m.read(Query{}); len(got) != 2 || got[0].Since != note.Date || got[1].Until != note.Date {
		t.Errorf("after a revocation at %d, the history is %v", note.Date, got)
	}
}

// Goal: the longest record is never moved to disk, where the ledger could not read it.
func TestRecord_IsSmall(t *testing.T) {
	long := strings.Repeat("x", 999)
	term := Term{"job", Cut(long), 1 << 62, -1 << 63, 9e12, 9e12, Finished, OneLine(long), 1 << 62, 9e12, true}
	key, value := term.Record()
	if got, _ := ParseRecord(key, value); got != term || len(value) > store.SmallValueMax {
		t.Errorf("%d bytes have become %v", len(value), got)
	}
}
