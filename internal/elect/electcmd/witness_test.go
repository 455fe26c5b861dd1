package electcmd

import (
	"cmp"
	"strings"
	"testing"
	"time"
)

// Goal: a crash pause is no default, so that a supervisor sees each crash.
func TestWitness_ImpliesNoCrashPause(t *testing.T) {
	for flags, want := range map[string]time.Duration{
		"--witness=kubernetes:app":                  0,
		"--witness=kubernetes:app --crash-pause=5s": 5 * time.Second,
		"--witness=kubernetes:app --crash-pause=0s": 0,
		"--witness=kubernetes:app --once":           0,
		"--endpoints=127.0.0.1:1":                   0,
	} {
		e := &electCall{getenv: func(string) string { return "" }}
		fs := e.declare().Flags()
		if err := cmp.Or(fs.Parse(strings.Fields(flags)), e.checkTurns(fs), e.checkWitness(fs)); err != nil {
			t.Fatalf("%s: %v", flags, err)
		}
		if got := e.command.CrashPause; got != want {
			t.Errorf("%s: the pause is %v, want %v", flags, got, want)
		}
	}
}
