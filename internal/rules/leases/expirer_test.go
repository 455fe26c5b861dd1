package leases

import (
	"testing"

	"veche/internal/state/store"
	"veche/raft"
)

const ttl store.Time = 4000

// A leader is an Expirer whose commands are applied at once, in the Raft term logTerm.
type leader struct {
	Expirer
	s              *store.Store
	leads, logTerm raft.Term
	now            store.Time
	commands       int
	before         func(store.Command) // called between Next and the application of its command
}

// newLeader returns a leader with the kept lease 1, which was renewed just now.
func newLeader() *leader {
	l := &leader{s: store.New(), leads: 1, logTerm: 1, now: 1000, before: func(store.Command) {}}
	l.run(1)
	l.grant(1, ttl)
	return l
}

func (l *leader) apply(command []byte) *store.Result {
	res := l.s.Apply(command)
	if res.Err != nil {
		return nil
	}
	if Concerns(res.Kind) {
		l.Applied(l.s, command, l.logTerm, l.now)
	}
	return &res
}

func (l *leader) grant(id store.Lease, ttl store.Time) {
	l.apply(store.EncodeLeaseGrantMillis(nil, &store.LeaseGrantMillis{ID: id, TTL: ttl}))
	l.keep(id)
}

func (l *leader) keep(id store.Lease) {
	l.apply(store.EncodeLeaseKeep(nil, &store.LeaseKeep{IDs: []store.Lease{id}}))
}

// step executes the commands that are due, and returns how long to wait.
func (l *leader) step() store.Time {
	for {
		command, wait := l.Next(l.s, l.leads, l.now)
		if command == nil {
			return max(wait, 1)
		}
		l.commands++
		c, _ := store.Decode(command)
		l.before(c)
		l.Done(l.apply(command), l.logTerm)
	}
}

func (l *leader) run(d store.Time) {
	for end := l.now + d; l.now < end; {
		l.now = min(l.now+l.step(), end)
	}
}

// untilEmpty returns when the last lease ends.
func (l *leader) untilEmpty() store.Time {
	for wait := l.step(); l.s.LeaseCount() > 0 && l.now < 100*ttl; wait = l.step() {
		l.now += wait
	}
	return l.now
}

// expectEnd checks that the last lease ends at a time, or at most slack later.
func (l *leader) expectEnd(t *testing.T, want, slack store.Time) {
	t.Helper()
	if got := l.untilEmpty(); got < want || got > want+slack {
		t.Errorf("the lease ends at %d, want %d to %d", got, want, want+slack)
	}
}

// punctual is how late a lease may end: a Ticker's precision.
const punctual = ttl/50 + 2

func TestExpirer_EndsALeaseATTLAfterItsLastNote(t *testing.T) {
	l := newLeader()
	for range 20 {
		l.run(ttl / 3)
		l.Hear(Renewal([]store.Lease{1, 2}), l.now)
	}
	last := l.now
	l.run(1001)
	if age := Age(l.Hear(Question(2)+Question(1), l.now), 1); l.commands != 0 || age != 1000 || len(l.records) != 1 {
		t.Errorf("%d commands and %d records, and the age is %d", l.commands, len(l.records), age)
	}
	l.expectEnd(t, last+ttl, punctual)
	if l.run(ttl); l.step() != Forever {
		t.Error("it keeps waking without leases")
	}
}

// Goal: a renewal that meets the end of its lease counts. Method: one of each kind, just before each command.
func TestExpirer_CountsARenewalThatMeetsItsCommands(t *testing.T) {
	note := func(l *leader) { l.Hear(Renewal([]store.Lease{1}), l.now) }
	inLog := func(l *leader) { l.keep(1) }
	for name, c := range map[string]struct {
		before store.Kind
		renew  func(*leader)
	}{
		"a note before the close":    {store.KindLeaseClose, note},
		"a command before the close": {store.KindLeaseClose, inLog},
		"a command before the lapse": {store.KindLeaseLapse, inLog},
		"a command and another leader's close before the lapse": {store.KindLeaseLapse, func(l *leader) {
			l.keep(1)
			l.apply(store.EncodeLeaseClose(nil, &store.LeaseClose{IDs: []store.Lease{1}}))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l, renewed := newLeader(), store.Time(0)
			l.before = func(command store.Command) {
				if command.Kind() == c.before && renewed == 0 {
					renewed = l.now
					c.renew(l)
				}
			}
			if end := l.untilEmpty(); renewed == 0 || end < renewed+ttl || end > renewed+ttl+ttl/10+punctual {
				t.Errorf("renewed at %d, the lease ends at %d", renewed, end)
			}
		})
	}
}

// Goal: a leader ends the kept leases that reach it by a snapshot. Method: replace its store with that of another one.
func TestExpirer_InheritsFromASnapshot(t *testing.T) {
	l, earlier := newLeader(), newLeader()
	earlier.grant(2, ttl)
	l.s = earlier.s
	l.Restored(l.s)
	l.expectEnd(t, l.now+ttl, punctual)
}

// Goal: a deposed leader does not rely on its notes, since its successor may have renewed the lease
// until the close. Method: its commands reach the log in the next term.
func TestExpirer_GivesNoAgeInAnotherTerm(t *testing.T) {
	l, closed := newLeader(), store.Time(0)
	l.logTerm++
	l.before = func(c store.Command) {
		if c.LeaseClose != nil {
			closed = l.now
		}
	}
	if end := l.untilEmpty(); closed == 0 || end < closed+ttl {
		t.Errorf("closed at %d, the lease ends at %d", closed, end)
	}
}

// Goal: a new leader gives all kept leases one TTL, also more than one command can close, and one
// whose LeaseKeep it applies late.
func TestExpirer_ClosesWhatItInherits(t *testing.T) {
	l := newLeader()
	for id := range store.Lease(2 * store.LeaseCloseMax) {
		l.grant(id+3, ttl)
	}
	l.run(ttl / 3)
	l.leads, l.logTerm = 2, 2
	elected := l.now
	l.run(10)
	l.logTerm = 1
	l.grant(2, ttl)
	l.logTerm = 2
	if l.run(10); len(l.s.KeptLeases()) != 0 {
		t.Errorf("%d leases are still kept", len(l.s.KeptLeases()))
	}
	if l.run(ttl - 20); l.s.LeaseCount() != 2*store.LeaseCloseMax+2 {
		t.Errorf("only %d leases remain", l.s.LeaseCount())
	}
	l.expectEnd(t, elected+ttl, 20+punctual)
}

// Goal: a leader that was suspended ends no lease whose client could not reach it.
func TestExpirer_DiscountsItsOwnPause(t *testing.T) {
	l := newLeader()
	l.run(ttl / 4)
	l.now += 10 * ttl
	l.expectEnd(t, l.now+ttl*3/4-2*store.TickerStep, restMax+punctual)
}

// Goal: revoked leases leave nothing behind, and an id that is granted again has its new TTL.
func TestExpirer_ForgetsRevokedLeases(t *testing.T) {
	l := newLeader()
	l.grant(2, 1000*ttl)
	for id := range store.Lease(2) {
		l.apply(store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: id + 1}))
	}
	if len(l.records)+len(l.looks) != 0 {
		t.Errorf("%d records and %d looks remain", len(l.records), len(l.looks))
	}
	l.grant(2, ttl)
	l.expectEnd(t, l.now+ttl, punctual)
}

// Goal: changes of leader cannot keep an abandoned lease alive, however often they come. At least half of
// each leader's time counts. Method: a new term at fixed intervals, down to a twentieth of that between Ticks.
func TestExpirer_EndsALeaseUnderShortTerms(t *testing.T) {
	for leadership := 2 * firstTick; leadership < ttl; leadership += leadership / 7 {
		l := newLeader()
		renewed := l.now
		for l.s.LeaseCount() > 0 && l.now < 100*ttl {
			l.leads, l.logTerm = l.leads+1, l.logTerm+1
			l.run(leadership)
		}
		if took := l.now - renewed; took < ttl || took > 2*(ttl+leadership)+punctual {
			t.Errorf("with terms of %d ms, the lease lasts %d ms", leadership, took)
		}
	}
}

// Goal: after a stalled leader, the leases that are renewed need no command, and the others end in time.
func TestExpirer_SparesLeasesAfterAStall(t *testing.T) {
	l := newLeader()
	for id := range store.Lease(2 * looksMax) {
		l.grant(id+2, ttl)
	}
	l.leads, l.logTerm, l.StalledLeadership = 2, 2, ttl
	for quarter := range 8 {
		l.run(ttl / 4)
		if l.Hear(Renewal([]store.Lease{1}), l.now); !Renewed(l.s, 1) {
			t.Fatal("the renewal needs the log")
		}
		if n := l.s.LeaseCount(); quarter < 4 && n != 1+2*looksMax || quarter >= 4 && n != 1 {
			t.Fatalf("after %d quarters of the TTL there are %d leases", quarter+1, n)
		}
	}
	l.expectEnd(t, l.now+ttl, punctual)
}

// Goal: leaders that all stall keep no abandoned lease alive. Method: one long term, and then terms of each length.
func TestExpirer_EndsALeaseUnderStalledLeaders(t *testing.T) {
	for leadership := ttl / 20; leadership < 2*ttl; leadership += leadership / 7 {
		l := newLeader()
		renewed := l.now
		for l.StalledLeadership = Forever; l.s.LeaseCount() > 0 && l.now < 100*ttl; l.StalledLeadership = leadership {
			l.leads, l.logTerm = l.leads+1, l.logTerm+1
			l.run(leadership)
		}
		if took := l.now - renewed; took < ttl || took > 2*(ttl+leadership)+punctual {
			t.Errorf("with terms of %d ms, the lease lasts %d ms", leadership, took)
		}
	}
}

// Goal: the renewals of etcd's client need no command. It looks twice a second whether a third of the TTL has passed.
func TestExpirer_KeepsTheLeasesOfEtcdsClient(t *testing.T) {
	const look, late = 500, 73
	for seconds := store.Time(2); seconds <= 10; seconds++ {
		l := newLeader()
		l.apply(store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: 1}))
		l.grant(1, 1000*seconds)
		for range 50 {
			l.run((1000*seconds/3/look+1)*look + late)
			l.Hear(Renewal([]store.Lease{1}), l.now)
		}
		if l.commands != 0 {
			t.Errorf("a lease of %d s has needed %d commands", seconds, l.commands)
		}
	}
}
