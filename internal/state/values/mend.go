package values

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// A member that cannot read a value asks all others for it, again and again. Each answers with the value,
// or that it lacks it, or not at all if it does not know yet. The first copy that matches the id replaces
// the damaged one. verdict.go has what follows if none comes.

const (
	// askEvery is how often a value is asked for, and askEachMiB what each MiB of it adds to that.
	askEvery   = 250 * raft.Millisecond
	askEachMiB = 250 * raft.Millisecond
	// At most askedMax values are asked for at a time, and no further one beyond askedBytes.
	askedMax   = 64
	askedBytes = 4 << 20
	// An answer counts for answerRounds intervals. Its member is awaited again after as many unanswered requests.
	answerRounds = 4
	// settleAfter is how long a member tries to read a value again before there is a verdict.
	settleAfter = 500 * raft.Millisecond
	// Timeout is how long readers and entries wait for a repair.
	Timeout = 3 * raft.Second
	// proposeEvery is how often a change of the replicated state is proposed until it has happened.
	proposeEvery = raft.Second
	// A store.Loss takes no further id beyond lossBytes.
	lossBytes = 64 << 10
	// notesMax is the most lines that are logged in a second.
	notesMax = 100
)

// A Repairer repairs and scrubs the values of a Disk. It implements replica.Repairer, and has no clock.
type Repairer struct {
	d     *Disk
	scrub scrub

	lost      *store.LostValues // as last logged
	unflushed bool              // a value was repaired since the last flush
	flushedAt raft.Time
	skippedAt raft.Time
	logAt     raft.Time // when the log may be asked for again
	notes     int       // since notesAt
	notesAt   raft.Time

	// These belong to one call of Mend.
	in  replica.MendInput
	out replica.Mending
}

// NewRepairer returns the Repairer of the Disk. Only one may be used.
func (d *Disk) NewRepairer() replica.Repairer { return &Repairer{d: d} }

// Mend implements replica.Repairer.
func (m *Repairer) Mend(in replica.MendInput) replica.Mending {
	m.in, m.out = in, replica.Mending{Wake: raft.Never}
	for i := range in.Received {
		switch msg := &in.Received[i]; {
		case msg.Value == nil:
			m.searchLog(msg.Append.Entries)
		case !store.ValueID(msg.Value.ID).Valid():
		case msg.Value.Reply:
			m.receive(msg.From, msg.Value)
		default:
			m.answer(msg.From, msg.Value.ID)
		}
	}
	m.d.syncNotes()
	m.followLosses()
	m.continueScrub()
	m.pursue()
	if m.unflushed && (m.d.damage.count.Load() == 0 || in.Now >= m.flushedAt+raft.Time(proposeEvery)) {
		_ = m.d.Flush() // the Disk reports its errors
		m.unflushed, m.flushedAt = false, in.Now
	}
	out := m.out
	m.in, m.out = replica.MendInput{}, replica.Mending{}
	return out
}

// answer answers a member's request.
func (m *Repairer) answer(to raft.NodeID, id store.ValueID) {
	l, dm := m.d.lookUp(id, m.in.View), &m.d.damage
	if l.value == nil && l.unknown {
		return
	}
	reply := &raft.Value{ID: id, Reply: true, Data: l.value}
	dm.with(func() {
		if dm.blocked.stuck {
			reply.Stuck = dm.blocked.index
		}
	})
	m.out.Send = append(m.out.Send, raft.Message{To: to, Value: reply})
	if l.value == nil && l.needed && !dm.lost.Load().Has(id) {
		_ = dm.want(id, wantsMax, true)
	}
}

// receive handles a member's answer.
func (m *Repairer) receive(from raft.NodeID, v *raft.Value) {
	var w *want
	var waiting blocked
	m.d.damage.with(func() { w, waiting = m.d.damage.wants[string(v.ID)], m.d.damage.blocked })
	switch sender, _ := m.in.Status.Config.Member(from); {
	case w == nil:
	case len(v.Data) == 0:
		w.answers[from] = answer{at: m.in.Now, round: w.round, stuck: v.Stuck}
	case waiting.stuck && waiting.on == string(v.ID):
		w.answers[from] = answer{at: m.in.Now, round: w.round, stuck: v.Stuck, has: true}
	case w.id.Matches(v.Data):
		m.repair(w.id, v.Data, nameOf(sender))
	}
}

// repair replaces a damaged value.
func (m *Repairer) repair(id store.ValueID, value []byte, source string) {
	if m.d.Put(id, value) == nil {
		m.d.damage.end(id, true)
		m.unflushed, m.out.Retry = true, true
		m.note(false, "a damaged value was repaired", "value", id.String(), "from", source)
	}
}

// pursue takes the next step for each damaged value, beginning with the one that an entry waits for.
func (m *Repairer) pursue() {
	dm := &m.d.damage
	var wants []*want
	var waiting blocked
	dm.with(func() { wants, waiting = slices.Collect(maps.Values(dm.wants)), dm.blocked })
	slices.SortFunc(wants, func(a, b *want) int { return cmp.Or(cmp.Compare(a.askedAt, b.askedAt), bytes.Compare(a.id, b.id)) })
	asked, size := 0, 0
	for _, w := range wants {
		if w.askedAt != 0 && m.in.Now < w.dueAt() {
			asked, size = asked+1, size+w.id.Size()
		}
	}
	loss := store.Loss{}
	for _, w := range wants {
		mine := blocked{}
		if string(w.id) == waiting.on {
			mine = waiting
		}
		if dm.lost.Load().Has(w.id) {
			dm.end(w.id, false)
			continue
		}
		if (w.askedAt == 0 || m.in.Now >= w.dueAt()) && (asked < askedMax && size < askedBytes || mine.index != 0) {
			if !m.ask(w, mine) {
				continue
			}
			asked, size = asked+1, size+w.id.Size()
		}
		if m.conclude(w, mine) && m.in.Now >= w.proposedAt && fits(&loss) {
			loss.IDs, w.proposedAt = append(loss.IDs, w.id), m.in.Now+raft.Time(proposeEvery)
		}
	}
	if m.propose(&loss); len(wants) > 0 {
		m.wakeAt(m.in.Now + raft.Time(askEvery/4))
	}
	m.out.Retry = m.out.Retry || waiting.index != 0
}

func (w *want) every() raft.Time {
	return raft.Time(askEvery + askEachMiB*raft.Duration(w.id.Size()>>20))
}

func (w *want) dueAt() raft.Time { return w.askedAt + w.every() }

// ageAnswers marks the answers that no longer count, and forgets those of members that have fallen silent. The
// two differ if so many values are damaged that each has to wait for its turn.
func (w *want) ageAnswers(now raft.Time) {
	for from, a := range w.answers {
		if a.old = now > a.at+answerRounds*w.every(); a.old && w.round >= a.round+answerRounds {
			delete(w.answers, from)
		} else {
			w.answers[from] = a
		}
	}
}

// ask looks for a value here once more, and then asks the others. It reports whether the value is still wanted.
func (m *Repairer) ask(w *want, waiting blocked) bool {
	l, dm := m.d.lookUp(w.id, m.in.View), &m.d.damage
	switch {
	case waiting.stuck:
		w.found = l.value != nil
	case l.onDisk:
		dm.end(w.id, w.since != 0)
		return false
	case l.value != nil:
		dm.with(func() { dm.health.Found++ })
		m.repair(w.id, l.value, "this member")
		return false
	case !l.needed && !l.unknown && w.since != 0 && m.in.Now >= w.since+raft.Time(Timeout):
		dm.end(w.id, false)
		return false
	}
	if w.since != 0 && !w.searched {
		m.askForLog()
	}
	if w.since == 0 {
		w.since = max(m.in.Now, 1)
		dm.with(func() { dm.health.Found++ })
		m.note(false, "a value on this member's disk is damaged or missing; asking the other members for it", "value", w.id.String())
	}
	dm.with(func() { w.needed = l.needed })
	w.askedAt, w.round, w.unknown = max(m.in.Now, 1), w.round+1, l.unknown
	for _, peer := range m.in.Status.Config.Members {
		if peer.ID != m.in.Status.Self && canBeAsked(peer) {
			m.out.Send = append(m.out.Send, raft.Message{To: peer.ID, Value: &raft.Value{ID: w.id}})
		}
	}
	return true
}

// conclude acts on the answers for a value, and reports whether it is lost.
func (m *Repairer) conclude(w *want, waiting blocked) bool {
	now, s := m.in.Now, m.in.Status
	if w.since == 0 || now < w.since+raft.Time(settleAfter) {
		return false
	}
	w.ageAnswers(now)
	v, unheard := judge(&s.Config, s.Self, waiting, w.answers)
	if _, member := s.Config.Member(s.Self); w.unknown || !w.searched || !member {
		v = verdict{}
	}
	v.lost = v.lost && !w.found
	late, warn := now >= w.since+raft.Time(Timeout), false
	m.d.damage.with(func() {
		w.awaited = unheard
		if w.noCopy, warn = v.noCopy, late && !w.over && w.needed && len(unheard) > 0; late {
			w.release()
		}
	})
	if warn {
		m.note(true, "a damaged value cannot be repaired until another member answers; start or upgrade those that are named, "+
			"and keep their data, since they may have the last copy", "value", w.id.String(), "members", namesOf(unheard))
	}
	// The loss is proposed first. A skip restarts the members, and a client could repeat its request before they know.
	if v.stuck && s.Role == raft.Leader && now >= m.skippedAt && (!v.lost || !w.needed || w.proposedAt != 0 && now >= w.proposedAt) {
		m.out.Skip, m.skippedAt = waiting.index, now+raft.Time(proposeEvery)
		m.note(true, "no member can apply an entry, which orders by a value that is damaged on all disks; the cluster skips the entry",
			"index", uint64(waiting.index), "value", w.id.String())
	}
	return v.lost && w.needed
}

// followLosses logs the values that are newly recorded as lost, and looks for them once more.
func (m *Repairer) followLosses() {
	lost, was := m.d.damage.lost.Load(), m.lost
	if lost == was {
		return
	}
	m.lost = lost
	found, kept := store.Loss{Found: true}, 0
	for _, id := range lost.IDs() {
		if was.Has(id) {
			kept++
		} else if m.d.lookUp(id, m.in.View).value != nil && fits(&found) {
			found.IDs = append(found.IDs, id)
		} else {
			m.note(true, "a value is lost, since it is damaged on the disk of every member; requests that need it fail "+
				"until the history is compacted; if it is the key's present value, put or delete the key first", "value", id.String())
		}
	}
	if m.propose(&found); kept < was.Len() { // another member may have found one
		m.d.damage.doubt()
	}
}

// fits reports whether a Loss has room for another id.
func fits(l *store.Loss) bool {
	size := 0
	for _, id := range l.IDs {
		size += len(id)
	}
	return size < lossBytes
}

func (m *Repairer) propose(l *store.Loss) {
	if len(l.IDs) > 0 {
		m.out.Commands = append(m.out.Commands, store.EncodeLoss(nil, l))
	}
}

func (m *Repairer) wakeAt(t raft.Time) { m.out.Wake = min(m.out.Wake, t) }

func (m *Repairer) note(grave bool, text string, details ...any) {
	if m.in.Now >= m.notesAt+raft.Time(raft.Second) {
		m.notes, m.notesAt = 0, m.in.Now
	}
	if m.notes++; m.notes == notesMax {
		grave, text, details = false, "there are too many damaged values to log each one; veche status counts them", nil
	}
	if m.notes <= notesMax {
		m.out.Notes = append(m.out.Notes, replica.MendNote{Grave: grave, Text: text, Details: details})
	}
}

func nameOf(m raft.Member) string { return cmp.Or(m.Name, m.ID.String()) }

func namesOf(members []raft.Member) string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = nameOf(m)
	}
	return strings.Join(names, ", ")
}
