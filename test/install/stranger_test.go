//go:build install

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// stranger is an ordinary user with an empty home, who has neither Go nor veche.
type stranger struct {
	place
	as []string // the command prefix that drops root and resets the environment
}

// sudo stands in for the real one in "sudo install FILE /usr/local/bin". It installs into the project's directory bin.
const sudo = `#!/bin/sh
[ "$1 $3" = "install /usr/local/bin" ] && mkdir bin && install "$2" bin && rm "$2"
`

// newStranger returns such a user in a project from testdata, with a dependency filled in.
func newStranger(t *testing.T, s *standIn, tool, dependency string) stranger {
	home := openDir(t)
	u := stranger{place: place{dir: filepath.Join(home, "demo")}}
	must(t, os.CopyFS(u.dir, os.DirFS(builder{}.project(t, tool, dependency).dir)))
	path := filepath.Join(home, "bin")
	u.run(t, "sh", "-ec", `mkdir "$0"; ln -s /usr/bin/* "$0"; rm -f "$0/go" "$0/veche" "$0/sudo"`, path)
	must(t, os.WriteFile(filepath.Join(path, "sudo"), []byte(sudo), 0o755))
	if os.Geteuid() == 0 {
		u.run(t, "chown", "-hR", "65534:65534", home)
		u.as = []string{"setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"}
	}
	u.as = append(u.as, "env", "-i", "PATH="+path, "HOME="+home, "LC_ALL=C.UTF-8", "PIP_CONFIG_FILE="+os.DevNull,
		"GIT_SSL_CAINFO="+s.authority, "SSL_CERT_FILE="+s.authority, "CURL_CA_BUNDLE="+s.authority, "PIP_CERT="+s.authority,
		"MIX_ENV=prod", "RELEASE_DISTRIBUTION=none", "ERL_FLAGS=+sbwt none +sbwtdcpu none +sbwtdio none",
		"PEERS=a="+testenv.FreeAddr(t))
	u.sh(t, `[ "$(id -u)" != 0 ] && ! command -v go && ! command -v veche`)
	return u
}

func (u stranger) attempt(t *testing.T, script string) (string, error) {
	t.Helper()
	return u.try(t, u.as[0], slices.Concat(u.as[1:], []string{"sh", "-ec", script})...)
}

func (u stranger) sh(t *testing.T, script string) string {
	t.Helper()
	out, err := u.attempt(t, script)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// installs runs a script, and logs its time for docs/reference/figures.md.
func (u stranger) installs(t *testing.T, script string) string {
	t.Helper()
	began := time.Now()
	out := u.sh(t, script)
	t.Logf("installing took %.1f s", time.Since(began).Seconds())
	return out
}

// elects runs an application from a directory that has the release's program, with no way to download it.
func (u stranger) elects(t *testing.T, dir, command string) {
	t.Helper()
	contains(t, u.sh(t, "unset SSL_CERT_FILE; "+command), "a is the master")
	u.sh(t, "find . -name a.veche -prune -exec rm -r {} +")
	application{place: place{dir: filepath.Join(u.dir, dir)}}.hasOneProgram(t, version)
}

// Goal: an ordinary user without Go installs a published release, and elects a master. Method: the lines of the
// pages on installing. Those of the main branch use the latest release and the indexes, and those of the tag do not.
// The installations take turns, so that their times mean something.
func testWithoutGo(t *testing.T, s *standIn, source, tagged place, out string) {
	latest, page := read(t, source.dir, "docs/start/install.md"), read(t, tagged.dir, "docs/start/install.md")
	const (
		rebarDir, rebarStart = "_build/default/rel/demo", "_build/default/rel/demo/bin/demo foreground"
		venv, pip            = "python3 -m venv --without-pip venv", "python3 -m pip --python venv/bin/python"
	)
	for name, script := range map[string]string{
		"the latest program": strings.ReplaceAll(firstScript(latest), strings.TrimSuffix(manualURL, ".git"), s.URL+"/"+repository),
		"the tag's program":  firstScript(page),
	} {
		t.Run(name, func(t *testing.T) {
			u := newStranger(t, s, "command", "")
			u.installs(t, script)
			u.elects(t, ".", `bin/veche elect job --name=a --peers="$PEERS" --data-dir=a.veche -- sh demo`)
		})
	}
	for name, line := range map[string]string{
		"pip from the index":         quoted(t, latest, "pip install ") + " --index-url " + s.URL + "/simple",
		"pip from the release's URL": quoted(t, page, "pip install https://") + " --no-index",
	} {
		t.Run(name, func(t *testing.T) {
			u := newStranger(t, s, "pip", "")
			u.sh(t, venv)
			u.installs(t, pip+strings.TrimPrefix(line, "pip"))
			u.elects(t, "venv", "venv/bin/python demo.py")
		})
	}
	t.Run("pip from the tag", func(t *testing.T) {
		u := newStranger(t, s, "pip", "")
		requirement := "git+" + s.URL + "/" + repository + ".git@" + version + "#subdirectory=clients/python"
		install := fmt.Sprintf("%s install --no-index '%s'", pip, requirement)
		if out, err := u.attempt(t, venv+"; "+install); err == nil || !strings.Contains(out, "pip install "+s.URL) {
			t.Errorf("without Go, pip must fail and name the wheel: %v\n%s", err, out)
		}
	})
	t.Run("mix from the tag", func(t *testing.T) {
		u := newStranger(t, s, "mix", quoted(t, page, "{:veche, git:"))
		u.sh(t, "mix deps.get")
		u.installs(t, "mix compile")
		if again := u.sh(t, "mix deps.compile veche; mix release --path release"); strings.Contains(again, "Downloading") {
			t.Errorf("the program is downloaded again:\n%s", again)
		}
		u.elects(t, "release", "release/bin/demo start")
		application{place: u.place}.hasLicences(t, "release/lib/veche-0.1.0/priv")
		// After a failure, the same command must try again. It must not succeed without the program.
		broken := "VECHE_MIRROR=" + newMirror(t, []byte("no program")) + "/good"
		for _, script := range []string{
			"rm -r _build/prod/lib/veche/priv; ! " + broken + " mix deps.compile veche; mix compile",
			"rm -r _build; ! " + broken + " mix compile; mix compile",
		} {
			has(t, u.sh(t, script), "is refused", "Downloading the program veche from "+s.URL)
		}
		contains(t, u.sh(t, "echo 'h :veche.call' | iex -S mix run --no-start"), "The request is never delivered twice.")
	})
	t.Run("rebar3 from the tag", func(t *testing.T) {
		u := newStranger(t, s, "rebar3", quoted(t, page, "{deps, "))
		u.sh(t, "rebar3 get-deps")
		u.installs(t, "rebar3 compile")
		u.elects(t, rebarDir, "rebar3 release; "+rebarStart)
		// The lock names the commit, which is on no branch.
		contains(t, u.sh(t, "grep ref, rebar.lock; rm -rf _build; rebar3 compile"), "Downloading the program")
	})
	t.Run("rebar3 from Hex", func(t *testing.T) {
		index, _ := builder{}.serveHex(t, filepath.Join(out, "hex"))
		u := newStranger(t, s, "rebar3", quoted(t, latest, "{deps, ")+index)
		u.installs(t, "rebar3 compile")
		u.elects(t, rebarDir, "rebar3 release; "+rebarStart)
	})
}

// firstScript returns the first block of commands on a page.
func firstScript(page string) string {
	_, rest, _ := strings.Cut(page, "```sh\n")
	script, _, _ := strings.Cut(rest, "```")
	return script
}
