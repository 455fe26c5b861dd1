package testenv

import (
	"testing"
	"time"
)

// Check ends the test if err is not nil.
func Check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Must panics if err is not nil. It is for code that does not run on a test's goroutine.
func Must(err error) {
	if err != nil {
		panic(err)
	}
}

// Await calls done, with a pause between calls, and reports whether it returned true within limit.
func Await(limit, pause time.Duration, done func() bool) bool {
	late := time.After(limit)
	for !done() {
		select {
		case <-late:
			return false
		case <-time.After(pause):
		}
	}
	return true
}
