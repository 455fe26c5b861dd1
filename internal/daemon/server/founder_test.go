package server

import (
	"fmt"
	"testing"
)

// Goal: founders agree on ids without talking, across releases. Method: a golden value
// that another program computed.
func TestFounderID_IsStable(t *testing.T) {
	if got, want := fmt.Sprintf("%x", uint64(FounderID("n1"))), "7394dbd4fe3f1f76"; got != want {
		t.Errorf("the id of n1 is %s, want %s", got, want)
	}
	if FounderID("n1") == FounderID("n2") || TokenID("n1") == uint64(FounderID("n1")) {
		t.Error("two things have one id")
	}
}
