//go:build system || postgres || record

package compat

import (
	"encoding/json"
	"slices"
	"testing"
)

// A shownTerm has the fields that veche elections --history -o json prints for a term.
type shownTerm map[string]any

// endedTerms returns the terms of a history that have ended.
func endedTerms(t testing.TB, history string) (terms []shownTerm) {
	check(t, json.Unmarshal([]byte(history), &terms))
	return slices.DeleteFunc(terms, func(term shownTerm) bool { return term["reason"] == nil })
}

// mustKeepTerms checks that today's history has each ended term of a released one. It may have further fields.
func mustKeepTerms(t testing.TB, released, today string) {
	t.Helper()
	want := endedTerms(t, released)
	if len(want) < 3 {
		t.Fatalf("the release has only the terms %s", released)
	}
	for _, term := range want {
		if !slices.ContainsFunc(endedTerms(t, today), term.isIn) {
			t.Errorf("the history lacks %v:\n%s", term, today)
		}
	}
}

func (s shownTerm) isIn(other shownTerm) bool {
	for field, value := range s {
		if other[field] != value {
			return false
		}
	}
	return true
}
