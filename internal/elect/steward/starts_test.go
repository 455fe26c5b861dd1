package steward

import (
	"testing"
	"testing/synctest"
	"time"
)

// Goal: a command counts as broken while it keeps failing, but not for ever at a standby that gets no further start.
func TestStarts_FailureIsForgottenInTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &command{loop: &loop{ctx: t.Context(), inbox: make(chan func())}}
		c.noteFailure()
		<-time.After(failureCounts / 2)
		c.noteFailure()
		for _, want := range []bool{true, false} {
			if (<-c.inbox)(); c.broken != want {
				t.Fatalf("the command is broken: %v, want %v", c.broken, want)
			}
		}
	})
}
