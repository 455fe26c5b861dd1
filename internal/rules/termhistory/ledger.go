package termhistory

import (
	"bytes"
	"cmp"
	"slices"

	"veche/internal/rules/election"
	"veche/internal/state/store"
)

// A Ledger has the terms that a member has seen begin or end, and that its store does not have yet.
//
// It follows a queue from the moment at which a steward enters it as a candidate, until the queue is empty. So groups
// and the locks of etcd's clients get no history.
type Ledger struct {
	unwritten map[string][]Term // by election, oldest first
	records   int               // of the store
	changes   int               // how often a term was set
	trimAt    int               // the value of changes from which unwritten is bounded again
}

// lateMillis is the age from which a note's date is better than the member's clock, since the member is catching up.
const lateMillis = 10_000

// NewLedger returns the ledger for a store that is new, or comes from a snapshot.
func NewLedger(s *store.Store) *Ledger {
	return &Ledger{unwritten: map[string][]Term{}, records: Records(s)}
}

// Records is the function of that name, at no cost.
func (l *Ledger) Records() int { return l.records }

// An Event is a command that a store has just applied without an error.
type Event struct {
	Command []byte
	Kind    store.Kind
	Before  store.Revision // of the store
	Date    func() int64   // returns 0 if the member replays its log
}

// Applied records an event, and reports whether there is something new to write.
func (l *Ledger) Applied(s *store.Store, e Event) bool {
	noted := e.Kind == store.KindTxn && bytes.Contains(e.Command, []byte(Prefix))
	unused := l.records == 0 && len(l.unwritten) == 0
	if !noted && (unused || e.Kind == store.KindPut || s.Revision() != e.Before+1) {
		return false
	}
	before, ending := l.changes, Note{Date: e.Date(), Reason: Deleted}
	switch e.Kind {
	case store.KindTick, store.KindLeaseLapse:
		ending.Reason = Lost
	case store.KindTxn:
		ending.Reason = Unknown // a steward of an earlier release
	}
	if noted {
		ending = l.readNotes(s, e, ending)
	}
	l.readChanges(s, e.Before, ending)
	l.trim(s)
	return l.changes != before
}

// readNotes records the notes of a transaction, and returns why it has deleted a key.
func (l *Ledger) readNotes(s *store.Store, e Event, ending Note) Note {
	command, _ := store.Decode(e.Command) // the store has applied it
	for _, part := range parts(command.Txn) {
		c := carrier(part)
		if c == nil {
			continue
		}
		n, ok := ParseNote(c.Value)
		if ending.Date != 0 && ending.Date < n.Date+lateMillis {
			n.Date = ending.Date
		}
		switch {
		case !ok:
		case n.Reason == "":
			if name, ok := election.NameOf(string(c.Key), c.Number); ok {
				l.begin(s, name, e.Before, n.Date)
			}
		case string(c.Key) == Prefix:
			l.noteOfLease(s, store.Lease(c.Number), n)
		default:
			return n
		}
	}
	return ending
}

// readChanges ends the terms whose keys were deleted after a revision, and forgets those that were written.
func (l *Ledger) readChanges(s *store.Store, after store.Revision, ending Note) {
	recount := false
	_ = s.Changes(after+1, func(c store.Change) bool { // a raised revision has none
		if name, token, ok := parseKey(c.KV.Key); ok {
			recount = true
			l.written(name, token, c)
		} else if c.Deleted() {
			l.end(s, s.Previous(c), ending)
		}
		return true
	})
	if recount {
		l.records = Records(s)
	}
}

// begin gives the oldest key of a queue a term, unless it has one. The date counts only for a key that was created
// after a revision.
func (l *Ledger) begin(s *store.Store, name string, after store.Revision, date int64) {
	kv := oldest(s, name)
	if kv == nil || len(name) > election.NameMax {
		return
	}
	t := Term{Election: name, Master: "…", Token: int64(kv.CreateRevision), Lease: int64(kv.Lease)}
	if _, known := l.find(s, name, t.Token); known {
		return
	}
	lease, _ := s.LeaseStatus(kv.Lease)
	if t.TTL = 1000 * lease.TTL; lease.Unset {
		t.TTL = int64(lease.Left) // which is not rounded up
	}
	if value, loaded := kv.Value(); loaded {
		t.Master = Cut(string(value[:min(len(value), TextMax+1)]))
	}
	if kv.CreateRevision > after {
		t.Since = date
	}
	l.set(t)
}

// oldest returns the head of a queue, or nil.
func oldest(s *store.Store, name string) (head *store.KeyValue) {
	consider := func(kv *store.KeyValue) {
		if kv.Lease == 0 || head != nil && head.CreateRevision < kv.CreateRevision {
			return
		}
		if of, ok := election.NameOf(string(kv.Key), int64(kv.Lease)); ok && of == name {
			head = kv
		}
	}
	start, end := election.Range(name)
	if count(s, start, end) <= 16*s.LeaseCount() {
		scan(s, []byte(start), []byte(end), consider)
		return head
	}
	for _, lease := range s.Leases() { // the application keeps much data below the election's name
		start, end := election.KeysOf(name, int64(lease.ID))
		scan(s, []byte(start), []byte(end), consider)
	}
	return head
}

// end ends the term of a deleted key, if it has one, and begins the next.
func (l *Ledger) end(s *store.Store, kv *store.KeyValue, n Note) {
	if kv == nil || kv.Lease == 0 {
		return
	}
	name, _ := election.NameOf(string(kv.Key), int64(kv.Lease))
	t, known := l.find(s, name, int64(kv.CreateRevision))
	if !known {
		return
	}
	t.Reason, t.Detail, t.Ended = n.Reason, n.Detail, int64(s.Revision())
	t.Until, t.Dated = n.ending(t, n.Date)
	if t.Reason == Lost && n.Date != 0 && n.Date >= t.Since && n.Date < t.Since+t.TTL/SilentParts {
		t.Reason = Declined
	}
	l.set(t)
	l.begin(s, name, 0, max(n.Date, t.Until))
}

// noteOfLease records what a steward has said of a lease that is gone. A lost term takes only the date from that.
func (l *Ledger) noteOfLease(s *store.Store, id store.Lease, n Note) {
	revoked := l.Unexplained(id)
	for _, t := range revoked {
		l.explain(t, n)
	}
	if len(revoked) == 0 {
		for _, t := range l.Undated(s, id, n) {
			t.Until, t.Dated = n.ending(t, t.Until)
			l.set(t)
		}
	}
}

// explain records why a revocation ended t, and when its job had ended. If the note is dated earlier than the
// revocation, as on a member that is catching up, it moves the start of the next term back to that date.
func (l *Ledger) explain(t Term, n Note) {
	late := t.Until
	revoked := min(cmp.Or(late, n.Date), max(n.Date, t.Since))
	t.Reason, t.Detail = n.Reason, n.Detail
	t.Until, t.Dated = n.ending(t, revoked)
	l.set(t)
	at, _ := l.place(t.Election, t.Token)
	if later := l.unwritten[t.Election][at+1:]; late != 0 && len(later) > 0 && later[0].Since == late {
		later[0].Since = revoked
	}
}

// Unexplained returns the terms that the revocation of a lease has ended, and that Note.OfLease would explain.
func (l *Ledger) Unexplained(id store.Lease) (terms []Term) {
	for _, all := range l.unwritten {
		for _, t := range all {
			if t.Lease == int64(id) && t.Reason == Deleted {
				terms = append(terms, t)
			}
		}
	}
	return terms
}

// Undated returns the lost terms of a lease that Note.OfLease would date. At the end of an outage, a lease may expire
// before its steward can revoke it.
func (l *Ledger) Undated(s *store.Store, id store.Lease, n Note) []Term {
	if n.Ended == 0 {
		return nil
	}
	return slices.DeleteFunc(merge(s, l.Unwritten(Query{}), Query{}), func(t Term) bool {
		return t.Lease != int64(id) || t.Reason != Lost || !t.EndedEarlier() || n.Ended > t.Until+handOverMillis
	})
}

// written forgets a term whose record has changed, unless that lacks the term's end or its date.
func (l *Ledger) written(name string, token int64, c store.Change) {
	at, found := l.place(name, token)
	if !found {
		return
	}
	own := &l.unwritten[name][at]
	if t, ok := recordOf(c.KV); ok && own.Reason != "" && t.Reason == "" {
		own.Since = t.Since
	} else if !ok || t.Dated || !own.Dated || own.Reason != Lost {
		l.forget(name, at)
	}
}

// trim bounds the memory of a member whose leader writes less than it sees, or nothing.
func (l *Ledger) trim(s *store.Store) {
	if l.changes < l.trimAt {
		return
	}
	kept, dropped := Bound(l.Unwritten(Query{}))
	for _, t := range dropped {
		if _, written := stored(s, t.Election, t.Token); !written { // or its record would seem to last
			at, _ := l.place(t.Election, t.Token)
			l.forget(t.Election, at)
		}
	}
	l.trimAt = l.changes + len(kept) + EndedMax
}

// Unwritten returns a copy of the terms that Read needs for a query.
func (l *Ledger) Unwritten(q Query) (terms []Term) {
	switch {
	case q.Before != 0:
		at, _ := l.place(q.Election, q.Before)
		return slices.Clone(l.unwritten[q.Election][max(0, at-BeforeMax):at])
	case q.Election != "":
		return slices.Clone(l.unwritten[q.Election])
	}
	for _, all := range l.unwritten {
		terms = append(terms, all...)
	}
	return terms
}

func (l *Ledger) place(name string, token int64) (at int, found bool) {
	byToken := func(t Term, token int64) int { return cmp.Compare(t.Token, token) }
	return slices.BinarySearchFunc(l.unwritten[name], token, byToken)
}

func (l *Ledger) find(s *store.Store, name string, token int64) (Term, bool) {
	if at, found := l.place(name, token); found {
		return l.unwritten[name][at], true
	}
	return stored(s, name, token)
}

func (l *Ledger) set(t Term) {
	l.changes++
	if at, found := l.place(t.Election, t.Token); found {
		l.unwritten[t.Election][at] = t
	} else {
		l.unwritten[t.Election] = slices.Insert(l.unwritten[t.Election], at, t)
	}
}

func (l *Ledger) forget(name string, at int) {
	if l.unwritten[name] = slices.Delete(l.unwritten[name], at, at+1); len(l.unwritten[name]) == 0 {
		delete(l.unwritten, name)
	}
}
