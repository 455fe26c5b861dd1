//go:build clients

package clients

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/beam"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// configuredPuppets returns, for each language, a function that gives its puppet settings. They must have
// Python's names, and a boolean, a string or a map of strings as their values.
func configuredPuppets(t *testing.T) map[string]func(settings map[string]any) puppetProgram {
	self, err := os.Executable()
	must(t, err)
	must(t, beam.Installed())
	ebin := t.TempDir()
	must(t, beam.Compile(ebin, erlangApp, erlangApp+"/test/veche_puppet.erl"))
	source := absolute(t, pythonPackage) // a member runs in its own directory
	withJSON := func(command ...string) func(map[string]any) puppetProgram {
		return func(settings map[string]any) puppetProgram {
			text, _ := json.Marshal(settings) // strings and booleans cannot fail
			env := []string{"PYTHONPATH=" + source + "/src", settingsVariable + "=" + string(text)}
			return puppetProgram{slices.Concat(pythonEnv, env), command}
		}
	}
	return map[string]func(map[string]any) puppetProgram{
		"Go": func(settings map[string]any) puppetProgram {
			fields := map[string]any{}
			for name, value := range settings {
				fields[strings.ReplaceAll(name, "_", "")] = value
			}
			return withJSON(self, "puppet")(fields)
		},
		"Python": withJSON(python, source+"/tests/puppet.py"),
		"Erlang": func(settings map[string]any) puppetProgram {
			const logger = "[{handler, default, logger_std_h, #{config => #{type => standard_error}}}]"
			command := []string{"erl", "-noinput", "-pa", ebin, "+sbwt", "none", "-s", "veche_puppet", "main",
				"-kernel", "logger", logger}
			for key, value := range settings {
				command = append(command, "-veche", key, erlangTerm(value))
			}
			return puppetProgram{[]string{"ERL_CRASH_DUMP_SECONDS=0"}, command}
		},
	}
}

// erlangTerm returns the value of a setting in the syntax of Erlang.
func erlangTerm(value any) string {
	if peers, ok := value.(map[string]string); ok {
		var list []string
		for voter, address := range peers {
			list = append(list, voter+"="+address)
		}
		slices.Sort(list)
		value = strings.Join(list, ",")
	}
	text, _ := json.Marshal(value) // strings and booleans cannot fail, and look the same in both
	return string(text)
}

// Goal: the setting witness of every package reaches the program, but not on its command line. Method: name
// a kind that does not exist. A script records the call of the real program, which must refuse the witness.
func TestWitness_ReachesTheSteward(t *testing.T) {
	t.Parallel()
	program := testbed.Processes(t, 0).Add("a").Program
	script := writeScript(t, `echo "$VECHE_WITNESS $*" >"$RECORD"; exec '`+program+`' "$@"`)
	for language, configured := range configuredPuppets(t) {
		t.Run(language, func(t *testing.T) {
			puppet, record := configured(map[string]any{"witness": "nonsense:app"}), filepath.Join(t.TempDir(), "call")
			cmd := exec.CommandContext(t.Context(), puppet.command[0], puppet.command[1:]...)
			cmd.Env = slices.Concat(os.Environ(), puppet.env, []string{"VECHE_PROGRAM=" + script, "RECORD=" + record})
			out, err := cmd.Output()
			if !strings.HasPrefix(string(out), "fatal ") || !strings.Contains(string(out), "kubernetes:LEASE") {
				t.Errorf("the puppet has printed %q, and ended with %v", out, err)
			}
			call, err := os.ReadFile(record)
			must(t, err)
			if want := "nonsense:app elect --stdio\n"; string(call) != want {
				t.Errorf("the variable and the arguments are %q, want %q", call, want)
			}
		})
	}
}

// Goal: every package refuses to start without a setting, and names the settings. An empty variable is none.
func TestSettings_OneIsNeeded(t *testing.T) {
	t.Parallel()
	program := testenv.Veche(t)
	for language, configured := range configuredPuppets(t) {
		puppet := configured(map[string]any{})
		cmd := exec.CommandContext(t.Context(), puppet.command[0], puppet.command[1:]...)
		cmd.Env = slices.Concat(os.Environ(), puppet.env,
			[]string{"VECHE_PROGRAM=" + program, "VECHE_STORE=", "VECHE_WITNESS="})
		out, err := cmd.Output()
		if !strings.HasPrefix(string(out), "fatal ") || !strings.Contains(string(out), "store,%20peers,%20witness") {
			t.Errorf("%s: the puppet has printed %q, and ended with %v", language, out, err)
		}
	}
}
