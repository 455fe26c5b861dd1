package termhistory

import (
	"fmt"
	"slices"
	"testing"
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
