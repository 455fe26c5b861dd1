package monitor

import (
	"cmp"
	"context"
	"slices"
	"time"
	"unicode/utf8"

	"veche/internal/rules/termhistory"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/service/auth"
)

// masters returns the masters that the caller may read, or nil unless a majority confirms them.
func (s *Monitor) masters(ctx context.Context) *api.MastersReport {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	// Any user may see the status, but the masters are keys and values.
	who, err := s.cfg.Gate.Admit(ctx, auth.CallerOf(ctx), "/etcdserverpb.KV/Range", nil)
	if err != nil {
		return nil
	}
	ctx = service.WithActor(ctx, who)
	terms, err := s.cfg.Service.Terms(ctx, termhistory.Query{Present: true}, false)
	if err != nil {
		return nil // the rest of the status says what is wrong
	}
	slices.SortFunc(terms, func(a, b termhistory.Term) int { return cmp.Compare(a.Election, b.Election) })
	r := &api.MastersReport{Count: len(terms), First: []api.MasterReport{}}
	for _, t := range terms[:min(len(terms), statusMastersMax)] {
		m := api.MasterReport{Election: shortText(t.Election), Master: shortText(t.Master), Token: t.Token}
		if t.Since != 0 {
			m.Since = time.UnixMilli(t.Since).UTC()
		}
		r.First = append(r.First, m)
	}
	return r
}

// shortText returns a user's text, made printable. A long one loses its middle, since the names of two
// candidates usually differ at one of their ends.
func shortText[T string | []byte](text T) string {
	const half, endBytes = textShown / 2, utf8.UTFMax * (textShown + 1)
	head := []rune(api.CleanText(string(text[:min(len(text), endBytes)]), textShown+1))
	if len(head) <= textShown {
		return string(head)
	}
	tail := []rune(api.CleanText(string(text[max(0, len(text)-endBytes):]), endBytes))
	return string(head[:half]) + "…" + string(tail[len(tail)-half:])
}

// recentTerms is what the dashboard shows of the history of masters, as this member has it.
type recentTerms struct {
	read            time.Time
	present         map[presentTerm]termStart
	changes, vacant []api.MasterChange // the latter may be more than a report has room for
}

// presentTerm identifies a term as a QueueReport does. One transaction may give several elections the same token.
type presentTerm struct {
	name  string
	token int64
}

// termStart is when a present term began, and why the one before it ended.
type termStart struct {
	since int64 // in Unix ms
	ended api.MasterChange
}

// addTerms adds the changes of master to a report, and since when and why each master rules.
func (s *Monitor) addTerms(r *api.LeasesReport) {
	if time.Since(s.terms.read) >= termsEvery {
		s.terms = s.readTerms()
	}
	r.MasterChanges, r.VacantCut = s.terms.changes, len(s.terms.vacant) > lookVacantMax
	r.Vacant = s.terms.vacant[:min(len(s.terms.vacant), lookVacantMax)]
	for k := range r.Queues {
		q := &r.Queues[k]
		start, found := s.terms.present[presentTerm{q.Name, q.Token}]
		q.SinceMS, q.Ended, q.Master = start.since, start.ended, found
	}
}

func (s *Monitor) readTerms() recentTerms {
	ctx, cancel := context.WithTimeout(s.cfg.Running, DashboardInterval)
	defer cancel()
	terms, _ := s.cfg.Service.Terms(ctx, termhistory.Query{}, true) // a member that cannot read them shows none
	return recentTerms{read: time.Now(), present: termStarts(terms), changes: masterChanges(terms),
		vacant: vacancies(terms)}
}

// termStarts returns the start of each term that lasts. The terms have the newest first.
func termStarts(terms []termhistory.Term) map[presentTerm]termStart {
	all := map[presentTerm]termStart{}
	last := map[string]termhistory.Term{} // by election
	for _, t := range slices.Backward(terms) {
		if t.Reason == "" {
			start := termStart{since: t.Since}
			if before := last[t.Election]; before.Reason != "" {
				start.ended = printable(change(before, termhistory.Term{}))
			}
			all[presentTerm{shortText(t.Election), t.Token}] = start
		}
		last[t.Election] = t
	}
	return all
}

// vacancies returns how the elections without a master have lost their last one, and at most one more than a report
// has room for. The terms have the newest first.
//
// It leaves out a term that has ended as a lock or a run does, however long it was. A lock that has failed looks like
// a job that has, so long terms come first, and among equals the unplanned ends.
func vacancies(terms []termhistory.Term) (all []api.MasterChange) {
	var last []termhistory.Term
	seen := map[string]bool{}
	for _, t := range terms {
		if seen[t.Election] || t.Reason == termhistory.Declined { // such a candidate was never the master
			continue
		}
		if seen[t.Election] = true; t.Reason != "" && !slices.Contains(termhistory.BriefReasons, t.Reason) {
			last = append(last, t)
		}
	}
	rank := func(t termhistory.Term) (n int) {
		if t.Until-t.Since < termhistory.BriefMillis {
			n += 2
		}
		if !t.Reason.Unplanned() {
			n++
		}
		return n
	}
	slices.SortStableFunc(last, func(a, b termhistory.Term) int { return cmp.Compare(rank(a), rank(b)) })
	for _, t := range last[:min(len(last), lookVacantMax+1)] {
		all = append(all, printable(change(t, termhistory.Term{})))
	}
	return all
}

// change describes the end of one term and the beginning of the next. Either may be zero.
func change(from, to termhistory.Term) api.MasterChange {
	c := api.MasterChange{AtMS: cmp.Or(to.Since, from.Until), Election: cmp.Or(to.Election, from.Election),
		To: to.Master, Token: to.Token}
	if from.Reason != "" {
		c.From, c.Reason, c.Detail = from.Master, string(from.Reason), from.Detail
		c.Unplanned, c.TTLMS = from.Reason.Unplanned(), from.TTL
		c.Before = to.Since == 0 && from.EndedEarlier()
	}
	return c
}

// printable returns a change with its texts made printable and cut.
func printable(c api.MasterChange) api.MasterChange {
	for _, text := range []*string{&c.Election, &c.From, &c.To, &c.Reason, &c.Detail} {
		*text = shortText(*text)
	}
	return c
}

// masterChanges returns the last changes of master. They and the terms have the newest first. It leaves out the
// changes that only short locks make, which would displace all others, and those whose time is not known.
func masterChanges(terms []termhistory.Term) []api.MasterChange {
	var all []api.MasterChange
	add := func(from, to termhistory.Term) {
		notable := func(t termhistory.Term) bool { return t.Token != 0 && !t.Brief() }
		if c := change(from, to); c.AtMS != 0 && (notable(from) || notable(to)) {
			all = append(all, c)
		}
	}
	last := map[string]termhistory.Term{} // by election
	for _, t := range slices.Backward(terms) {
		if before := last[t.Election]; before.Until != 0 && t.Since-before.Until > handoverMax.Milliseconds() {
			add(before, termhistory.Term{})
			add(termhistory.Term{}, t)
		} else {
			add(before, t)
		}
		last[t.Election] = t
	}
	for _, t := range last {
		add(t, termhistory.Term{}) // a term that lasts has no Until, and so adds nothing
	}
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b api.MasterChange) int {
		return cmp.Or(cmp.Compare(b.AtMS, a.AtMS), cmp.Compare(a.Election, b.Election))
	})
	all = all[:min(len(all), lookChangesMax)]
	for k := range all {
		all[k] = printable(all[k])
	}
	return all
}
