//go:build install

package install

import (
	"context"
	"debug/elf"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

const python = "/usr/bin/python3" // Debian's, which has pip and venv

// builder is a user of Erlang, Elixir or Python, on whose path are neither veche nor Go.
type builder struct {
	place
	path, goBin string
}

// newBuilder returns such a user. Given Go, the user shares this machine's caches and needs no network.
func newBuilder(t *testing.T, repo place) builder {
	b := builder{path: t.TempDir(), goBin: repo.run(t, "go", "env", "GOROOT") + "/bin"}
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		entries, _ := os.ReadDir(dir) // a path may name what does not exist
		for _, e := range entries {
			if name := e.Name(); name != "go" && name != "veche" {
				if err := os.Symlink(filepath.Join(dir, name), filepath.Join(b.path, name)); !errors.Is(err, os.ErrExist) {
					must(t, err)
				}
			}
		}
	}
	b.place = repo.with("PATH="+b.path, "HOME="+t.TempDir(), "GOPROXY=off", "GOFLAGS=", "GOTOOLCHAIN=local",
		"GOCACHE="+repo.run(t, "go", "env", "GOCACHE"), "GOMODCACHE="+repo.run(t, "go", "env", "GOMODCACHE"),
		"LC_ALL=C.UTF-8", "MIX_ENV=prod", "MIX_REBAR3=/bin/false", "RELEASE_DISTRIBUTION=none", "ERL_CRASH_DUMP_SECONDS=0",
		"ERL_FLAGS=+sbwt none +sbwtdcpu none +sbwtdio none", "PIP_CONFIG_FILE="+os.DevNull, "PYTHONPATH=")
	return b
}

func (b builder) withGo() builder {
	b.place = b.with("PATH=" + b.path + ":" + b.goBin)
	return b
}

// project copies the project for a tool from testdata, and fills in its dependency.
func (b builder) project(t *testing.T, tool, dependency string) builder {
	b.dir = t.TempDir()
	must(t, os.CopyFS(b.dir, os.DirFS("testdata/"+tool)))
	if file, ok := map[string]string{"mix": "mix.exs", "rebar3": "rebar.config"}[tool]; ok {
		must(t, os.WriteFile(filepath.Join(b.dir, file), []byte(strings.Replace(read(t, b.dir, file), "DEPENDENCY", dependency, 1)), 0o600))
	}
	return b
}

func (b builder) rebarRelease(t *testing.T) application {
	b.say(t, "rebar3", "release")
	app := b.application(t, "bin/demo", "foreground")
	must(t, os.Rename(filepath.Join(b.dir, "_build/default/rel/demo"), app.dir))
	return app
}

func (b builder) mixRelease(t *testing.T) application {
	app := b.application(t, "bin/demo", "start")
	b.say(t, "mix", "release", "--path", app.dir)
	return app
}

// environment makes a virtual environment with the project's script.
func (b builder) environment(t *testing.T) application {
	app := b.application(t, "bin/python")
	app.command = append(app.command, filepath.Join(app.dir, "demo.py"))
	b.say(t, python, "-m", "venv", "--without-pip", app.dir)
	b.say(t, "cp", "demo.py", app.dir)
	return app
}

func (b builder) pip(t *testing.T, app application, args ...string) string {
	return b.say(t, python, app.pipInstall(args...)...)
}

func (a application) pipInstall(args ...string) []string {
	return append([]string{"-m", "pip", "--python", a.command[0], "install", "--no-index"}, args...)
}

// application is a release or a virtual environment, whose command ends once it has been the master.
type application struct {
	place
	path    string // without veche and Go
	command []string
}

func (b builder) application(t *testing.T, program string, args ...string) application {
	dir := filepath.Join(t.TempDir(), "demo")
	return application{place{dir, b.env}.with("PATH=" + b.path), b.path, append([]string{filepath.Join(dir, program)}, args...)}
}

// without removes the directories from which the application was built.
func (a application) without(t *testing.T, dirs ...string) application {
	for _, dir := range dirs {
		must(t, os.RemoveAll(dir))
	}
	return a
}

// start runs the application as a new cluster of one.
func (a application) start(t *testing.T, env ...string) (string, error) {
	t.Helper()
	must(t, os.RemoveAll(filepath.Join(a.dir, "a.veche")))
	return a.with(env...).with("PEERS=a="+testenv.FreeAddr(t)).try(t, a.command[0], a.command[1:]...)
}

func (a application) elects(t *testing.T, env ...string) {
	t.Helper()
	if out, err := a.start(t, env...); err != nil || !strings.Contains(out, "a is the master") {
		t.Fatalf("no master with %q: %v\n%s", env, err, out)
	}
}

// needsProgram checks that the application says how to get a program, and works with one on the path.
func (a application) needsProgram(t *testing.T, dir string) {
	if out, err := a.start(t); err == nil || !strings.Contains(out, "nor on the path. Install the program") {
		t.Errorf("without a program: %v\n%s", err, out)
	}
	a.elects(t, "PATH="+a.path+":"+dir)
}

// searchesInOrder checks that the setting precedes VECHE_PROGRAM, that the package's own program comes
// next, and the path last.
func (a application) searchesInOrder(t *testing.T, own string) {
	dir := t.TempDir()
	for _, name := range []string{"setting", "variable", "veche"} { // if this process wrote them, a fork could keep them busy
		a.run(t, "sh", "-c", `printf '#!/bin/sh\necho %s >"%s/used"\nexec "%s" "$@"\n' "$0" "$1" "$2" >"$1/$0" && chmod +x "$1/$0"`, name, dir, own)
	}
	env := []string{"SETTING=" + dir + "/setting", "VECHE_PROGRAM=" + dir + "/variable", "PATH=" + dir + ":" + a.path}
	for i, want := range []string{"setting\n", "variable\n", ""} {
		must(t, os.WriteFile(filepath.Join(dir, "used"), nil, 0o600))
		a.elects(t, env[i:]...)
		equal(t, "the script that has run", read(t, dir, "used"), want)
	}
}

// hasOneProgram checks that the application has one copy of the program, without symbols, and returns its path.
func (a application) hasOneProgram(t *testing.T, version string) string {
	found := a.run(t, "find", a.dir, "-type", "f", "-size", "+20M", "!", "-path", "*/a.veche/*", "!", "-path", "*/erts-*")
	if filepath.Base(found) != "veche" || strings.Contains(found, "\n") {
		t.Fatalf("the large files are %q", found)
	}
	contains(t, a.run(t, found, "version"), "veche "+version)
	file, err := elf.Open(found)
	must(t, err)
	defer file.Close()
	if slices.ContainsFunc([]string{".symtab", ".debug_info", ".interp"}, func(name string) bool { return file.Section(name) != nil }) {
		t.Errorf("%s has symbols, or is not static", found)
	}
	return found
}

func (a application) hasLicences(t *testing.T, pattern string) {
	contains(t, a.run(t, "sh", "-c", "cat "+pattern+"/LICENSE"), "Apache License")
	contains(t, a.run(t, "sh", "-c", "cat "+pattern+"/THIRD-PARTY.txt"), "pebble/v2 ========\n\nCopyright")
}

// try returns all that a command prints. The limit only ends a hang.
func (p place) try(t *testing.T, name string, args ...string) (string, error) {
	t.Helper()
	t.Log(filepath.Base(name), strings.Join(args, " "))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.WaitDelay = p.dir, time.Minute
	cmd.Env = append(cmd.Environ(), p.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// say is try for a command that must succeed.
func (p place) say(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := p.try(t, name, args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// fails is try for a command that must fail.
func (p place) fails(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := p.try(t, name, args...)
	if err == nil {
		t.Fatalf("%s has succeeded:\n%s", name, out)
	}
	return out
}

func contains(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("%q is missing from:\n%s", want, text)
	}
}
