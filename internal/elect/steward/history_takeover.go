package steward

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"veche/internal/elect/backend"
	"veche/internal/rules/election"
	"veche/internal/rules/termhistory"
)

const (
	// warningsMax is how many take-overs within a TTL are warnings. A lost machine may have had thousands of terms.
	warningsMax = 20
	// A steward that finds a queue empty may have restarted after a crash. It looks that up for its first warningsMax
	// terms, once they have lasted for settledAfter, so that a lock costs no request.
	settledAfter = time.Second
	// noteWait is for how long a new master waits to hear why its predecessor's lease was revoked.
	noteWait = 500 * time.Millisecond
)

// A takeOver is what a new master knows by itself of the term before its own.
type takeOver struct {
	election string
	token    int64
	previous election.Candidate // zero if it has found the queue empty
	gap      time.Duration      // since that key was deleted
	ttl      time.Duration      // of its lease
	outage   bool               // this steward has just lost its lease too
	first    bool               // it is the first term of this steward
	counted  bool               // in the metrics
}

// A failure is the end of a term that was not planned.
type failure struct {
	election string
	why      termhistory.Reason
}

// elected logs a new term, and then how the one before has ended.
func (h *history) elected(n election.Notice, s *story) {
	own, ended, ending := s.token, s.ended, s.ending
	s.token, s.began, s.member, s.ending = n.Token, h.now(), false, termhistory.Note{}
	h.note("elected", n.Election, "token", n.Token)
	t := takeOver{election: n.Election, token: n.Token, previous: s.previous, ttl: h.lease.granted, first: h.terms == 0}
	if t.previous.Lease == h.aheadLease && h.aheadTTL != 0 && h.aheadTTL != (t.ttl+time.Second-1).Truncate(time.Second) {
		t.ttl = h.aheadTTL // in whole seconds, so this steward's own is the better guess if it agrees
	}
	t.outage = h.lapsed && s.began < h.grantedAt+2*election.Time(t.ttl) // leases do not expire during an outage
	switch h.terms++; t.previous.Token {
	case 0:
		// A job that pauses after each crash finds the queue empty, and may fail again before it is looked up.
		if t.counted = h.failure.election == n.Election; t.counted {
			h.lasting.tookOver(n.Election, h.failure.why, false)
		}
		if h.terms <= warningsMax {
			h.after(settledAfter, func() {
				if _, lasts := h.rules.KeyOf(t.election, t.token); lasts {
					go h.inquire(t)
				}
			})
		}
	case own:
		h.lasting.tookOver(n.Election, ending.Reason, false)
		h.note("took over from its own earlier term", n.Election, "without_master", span(s.began-ended))
	default:
		t.gap = span(s.began - s.vacant + h.roundTrip)
		go h.inquire(t)
	}
	if h.failure.election == n.Election {
		h.failure = failure{}
	}
}

// inquire has the loop log a take-over, once the service has said how the term before has ended.
func (h *history) inquire(t takeOver) {
	before, vacant := h.predecessor(t)
	if before.Reason == termhistory.Deleted {
		select {
		case <-time.After(noteWait):
			before, vacant = h.predecessor(t)
		case <-h.ctx.Done():
		}
	}
	if t.gap = max(t.gap, vacant); before.Reason != "" {
		h.post(func() { h.tookOver(t, before) })
	}
}

// predecessor returns the term before a take-over, and for how long the election has had none since. Without a history,
// it judges by the lease of that term. The term is zero if there was none.
func (h *history) predecessor(t takeOver) (before termhistory.Term, vacant time.Duration) {
	defer h.lookups.take()()
	q := termhistory.Query{Election: t.election, Before: t.token + 1}
	terms, ttl, err := h.client.TermsAndTTL(h.ctx, q, t.previous.Lease)
	if err != nil && !errors.Is(err, backend.ErrNoHistory) {
		return before, 0 // a refusal costs only a line of the log
	}
	if len(terms) > 0 && terms[0].Token == t.token {
		if before, found := termhistory.Predecessor(terms[1:], t.previous.Token); found {
			return before, time.Duration(terms[0].Since-cmp.Or(before.Until, terms[0].Since)) * time.Millisecond
		}
	}
	switch before.Master = t.previous.Value; {
	case t.previous.Token == 0:
	case ttl > 0:
		before.Reason, before.Detail = termhistory.Unknown, "it released the term, or left before it began one; see its log"
	default:
		before.Reason, before.Detail = termhistory.Lost, "its lease expired or was revoked"
	}
	return before, 0
}

// tookOver counts and logs a take-over. One that was not planned is a warning, which every logger shows by default.
func (h *history) tookOver(t takeOver, before termhistory.Term) {
	level, failed := h.lasting.level(t.election), before.Reason.Unplanned()
	if !t.counted && !h.lasting.tookOver(t.election, before.Reason, t.first) && h.cfg.QuietLocks {
		failed = false
	}
	if h.now() >= h.warningsAt+election.Time(h.cfg.TTL) {
		h.warnings, h.warningsAt = 0, h.now()
	}
	if failed && h.warnings < warningsMax {
		level = slog.LevelWarn
		h.warnings++
	}
	h.cfg.Log.Log(h.ctx, level, "took over", "election", t.election, "from", before.Master,
		"reason", string(before.Reason), "why", before.Why(), "without_master", h.vacancy(t, before))
}

// vacancy returns for how long the job may not have run. Nobody knows when in its last TTL a silent master has failed.
func (h *history) vacancy(t takeOver, before termhistory.Term) string {
	switch limit := "up to " + (t.ttl + t.gap).Round(time.Millisecond).String(); {
	case before.Reason == termhistory.Lost && before.Dated: // by its last renewal
		return "up to " + t.gap.Round(time.Millisecond).String()
	case before.Dated, before.Reason != termhistory.Lost && before.Reason != termhistory.Stalled:
		return "at least " + inASCII(t.gap)
	case t.outage:
		return "unknown, since this candidate has lost its lease too"
	case h.cfg.Store != nil:
		return limit + ", or longer if the database has changed meanwhile"
	default:
		return limit + ", or longer if the servers lost their leader meanwhile"
	}
}
