//go:build clients

package clients

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/beam"
	"veche/internal/dev/testenv"
)

// ephemeralPuppets returns, for each language, a function that gives its puppet the setting ephemeral. If a
// name is given, the puppet is that candidate among peers.
func ephemeralPuppets(t *testing.T) map[string]func(name string, peers map[string]string) puppetProgram {
	self, err := os.Executable()
	must(t, err)
	must(t, beam.Installed())
	ebin := t.TempDir()
	must(t, beam.Compile(ebin, erlangApp, erlangApp+"/test/veche_puppet.erl"))
	source := absolute(t, pythonPackage) // a member runs in its own directory
	withJSON := func(command ...string) func(string, map[string]string) puppetProgram {
		return func(name string, peers map[string]string) puppetProgram {
			settings := map[string]any{"ephemeral": true}
			if name != "" {
				settings["name"], settings["peers"] = name, peers
			}
			text, _ := json.Marshal(settings) // strings and booleans cannot fail
			return puppetProgram{slices.Concat(pythonEnv, []string{"PYTHONPATH=" + source + "/src", settingsVariable + "=" + string(text)}), command}
		}
	}
	return map[string]func(string, map[string]string) puppetProgram{
		"Go":     withJSON(self, "puppet"),
		"Python": withJSON(python, source+"/tests/puppet.py"),
		"Erlang": func(name string, peers map[string]string) puppetProgram {
			command := []string{"erl", "-noinput", "-pa", ebin, "+sbwt", "none", "-s", "veche_puppet", "main", "-veche", "ephemeral", "true",
				"-kernel", "logger", "[{handler, default, logger_std_h, #{config => #{type => standard_error}}}]"}
			if name != "" {
				var list []string
				for voter, address := range peers {
					list = append(list, voter+"="+address)
				}
				slices.Sort(list)
				command = append(command, "-veche", "name", name, "-veche", "peers", `"`+strings.Join(list, ",")+`"`)
			}
			return puppetProgram{[]string{"ERL_CRASH_DUMP_SECONDS=0"}, command}
		},
	}
}

// Goal: every package logs a steward that keeps failing as an error, with its text. Method: three stewards
// in a row end with a fatal line, after the first one has let the application start.
func TestFailingSteward_IsLoggedAsAnError(t *testing.T) {
	t.Parallel()
	for language, program := range ephemeralPuppets(t) {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			puppet := program("", nil)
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
