//go:build clients

package clients

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// A realLine is a command line with real programs. Its work writes "begun" and "finished" into the file steps.
type realLine struct {
	line, flags string
	terms       int    // how many SIGTERMs the worker may get, if more than one
	beside      string // a script that makes the work begin, or checks it afterwards
	cut         string // the program that a run must name when it fails
}

// realRun is veche elect in a copy of testdata/stop.
type realRun struct {
	*child.Process
	t   *testing.T
	dir string
}

func (x realLine) start(t *testing.T, command string) realRun {
	t.Parallel()
	r := realRun{t: t, dir: t.TempDir()}
	must(t, os.CopyFS(r.dir, os.DirFS("testdata/stop")))
	r.Process = r.shell("mkdir queue; : >steps; head -c 300000 /dev/zero >big; exec " + testenv.Veche(t) +
		" elect job --local --stop-timeout=1m " + x.flags + " " + command)
	return r
}

func (r realRun) shell(script string) *child.Process {
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "PATH=/usr/bin:/usr/sbin:"+os.Getenv("PATH"), "STEPS="+r.dir+"/steps",
		"C_FORCE_ROOT=1", "NPM_CONFIG_UPDATE_NOTIFIER=false", "PYTHONDONTWRITEBYTECODE=1")
	return child.Start(r.t, cmd)
}

func (r realRun) count(step string) int {
	text, _ := os.ReadFile(filepath.Join(r.dir, "steps")) // the shell may not have made it yet
	return strings.Count(string(text), step)
}

// Goal: at a deploy, the worker of a real command line finishes its work, and gets no needless signal.
func TestStop_RealProgramsFinishAtADeploy(t *testing.T) {
	t.Parallel()
	const (
		java   = "java -XX:TieredStopAtLevel=1 Run.java"
		celery = "celery -A app worker -c 1 --without-gossip --without-mingle --without-heartbeat"
		spawn  = `child_process.spawn(process.argv[1], process.argv.slice(2), {stdio: "inherit"})`
		curl   = "until test -S socket; do sleep 0.05; done; curl -sSN --unix-socket socket http://localhost/big"
		all    = "--stop-whom=all"
	)
	for name, x := range map[string]realLine{
		"alone":          {line: "./w"},
		"npm":            {line: "npm start"},
		"node":           {line: "node -e '" + spawn + "' ./w"},
		"queue in node":  {line: `node -e 'process.on("SIGTERM", () => {});` + spawn + "' bash task.sh"},
		"make":           {line: "make"},
		"java":           {line: java + " wait ./w"},
		"flock":          {line: "flock lock ./w"},
		"flock, tini":    {line: "flock lock tini -s -- ./w"},
		"flock, timeout": {line: "flock lock timeout 1h ./w", terms: 2}, // timeout signals its child, and then its group
		"xargs":          {line: "xargs -a Makefile -x ./w"},
		"timeout":        {line: "timeout 1h ./w", terms: 2},
		"sh, timeout":    {line: "sh -c 'timeout 1h ./w; exit'", terms: 2},
		"tini":           {line: "tini -s -- ./w"},
		"tini, npm":      {line: "tini -s -- npm start"},
		"tini, sh":       {line: "tini -s -- sh -c './w; exit'"},
		"dumb-init":      {line: "dumb-init ./w"},
		"dumb-init, sh":  {line: "dumb-init sh -c './w; exit'", terms: 3}, // it signals its session twice
		"catatonit":      {line: "catatonit -- ./w"},
		"catatonit, sh":  {line: "catatonit -- sh -c './w; exit'"},
		"runsv":          {line: "runsv service"},
		"socat":          {line: "socat -u EXEC:./w /dev/null", terms: 2}, // it passes the signal on, and ends
		"unshare":        {line: "unshare --map-current-user --pid --mount-proc --kill-child ./w"},
		"sudo":           {line: "sudo -n env STEPS=steps ./w"},
		"bash":           {line: "bash -c './w; exit'"},
		"zsh":            {line: "zsh -c './w; exit'"},
		"pipeline":       {line: "bash -c './w | ts'"},
		"bash's trap":    {line: "bash trap.sh ./w"},
		"dash's trap":    {line: "dash trap.sh ./w"},
		"zsh's trap":     {line: "zsh trap.sh ./w"},
		"busybox's trap": {line: "busybox sh trap.sh ./w"},
		"trap, timeout":  {line: "bash trap.sh timeout 1h ./w", terms: 2},
		"trap, npm":      {line: `bash -c 'trap exit TERM; log=$(npm start)'`},
		"forward":        {line: "bash forward.sh", flags: "--stop-whom=command"},
		"tini, forward":  {line: "tini -s -- bash forward.sh"},
		"tini, trap":     {line: "tini -s -- bash trap.sh ./w", flags: all},
		"sudo, trap":     {line: "sudo -n env STEPS=steps bash trap.sh ./w", flags: all},
		"gunicorn":       {line: "gunicorn -b unix:socket app:web", beside: curl},
		"celery":         {line: celery},
		"sh, celery":     {line: "sh -c '" + celery + "; exit'"},
		"nginx": {
			line: "nginx -p . -e stderr -c nginx.conf", flags: "--stop-signal=QUIT",
			beside: curl + " | { head -c 1; echo begun >>steps; cat; } | wc -c | grep -q '^29\\|^30' && echo finished >>steps",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := x.start(t, "-- "+x.line)
			client := r.shell(x.beside)
			if !testenv.Await(child.Timeout, 10*time.Millisecond, func() bool { return r.count("begun") > 0 || !r.Runs() }) {
				t.Fatal("the work has not begun")
			}
			r.Signal(syscall.SIGTERM)
			must(t, os.WriteFile(filepath.Join(r.dir, "sent"), nil, 0o600))
			r.Exit()
			client.MustExit(0)
			if r.count("finished") != 1 || r.count("term") > cmp.Or(x.terms, 1) {
				t.Errorf("the work has finished %d times, after %d signals", r.count("finished"), r.count("term"))
			}
		})
	}
}

// Goal: a run exits with 0 only if the real programs that it has left have finished, or are daemons.
func TestStop_RealProgramsOfARun(t *testing.T) {
	t.Parallel()
	const (
		done, brief = "echo finished >>steps", "--stop-timeout=1s"
		server      = "socat UNIX-LISTEN:socket SYSTEM:'sleep 600' </dev/null >/dev/null 2>&1"
		upload      = "until test -S socket; do sleep 0.05; done; curl -sS --unix-socket socket --limit-rate 20k "
	)
	whole := func(reader string) string { return reader + " <packed | cmp - plain && " + done }
	for name, x := range map[string]realLine{
		"nothing":        {line: done},
		"xz":             {line: "seq 200000 | tee >(xz >packed) >plain", beside: whole("xzcat")},
		"timeout, xz":    {line: "seq 200000 | tee >(timeout 1h xz >packed) >plain", beside: whole("xzcat")},
		"pigz":           {line: "seq 200000 | tee >(sleep 1; pigz -9 >packed) >plain", beside: whole("zcat")},
		"ts":             {line: "exec > >(sleep 1; ts >>steps); echo finished"},
		"turns":          {line: "(for i in 1 2 3; do date >>out; sleep 0.5; done; " + done + ") &"},
		"endless turns":  {line: "while sleep 0.5; do date >>out; done &", flags: brief, cut: "bash"},
		"upload of file": {line: "setsid -f " + server + ";" + upload + "-T big http://localhost/ &", flags: brief, cut: "curl"},
		"upload of pipe": {
			line:  "setsid -f " + server + "; tee <big >plain >(cat >copy;" + upload + "-T copy http://localhost/)",
			flags: brief, cut: "curl",
		},
		"tail":         {line: "tail -f Makefile | grep x &", flags: brief, cut: "tail"},
		"allowed tail": {line: "tail -f Makefile & " + done, flags: "--stop-timeout=0"},
		"idle node":    {line: "node -e 'setInterval(() => {}, 100)' &", flags: brief, cut: "["}, // it renames itself
		"java":         {line: "java -XX:TieredStopAtLevel=1 Run.java leave perl -esleep", flags: brief, cut: "perl"},
		"ssh-agent":    {line: "eval $(ssh-agent -a $PWD/agent)", flags: brief, beside: "test ! -e agent && " + done},
		"gpg-agent":    {line: "mkdir -m 700 g; gpg-agent --homedir $PWD/g --daemon && " + done, flags: brief},
	} {
		t.Run(name, func(t *testing.T) {
			r := x.start(t, "--once -- bash -c '"+strings.ReplaceAll(x.line, "'", `'\''`)+"'")
			if x.cut != "" {
				r.MustExit(75)
				r.Log.Await("veche: ", x.cut, "--stop-timeout")
				return
			}
			r.MustExit(0)
			if r.shell(x.beside).MustExit(0); r.count("finished") != 1 {
				t.Error("the work has not finished")
			}
		})
	}
}
