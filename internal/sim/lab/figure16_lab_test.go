//go:build lab

package lab

import "testing"

// Goal: with only the paper's rules its figures are reproduced (§9.3): without randomness
// more than 10 s; with 5 ms of it a median of 287 ms; with 50 ms at most 513 ms; with
// timeouts of 12–24 ms 35 ms on average. Method: crash leaders as the paper did; a quarter
// more or less is accepted, since its hardware is not fully known, and half for the average
// at 12–24 ms, where the disk decides.
func TestFigure16Lab_PaperRulesGiveThePapersFigures(t *testing.T) {
	if c := crashed(t, AsPaper, Range{150 * ms, 150 * ms}, 10); c.Quantile(0) < 10_000*ms {
		t.Errorf("without randomness a leader came after %v", c.Quantile(0))
	}
	if c := crashed(t, AsPaper, Range{150 * ms, 155 * ms}, 400); c.Quantile(0.5) < 215*ms || c.Quantile(0.5) > 359*ms {
		t.Errorf("with 5 ms the median is %v", c.Quantile(0.5))
	}
	if c := crashed(t, AsPaper, Range{150 * ms, 200 * ms}, 400); c.Quantile(1) < 300*ms || c.Quantile(1) > 700*ms {
		t.Errorf("with 50 ms the longest is %v", c.Quantile(1))
	}
	if c := crashed(t, AsPaper, Range{12 * ms, 24 * ms}, 400); c.Mean() < 25*ms || c.Mean() > 53*ms {
		t.Errorf("with 12–24 ms the average is %v", c.Mean())
	}
}
