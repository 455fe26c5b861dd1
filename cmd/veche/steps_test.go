package main

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Goal: in a log, long work shows its progress now and then, and short work shows none.
func TestCountLine_WithoutATerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		line := countLine(&log, "seeds")
		for done := range 10 {
			line.show(fmt.Sprintf("%d of 10, no faults", done))
			<-time.After(plainEvery / 4)
		}
		line.end()
		if want := "seeds: 4 of 10, no faults\nseeds: 8 of 10, no faults\n"; log.String() != want {
			t.Errorf("the log is %q, want %q", &log, want)
		}
	})
}
