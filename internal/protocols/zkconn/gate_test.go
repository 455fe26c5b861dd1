package zkconn

import "testing"

// Package test/whole tests the rules under faults. These are the exact times, for a timeout of 120.

func TestGate_OpensForAQuarterFromTheBeginningOfARenewal(t *testing.T) {
	g := NewGate(120, 0)
	g.Heard(40)
	if !g.Open(29) || g.Open(30) || g.Due(40, false) > 40 || g.Begin(40) != 80 || g.Open(41) || g.Due(41, true) != Never {
		t.Fatalf("before the confirmation: %+v", g)
	}
	if g.Confirm(); !g.Open(69) || g.Open(70) || g.Due(50, false) != Never {
		t.Fatalf("after it: %+v", g)
	}
	if g.Heard(45); g.Due(45, false) != 52 {
		t.Errorf("the next renewal is due at %d", g.Due(45, false))
	}
}

func TestGate_EventsKeepNoSilentClientAlive(t *testing.T) {
	g := NewGate(120, 0)
	if g.Due(35, true) != 35 || g.Due(60, true) != Never {
		t.Errorf("events renew at %d and %d", g.Due(35, true), g.Due(60, true))
	}
	if g.Answered(60); g.Due(60, true) > 60 {
		t.Error("a late reply waits for a ping that nobody reads")
	}
}
