//go:build clients

package clients

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: every package logs a steward that keeps failing as an error, with its text. Method: three stewards
// in a row end with a fatal line, after the first one has let the application start.
func TestFailingSteward_IsLoggedAsAnError(t *testing.T) {
	t.Parallel()
	for language, program := range configuredPuppets(t) {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			puppet := program(map[string]any{"witness": "kubernetes:app"})
			p := newPlayer(t, puppet.env, puppet.command)
			p.step("begin $hour 100")
			for _, text := range []string{"first", "second", "third"} {
				p.steps("send fatal the%20"+text+"%20text", "exit", "spawn")
			}
			want := regexp.MustCompile(`ERROR.*\n?.*keeps failing.*the third text`)
			log := p.puppet.process.Log
			if !testenv.Await(hang, 10*time.Millisecond, func() bool { return want.MatchString(log.String()) }) || strings.Count(log.String(), "ERROR") != 1 {
				t.Fatal("the log lacks exactly one error, about the third steward")
			}
		})
	}
}
