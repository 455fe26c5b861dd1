package termhistory

import (
	"testing"

	"veche/internal/rules/election"
	"veche/internal/state/store"
)

// Goal: a server dates the end of a job by its own clock, unless the request was held up.
func TestNote_SaysHowLongAgoTheJobHasEnded(t *testing.T) {
	const now = 1e12
	for name, x := range map[string]struct{ sent, ago, want int64 }{
		"equal clocks":                    {now, 23_000, now - 23_000},
		"the steward's is ahead":          {now + 60_000, 23_000, now - 23_000},
		"it is a little behind":           {now - 900, 2, now - 2},
		"the request has waited for long": {now - 23_000, 200, now - 23_200},
	} {
		sent, _ := ParseNote([]byte(Note{Date: x.sent, Reason: Stalled, Ended: x.sent - x.ago}.String()))
		logged, ok := ParseNote([]byte(sent.Received(now).String()))
		if want := (Note{Date: now, Reason: Stalled, Ended: x.want}); !ok || logged != want {
			t.Errorf("%s: the log has %+v, want %+v", name, logged, want)
		}
	}
	for _, more := range []string{"", " soon", " -5", " 9223372036854775807"} {
		n, ok := ParseNote([]byte(Prefix + " 5000 stalled %" + more))
		if n = n.Received(now); !ok || n.Ended != 0 {
			t.Errorf("with %q, the note is %+v", more, n)
		}
	}
}

// Goal: a term ends when its master says that the job has, and the next begins when the key goes. Without such a
// note, a term that has stalled admits that it has ended earlier. Its record says the same.
func TestLedger_EndsATermWithItsJob(t *testing.T) {
	for name, x := range map[string]struct {
		ago, gap int64 // ago is -1 in the note of an earlier release
		revokes  bool
	}{
		"revoked": {23_000, 23_000, true}, "removed": {23_000, 23_000, false}, "handed over": {20, 0, false},
		"before its beginning": {99_000, 60_000, true}, "by ff59c225": {-1, 0, true},
	} {
		m := newMember(t)
		a, _ := m.enter("job", "a", "1"), m.enter("job", "b", "1")
		m.date += 60_000
		note := Note{Date: m.date, Reason: Stalled}
		if x.ago >= 0 {
			note.Ended = m.date - x.ago
		}
		txn, key := note.OfLease(store.Lease(a.Lease)), []byte(election.Key("job", a.Lease))
		if x.revokes {
			m.apply(store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: store.Lease(a.Lease)}))
		} else {
			txn.Compares[0] = store.Compare{Key: key, Target: store.CompareCreate, Number: a.Token}
			txn.Then = []store.Op{{DeleteRange: &store.DeleteRange{Key: key}}}
			note.Attach(txn, "1")
		}
		m.apply(store.EncodeTxn(nil, txn))
		m.write(m.due(true))
		got := Read(m.store, nil, Query{})
		if len(got) != 2 || got[0].Since != m.date || Gaps(got)[1] != x.gap || got[1].EndedEarlier() != (x.ago < 0) {
			t.Errorf("%s: at %d, the records are %+v", name, m.date, got)
		}
	}
}

// Goal: a master whose lease has expired still dates its term, whether the leader has written that, or is writing it.
func TestLedger_DatesALostTermLater(t *testing.T) {
	for _, writes := range []string{"before the note", "around it", "after it"} {
		m := newMember(t)
		a, _ := m.enter("job", "a", "1"), m.enter("job", "b", "1")
		m.date += 60_000
		before := m.store.Revision()
		m.store.Apply(store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: store.Lease(a.Lease)}))
		m.ledger.Applied(m.store, Event{Kind: store.KindTick, Before: before, Date: func() int64 { return m.date }})
		early := m.due(true)
		if writes == "before the note" {
			m.write(early)
		}
		for _, ended := range []int64{0, m.date + 5000, m.date - 23_000, m.date - 40_000} { // only the third counts
			note := Note{Date: m.date + 9000, Reason: Stalled, Ended: ended}
			m.apply(store.EncodeTxn(nil, note.OfLease(store.Lease(a.Lease))))
		}
		if writes == "around it" {
			m.write(early)
		}
		m.write(m.due(true))
		got := Read(m.store, nil, Query{})
		if Gaps(got)[1] != 23_000 || got[1].Reason != Lost || !got[1].Dated || len(m.ledger.unwritten) > 0 {
			t.Errorf("if the leader writes %s, the records are %+v", writes, got)
		}
	}
}

// Goal: the clock of a master that has not stalled invents no gap, however far it is behind.
func TestNote_IgnoresASlowClock(t *testing.T) {
	const now, sent = 1e12, 1e12 - 20_000
	for _, why := range []Reason{Stopped, Finished, Failed, Died} {
		if got := (Note{Date: sent, Reason: why, Ended: sent - 2}).Received(now); got.Ended != now-2 {
			t.Errorf("the note is %+v", got)
		}
	}
}
