//go:build clients

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// project is a user's directory outside the checkout. Its commands find veche, and a Python that
// has the package, on the path.
type project struct {
	service
	dir string
	ttl string // if set, that of all stewards
}

// newProject commits the Python package to a repository, and has pip install it from there.
// The package gets no program of its own; test/install covers that.
func newProject(t *testing.T) project { return newProjectOn(t, startService(t)) }

func newProjectOn(t *testing.T, s service) project {
	p := project{service: s, dir: t.TempDir()}
	source, err := filepath.Abs("../..")
	must(t, err)
	p.run(t, `git init -q repository && cd repository && git --work-tree="$1" add clients/python &&
		git -c user.name=Test -c user.email=test@example.test commit -qm source`, source)
	p.run(t, `"$1" -m venv --system-site-packages --without-pip venv`, python)
	p.run(t, `echo "$1" >venv/bin/veche && chmod +x venv/bin/veche`, `#!/bin/sh
if [ "$1" = elect ] && [ "$TTL" ]; then shift; set -- elect --ttl "$TTL" "$@"; fi
if [ "$1" = elect ] && [ "$FLAGS" ]; then shift; set -- elect $FLAGS "$@"; fi
exec '`+p.program+`' "$@"`)
	p.run(t, `VECHE_PLATFORM=none python3 -m pip install -q --no-index --no-cache-dir "git+file://$PWD/repository#subdirectory=clients/python"`)
	return p
}

func (p project) command(script string, args ...string) *exec.Cmd {
	cmd := exec.Command("bash", append([]string{"-euc", script, "bash"}, args...)...)
	cmd.Dir = p.dir
	cmd.Env = append(cmd.Environ(), "PATH="+filepath.Join(p.dir, "venv/bin")+":"+os.Getenv("PATH"),
		"TTL="+p.ttl, "FLAGS=", "VECHE_PROGRAM=", "PYTHONPATH=", "PYTHONDONTWRITEBYTECODE=1",
		"GIT_CONFIG_GLOBAL="+os.DevNull)
	return cmd
}

// run returns the output of a script, which must succeed.
func (p project) run(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := p.command(script, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// program is a running program of a project.
type program struct{ *peer }

// start starts a script that consists of one command.
func (p project) start(t *testing.T, script string, args ...string) program {
	return program{startPeer(t, p.command("exec "+script, args...))}
}

func (p project) startPython(t *testing.T, code string, args ...string) program {
	return p.start(t, `python3 -c "$@"`, append([]string{code}, args...)...)
}

// await skips output until a whole line matches a pattern, and returns its last group.
func (p program) await(pattern string) string {
	p.t.Helper()
	must(p.t, p.from.SetReadDeadline(time.Now().Add(hang)))
	var skipped []string
	for re := regexp.MustCompile("^" + pattern + "\n$"); ; {
		line, err := p.lines.ReadString('\n')
		if err != nil {
			p.t.Fatalf("waiting for %q: %v; the output was %q", pattern, err, skipped)
		}
		if groups := re.FindStringSubmatch(line); groups != nil {
			return groups[len(groups)-1]
		}
		skipped = append(skipped, line)
	}
}

// blocks returns the code blocks of a page or section, with the address of the project's service.
func (p project) blocks(t *testing.T, page string, want int) (blocks []string) {
	text := testenv.PageText(t, page)
	for _, block := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, strings.ReplaceAll(block[1], "127.0.0.1:2379", p.endpoint))
	}
	if len(blocks) != want {
		t.Fatalf("%s has %d blocks; this test is for %d", page, len(blocks), want)
	}
	return blocks
}
