package termhistory

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/state/store"
)

// past builds the terms of a history, oldest first.
type past struct {
	terms []Term
	date  int64
}

// add adds terms that each last for some milliseconds, and follow a gap. A name with %d makes an election for each.
func (p *past) add(n int, name string, gap, lasts int64, why Reason) Term {
	for i := range n {
		token := int64(len(p.terms) + 1)
		t := Term{Election: name, Token: token, Ended: token, Since: 1e12 + p.date + gap, Reason: why}
		if t.Until, p.date = t.Since+lasts, p.date+gap+lasts; name == "lock %d" {
			t.Election = fmt.Sprintf(name, i)
		}
		p.terms = append(p.terms, t)
	}
	return p.terms[len(p.terms)-1]
}

// Goal: a crash loop and failing locks leave the last long term, and busy locks leave a crash of any length.
func TestBound_KeepsWhatAnOperatorLooksFor(t *testing.T) {
	const day, second = 86_400_000, 1000
	for _, x := range []struct {
		lasted int64 // the term to look for
		then   string
		why    Reason
		want   int
	}{
		{day, "job", Failed, ElectionMax}, {day, "job", Lost, ElectionMax}, {day, "job", Finished, ElectionMax},
		{day, "lock %d", Failed, EndedMax}, {day, "lock %d", Finished, BriefMax},
		{second, "lock %d", Finished, BriefMax}, {second, "job", Finished, ElectionMax},
	} {
		var p past
		crash := p.add(1, "job", 0, x.lasted, Failed)
		p.add(5000, x.then, 0, second, x.why)
		if kept, _ := Bound(p.terms); !slices.Contains(kept, crash) || len(kept) != 1+x.want {
			t.Errorf("%v: %d terms are kept, and the crash is one: %v", x, len(kept), slices.Contains(kept, crash))
		}
	}
}

// succeed adds terms as add does, whose commands have done their work.
func (p *past) succeed(n int, name string, lasts int64) Term {
	p.add(n, name, 0, lasts, Finished)
	for i := range n {
		p.terms[len(p.terms)-1-i].Detail = Success
	}
	return p.terms[len(p.terms)-1]
}

// Goal: the last success of an election outlasts busy locks, frequent jobs and its own failures. No earlier one does.
func TestBound_KeepsTheLastSuccess(t *testing.T) {
	for name, then := range map[string]func(*past){
		"locks":         func(p *past) { p.add(5000, "lock %d", 0, 1000, Finished) },
		"frequent jobs": func(p *past) { p.succeed(51, "first", 1000); p.succeed(51, "second", 1000) },
		"its own locks": func(p *past) { p.add(51, "nightly", 0, 1000, Finished) },
	} {
		var p past
		earlier, last := p.succeed(1, "nightly", 1000), p.succeed(1, "nightly", 1000)
		p.add(1, "nightly", 0, 1000, Failed)
		then(&p)
		if kept, _ := Bound(p.terms); !slices.Contains(kept, last) || slices.Contains(kept, earlier) {
			t.Errorf("after %s, the history has %v", name, kept[len(kept)-2:])
		}
	}
}

// Goal: last successes take no place from any other term, and are bounded themselves.
// Method: compare a random history with the same one without its details.
func TestBound_KeepsSuccessesBesideAllElse(t *testing.T) {
	draw := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	var p past
	p.succeed(30, "nightly", 3_600_000)
	p.succeed(2*SuccessMax, "lock %d", 500)
	for range 1500 {
		name, lasts := fmt.Sprint(draw.IntN(1+draw.IntN(40))), draw.Int64N(2*BriefMillis)
		if draw.IntN(2) == 0 {
			p.succeed(1, name, lasts)
		} else {
			p.add(1, name, 0, lasts, Failed)
		}
	}
	plain := slices.Clone(p.terms)
	for i := range plain {
		plain[i].Detail = ""
	}
	kept, _ := Bound(p.terms)
	plain, _ = Bound(plain)
	for _, term := range plain {
		if !slices.ContainsFunc(kept, func(k Term) bool { return k.Token == term.Token }) {
			t.Fatalf("%+v is lost", term)
		}
	}
	if len(kept) != len(plain)+SuccessMax {
		t.Errorf("%d terms are kept beside %d", len(kept)-len(plain), len(plain))
	}
}

// Goal: only a command's own end counts as a success, by the latest date that is certain.
func TestLastSuccess_CountsOnlyFinishedCommands(t *testing.T) {
	lock, failed := Term{Since: 7, Until: 8, Reason: Finished}, Term{Since: 5, Until: 6, Reason: Failed}
	done, undated := Term{Since: 1, Until: 2, Detail: Success}, Term{Since: 3, Detail: Success}
	for want, terms := range map[int64][]Term{0: {{Since: 9}, lock, failed}, 2: {lock, failed, done}, 3: {undated, done}} {
		if got := LastSuccess(terms); got != want {
			t.Errorf("%v: got %d, want %d", terms, got, want)
		}
	}
}

// Goal: many last successes do not delay the next writes for long, and a busy lock keeps none of them unwritten.
func TestDue_WritesSuccessesInPortions(t *testing.T) {
	var p past
	p.succeed(500, "lock %d", 500)
	p.add(500, "lock %d", 0, 500, Finished)
	w := Due(store.New(), p.terms, 2e12, true)
	if w.Brief != 2*BriefMax || !w.Later || !strings.Contains(string(w.Ops[BriefMax].Put.Value), Success) {
		t.Errorf("%d brief terms are due, and later ones: %t", w.Brief, w.Later)
	}
}

// Goal: a gap lies between two terms of one election, and is not claimed where terms may have been dropped.
func TestGaps_AreOnlyBetweenNeighbours(t *testing.T) {
	var p past
	p.add(1, "job", 0, 90_000, Stalled)
	p.add(1, "other", 1000, 2000, Failed)
	p.add(1, "job", 20_000, 90_000, Failed)
	p.add(1, "job", 0, 1000, Failed)
	kept, _ := Bound(slices.Clone(p.terms))
	if got := Gaps(kept); !slices.Equal(got, []int64{-1, 0, -1, 23_000}) {
		t.Errorf("the gaps are %v", got)
	}
	p.add(2*ElectionMax, "job", 5, 1000, Failed)
	kept, _ = Bound(p.terms)
	if got := Gaps(kept)[ElectionMax-1:]; !slices.Equal(got, []int64{5, -1, -1, -1}) {
		t.Errorf("after a crash loop, the last gaps are %v", got)
	}
}
