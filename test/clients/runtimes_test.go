//go:build clients && runtimes

package clients

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// These directories are named after the packages and versions that they have; see make test-runtimes.
var (
	oldestPython = flag.String("oldest-python", "", "an installation of the oldest supported Python")
	newestPython = flag.String("newest-python", "", "an installation of the newest Python")
	newestBeam   = flag.String("newest-beam", "", "an installation of the newest Erlang and Elixir, which is first on the path")
)

// These programs print the name of their installation.
const (
	pythonVersions = `import importlib.metadata, importlib.util, platform
print("python-" + platform.python_version(), end="")
for name in filter(importlib.util.find_spec, ["anyio", "asgiref", "gevent"]):
	print(f"-{name}-{importlib.metadata.version(name)}", end="")`
	beamVersions = `otp = File.read!(Path.join([:code.root_dir(), "releases", System.otp_release(), "OTP_VERSION"]))
IO.write("erlang-#{String.trim(otp)}-elixir-#{System.version()}")`
)

// Goal: the package works on the oldest and the newest Python. Method: run its own tests and the transcripts.
func TestRuntimes_Python(t *testing.T) {
	t.Parallel()
	if want := "python-" + declared(t, pythonPackage+"/pyproject.toml", `requires-python = ">=(.*)"`) + "."; !strings.HasPrefix(filepath.Base(*oldestPython), want) {
		t.Fatalf("the oldest installation is %s, want %s*", *oldestPython, want)
	}
	files, err := filepath.Glob(absolute(t, pythonPackage) + "/tests/test_*.py")
	if err != nil || len(files) == 0 {
		t.Fatalf("no tests: %v", err)
	}
	for _, dir := range []string{*oldestPython, *newestPython} {
		name, interpreter := filepath.Base(dir), dir+"/bin/python3"
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := runIn(t, ".", nil, interpreter, "-Ic", pythonVersions); got != name {
				t.Fatalf("%s is %s", interpreter, got)
			}
			t.Run("transcripts", func(t *testing.T) { playTranscripts(t, pythonEnv, interpreter, pythonPackage+"/tests/puppet.py") })
			t.Run("in tasks", func(t *testing.T) {
				playTranscripts(t, pythonEnv, interpreter, pythonPackage+"/tests/puppet.py", "--async")
			})
			s := startService(t)
			for _, file := range files {
				if strings.HasSuffix(file, "gevent.py") && !strings.Contains(name, "gevent") {
					continue
				}
				t.Run(filepath.Base(file), func(t *testing.T) {
					env := slices.Concat(os.Environ(), pythonEnv, []string{"PYTHONPATH=" + absolute(t, pythonPackage+"/src"),
						"VECHE_PROGRAM=" + s.program, "ENDPOINT=" + s.endpoint, "PEER=" + testenv.FreeAddr(t), "CLIENT=" + testenv.FreeAddr(t)})
					runIn(t, t.TempDir(), env, interpreter, file)
				})
			}
		})
	}
}

// Goal: the other tests of this run use the newest Erlang and Elixir, and those of make test-clients the
// oldest supported ones. Method: ask for the versions, with and without that installation on the path.
func TestRuntimes_Beam(t *testing.T) {
	t.Parallel()
	_, usual, _ := strings.Cut(os.Getenv("PATH"), *newestBeam+"/bin:")
	oldest := "erlang-" + declared(t, erlangApp+"/rebar.config", `minimum_otp_vsn, "(\d+)"`) +
		".*-elixir-" + declared(t, erlangApp+"/../elixir.md", `Elixir (\S+) or later`) + ".*"
	for path, want := range map[string]string{os.Getenv("PATH"): filepath.Base(*newestBeam), usual: oldest} {
		got := runIn(t, ".", nil, "env", "PATH="+path, "LC_ALL=C.UTF-8", "elixir", "-e", beamVersions)
		t.Log(got)
		if ok, err := filepath.Match(want, got); !ok || err != nil {
			t.Errorf("the path %s has %s, want %s", path, got, want)
		}
	}
}

// Goal: the newest Erlang compiles the package without a warning.
func TestRuntimes_ErlangDoesNotWarn(t *testing.T) {
	t.Parallel()
	const script = `"$0"/bin/erlc -Werror -o "$1" src/*.erl build/*.erl`
	runIn(t, erlangApp, nil, "sh", "-ec", script, *newestBeam, t.TempDir())
}

// declared returns the group of a pattern in a file.
func declared(t *testing.T, file, pattern string) string {
	text, err := os.ReadFile(file)
	must(t, err)
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	if match == nil {
		t.Fatalf("%s lacks %s", file, pattern)
	}
	return string(match[1])
}
