package terms

import (
	"fmt"
	"slices"

	"veche/internal/rules/election"
)

// checkTerms checks all terms. It is called wherever one can become valid or lose its key. A
// paused application counts, since it may run again at any moment.
func (w *world) checkTerms() {
	var valid []*job
	for _, a := range w.apps {
		for _, j := range a.jobs {
			if j.final != 0 && j.Deadline > j.final {
				w.failf("term %d was extended after it had to end", j.Token)
			}
			if j.Phase == election.Ending {
				j.final = max(j.Deadline, 1)
			}
			switch {
			case a.dead || !j.Valid(a.now()):
				j.invalid = j.Deadline != 0
			case j.invalid:
				w.failf("term %d is valid again", j.Token)
			case !w.service.excused(j):
				valid = append(valid, j)
			}
		}
	}
	for i, j := range valid {
		if at := slices.IndexFunc(valid[:i], func(other *job) bool { return other.Election == j.Election }); at >= 0 {
			w.failf("terms %d and %d are both valid", valid[at].Token, j.Token)
		}
		if j.Token <= w.replaced {
			w.result["outlived its cluster"]++
		} else if queue := w.service.queue(j.Election); len(queue) == 0 || queue[0].Token != j.Token {
			w.failf("term %d is valid, but its key is not the oldest of %v", j.Token, queue)
		}
	}
}

// checkStart checks a term whose job starts.
func (w *world) checkStart(j *job) {
	w.result["term"]++
	if w.service.excused(j) {
		return
	}
	if j.Token > w.replaced && w.now < w.replacedUntil {
		w.failf("term %d starts within a TTL of the end of the cluster before", j.Token)
	}
	own, last := j.link.app.tokens, w.started[j.Election]
	if w.setBack {
		last = own[j.Election]
	}
	if j.Token <= last {
		w.failf("term %d starts after term %d", j.Token, last)
	}
	own[j.Election], w.started[j.Election] = j.Token, max(j.Token, w.started[j.Election])
}

// progress checks that exactly the applications that run and want to are in each queue, and
// that the first of them has a valid term.
func (w *world) progress() error {
	for _, name := range w.names {
		var want, got []string
		masters := 0
		for _, a := range w.apps {
			if a.dead || a.until > w.now || !a.wants[name] {
				continue
			}
			want = append(want, a.value)
			if slices.ContainsFunc(a.jobs, func(j *job) bool { return j.Election == name && j.Valid(a.now()) }) {
				masters++
			}
		}
		for _, c := range w.service.queue(name) {
			got = append(got, c.Value)
		}
		slices.Sort(want)
		if slices.Sort(got); !slices.Equal(got, want) || masters != min(1, len(want)) {
			return fmt.Errorf("long after the last fault, election %s has %d masters and the candidates %v instead of %v", name, masters, got, want)
		}
	}
	return nil
}
