package steward

import (
	"testing"

	"veche/internal/rules/termhistory"
)

// Goal: a revocation has the reason of the term that has ended last under its lease, even if that is the older one.
func TestRevoked_TakesTheLastRelease(t *testing.T) {
	h := &history{released: map[string]release{
		"lock":  {token: 9, lease: 1, at: 10, why: termhistory.Note{Reason: termhistory.Deleted}},
		"job":   {token: 5, lease: 1, at: 20, why: termhistory.Note{Reason: termhistory.Stalled}},
		"other": {token: 12, lease: 2, at: 30, why: termhistory.Note{Reason: termhistory.Failed}},
	}}
	if why := h.revoked(1).why; why.Reason != termhistory.Stalled || len(h.released) != 1 {
		t.Errorf("the reason is %q, and %v is left", why.Reason, h.released)
	}
}
