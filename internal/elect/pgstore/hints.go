package pgstore

import (
	"encoding/hex"
	"strconv"

	"veche/internal/elect/postgres"
	"veche/internal/rules/table"
)

// A hint tells the steward of a lease to read a queue now. It decides nothing, and polls go on without it.

func channelOf(lease int64) string { return "veche_" + strconv.FormatInt(lease, 16) }

// hint wakes the stewards that the answer to sqlHeir or sqlHeirs names.
func (s *sender) hint(a *attempt) {
	if !a.hints || a.err != nil || len(a.rows[len(a.rows)-1]) == 0 || !s.extras.Hints(s.now()) {
		return
	}
	var all []postgres.Notification
	for _, r := range a.rows[len(a.rows)-1] {
		name := hex.EncodeToString([]byte(row(r).bytes(1)))
		all = append(all, postgres.Notification{Channel: channelOf(row(r).number(0)), Payload: name})
	}
	ctx, done := s.beginExtra()
	defer done()
	if !s.db.Notify(ctx, all, extraLockWait) && s.db.Connected() {
		s.extras.HintFailed(s.now())
	}
}

// listen begins or ends listening, as the poller wants.
func (s *sender) listen() {
	channel := ""
	if s.now() < table.Time(s.listensUntil.Load()) {
		channel = channelOf(s.ownLease())
	}
	if !s.extras.Hints(s.now()) {
		return
	}
	ctx, done := s.beginExtra()
	defer done()
	if s.db.Listen(ctx, channel, s.polls.hinted) {
		signal(s.polls.wake) // a hint may just have been missed
	}
}

// hinted takes the name of a queue in hexadecimal. Without one, a poll finds out what has changed.
func (p *poller) hinted(payload string) {
	if name, _ := hex.DecodeString(payload); len(name) > 0 {
		p.wrote(string(name))
	} else {
		signal(p.wake)
	}
}
