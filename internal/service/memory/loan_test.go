package memory

import (
	"testing"

	"veche/internal/consensus/capacity"
)

// A store with memory for 800 bytes lends steps of 200, each of which costs 100 of its capacity.
func TestLoan_LeavesAQuarterAndRoomAboveTheData(t *testing.T) {
	for stored, want := range map[int64]int64{0: 200, 100: 200, 101: 300, 600: 700, 601: 800, 5000: 800} {
		l, steps := smallLoan(), map[int64]bool{}
		l.SetStored(stored)
		for bytes := int64(1); l.Borrow(bytes); bytes++ {
			if steps[l.Capacity()] = true; l.Lent() < bytes || l.Lent()+l.Capacity()*2 > 800*2 {
				t.Fatalf("for %d it lends %d, and has a capacity of %d", bytes, l.Lent(), l.Capacity())
			}
		}
		if l.Capacity() != want || int64(len(steps)) != (800-want)/100 {
			t.Errorf("with %d stored the capacity falls to %d in %d steps, want %d", stored, l.Capacity(), len(steps), want)
		}
	}
	if new(Loan).Borrow(1) {
		t.Error("the zero value lends")
	}
}

func TestLoan_IsRepaidAfterAPeriodWithoutUse(t *testing.T) {
	l := smallLoan()
	l.Borrow(1000)
	for i, c := range []struct{ inUse, lent int64 }{{0, 1000}, {250, 400}, {-50, 400}, {-50, 0}} {
		if l.Repay(c.inUse); l.Lent() != c.lent {
			t.Errorf("period %d: %d are lent, want %d", i, l.Lent(), c.lent)
		}
	}
}

func TestLoan_IsRecalledOnlyBeyondTheCapacity(t *testing.T) {
	l := smallLoan()
	l.Borrow(1200)
	for _, c := range []struct{ stored, lent int64 }{{200, 1200}, {250, 1100}, {900, 0}} {
		l.SetStored(c.stored)
		if l.Recall(); l.Lent() != c.lent || l.Borrow(c.lent+1) {
			t.Errorf("with %d stored %d are lent, want %d", c.stored, l.Lent(), c.lent)
		}
	}
}

// smallLoan returns a Loan from a store that has 1600 bytes for a quota of 800.
func smallLoan() *Loan {
	l := &Loan{setting: new(setting)}
	l.setting.now.Store(&division{shares: capacity.Shares{Store: 1600, Quota: 800}})
	return l
}
