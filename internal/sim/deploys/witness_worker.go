package deploys

import (
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/founding/witness"
)

// The times of ephemeral.witnessWorker.
const actionCheckEvery, actionPauseMax, changeMax = 50 * millisecond, second, 2 * second

// witnessWorker does what a candidate has to do with its witness. Its methods follow those of ephemeral.witnessWorker.
type witnessWorker struct {
	*candidate
	version string // of its latest read or write
	rests   bool
	backoff Time // the pause after the next action that fails
}

// startWitnessWorker gives a candidate its rules.
func startWitnessWorker(c *candidate, s diskless.Settings) *witnessWorker {
	w := c.w
	own := witness.Settings{
		Instance: c.pod.InstanceID, First: !c.pod.Restarted, Timeout: oneOf(w, w.timeouts...),
		Term: diskless.Time(w.ttl / millisecond), TTL: roster.Seconds(w.ttl / second),
	}
	k := &witnessWorker{candidate: c, rests: true, backoff: changePause}
	k.rules = witness.NewNode(s, own, 1+w.rand.Uint64N(1<<63), c.millis())
	k.rules.Placed(*c.pod, c.addr)
	w.logf("%s has %+v", s.Name, own)
	return k
}

// stepped makes the member agree with the rules.
func (k *witnessWorker) stepped(now diskless.Time) {
	k.rules.Steward(k.steward.masters(), k.w.now < k.unfit)
	m := k.member
	if m == nil {
		return
	}
	m.cover = k.rules.Summary(now).Covered
	fenced, alone := k.rules.Fence()
	if alone && !m.alone {
		k.w.note("seceded", k, k.w.now)
		m.secession = nil
		m.loop.Secede(group)
		m.soon()
	}
	m.fenced, m.alone = fenced, alone
	m.checkCover()
	m.checkFence()
}

// remind wakes the witness worker if it has an action, and lets another voter lead if only that one reaches the
// witness.
func (k *witnessWorker) remind(now diskless.Time) {
	if heir := k.rules.Heir(now); heir != 0 && k.member != nil {
		k.w.count("leadership passed")
		k.member.loop.Transfer(group, heir)
		k.member.after(actionCheckEvery, k.member.turn)
	}
	if k.rests && k.rules.Action(now) != witness.Rest {
		k.rests = false
		k.after(0, k.work)
	}
}

// finish ends an action.
func (k *witnessWorker) finish(ok bool) {
	pause := k.backoff
	if k.backoff = min(2*k.backoff, actionPauseMax); ok {
		pause, k.backoff = millisecond, changePause
		if !k.rules.WritesFail() {
			k.rules.Succeeded()
		}
	}
	k.after(pause, func() { k.rests = true; k.wakeUp() })
}

func (k *witnessWorker) fail(read bool) {
	k.step(func(diskless.Time) { k.rules.Failed("no answer", read) })
	k.finish(false)
}

func (k *witnessWorker) requestMax() Time { return fromMillis(k.rules.RequestMax()) }

// work reads the Roster, and does what is due then.
func (k *witnessWorker) work() {
	var skips bool
	if k.step(func(now diskless.Time) { skips = k.rules.SkipsRead(now) }); skips {
		k.w.count("read skipped")
		k.record()
		return
	}
	var got witness.Reading
	k.step(func(now diskless.Time) { k.rules.Sends(now, true) })
	k.request(false, k.requestMax(), func() { got = k.w.record.Reading }, func(ok bool) {
		if !ok {
			k.fail(true)
			return
		}
		var action witness.Action
		k.step(func(now diskless.Time) {
			k.rules.Read(now, got)
			k.version, action = got.Version, k.rules.Action(now)
		})
		switch action {
		case witness.Record:
			k.record()
		case witness.Survey:
			k.listPods()
		case witness.Secede:
			k.secede()
		default:
			k.finish(true)
		}
	})
}

// write replaces the version that was read. applied is called just before that happens, and then after the answer.
func (k *witnessWorker) write(r *roster.Roster, applied, then func()) {
	w, read, written := k.w, k.version, ""
	k.step(func(now diskless.Time) { k.rules.Sends(now, false) })
	k.request(true, k.requestMax(), func() {
		if w.record.Version == read {
			applied()
			w.setRecord(witness.Reading{Roster: *r, Revision: r.Revision})
			written = w.record.Version
		}
	}, func(ok bool) {
		switch {
		case !ok:
			k.fail(false)
		case written == "":
			k.finish(false)
		default:
			k.version = written
			k.step(func(now diskless.Time) { k.rules.Wrote(now, *r) })
			then()
		}
	})
}

// record has a majority confirm the leader, brings the Roster up to date, and then changes the members.
func (k *witnessWorker) record() {
	m := k.member
	if m == nil {
		k.finish(false)
		return
	}
	term := m.status.Term
	m.read("", k.inTime(func(confirmed bool) {
		if !confirmed || k.member != m {
			k.finish(false)
			return
		}
		var entry witness.Entry
		k.step(func(now diskless.Time) { entry = k.rules.Entry(now, term) })
		change := func() {
			if entry.Changes == nil {
				k.finish(entry.Roster != nil)
				return
			}
			done := k.inTime(k.finish)
			m.change(term, entry.Changes, func(err error) {
				k.w.logf("%s changes %v: %v", k, entry.Changes, err)
				done(err == nil)
			})
		}
		if entry.Roster == nil {
			change()
		} else {
			k.write(entry.Roster, func() {}, change)
		}
	}))
}

// inTime returns a function that passes the result of a request to the member on. After changeMax, that has failed.
func (k *witnessWorker) inTime(done func(ok bool)) func(ok bool) {
	ended := false
	end := func(ok bool) {
		if !ended {
			ended = true
			k.after(0, func() { done(ok) })
		}
	}
	k.after(changeMax, func() { end(false) })
	return end
}

// listPods begins a survey.
func (k *witnessWorker) listPods() {
	if !k.rules.Lists(k.millis()) {
		k.survey(nil)
		return
	}
	pods := []roster.Pod{}
	k.request(false, k.requestMax(), func() {
		for _, p := range k.w.pods {
			pods = append(pods, *p)
		}
	}, func(ok bool) {
		if ok {
			k.survey(pods)
		} else {
			k.survey(nil)
		}
	})
}

// survey asks the candidates, and founds a cluster if the rules say so.
func (k *witnessWorker) survey(pods []roster.Pod) {
	var addrs []string
	var limit diskless.Time
	var asks bool
	if k.step(func(now diskless.Time) { addrs, limit, asks = k.rules.Respondents(now, pods) }); !asks {
		k.finish(true)
		return
	}
	e := &query{Query: diskless.Query{Purpose: diskless.Search}, surveys: true}
	k.askAll(e, addrs, fromMillis(limit), func(replies []diskless.Reply) {
		var claim *roster.Roster
		var why witness.Refusal
		var waitedOut bool
		k.step(func(now diskless.Time) {
			k.testDisk(now)
			deadline := k.rules.Deadline()
			waitedOut = deadline != 0 && now >= deadline
			claim, why = k.rules.Surveyed(now, int64(k.date()), pods, replies)
		})
		if claim == nil {
			k.w.logf("%s founds nothing: %s", k, why)
			k.finish(true)
			return
		}
		k.write(claim, func() { k.w.checkClaim(claim, waitedOut) }, func() { k.finish(true) })
	})
}

// secede asks the witness to stand in for the other voter of a pair.
func (k *witnessWorker) secede() {
	var claim *roster.Roster
	k.step(func(now diskless.Time) {
		k.testDisk(now)
		claim = k.rules.Secession(now)
	})
	if claim == nil {
		k.finish(false)
		return
	}
	k.member.secession = &secession{k.version, claim.Epoch}
	k.write(claim, func() {}, func() { k.finish(true) })
}

func (k *witnessWorker) testDisk(now diskless.Time) {
	if k.w.now >= k.broken {
		k.rules.Tested(now)
	}
}

// close records that the last voter stops, if that is this one. The candidate ends at the same moment.
func (k *witnessWorker) close() {
	w, m := k.w, k.member
	if m == nil || w.now < max(k.access.cut, k.access.refused) {
		return
	}
	idle := m.store.LeaseCount() == 0 && m.group.Applier().Index() >= m.status.LastIndex
	if r, ok := w.record.Roster.Close(k.rules.Sole(), idle, int64(m.store.Revision())); ok {
		w.note("roster closed", k, w.now)
		w.setRecord(witness.Reading{Roster: r, Revision: r.Revision})
	}
}
