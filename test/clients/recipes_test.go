//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// recipes runs the blocks of docs/elect/recipes.md as they are printed there, and the unit test of docs/elect/go.md.
// Those on fencing, transactions and Celery have tests of their own, and the crontab lines are run by test/postgres.
func (p project) recipes(t *testing.T) {
	b := p.blocks(t, "../../docs/elect/recipes.md", 16)
	lockCommand, lockProgram := b[0], b[1]
	serve, resolve, follow, put, worker, route := b[9], b[10], b[11], b[12], b[13], b[14]
	usual := p
	p.ttl = "30s" // so that a stall of the machine ends no term
	// Both commands run until they get a line.
	p.run(t, `printf '#!/bin/sh\necho running\nread line\n' >server && chmod +x server && cp server migrate`)

	t.Run("configuration", func(t *testing.T) {
		reader := p.startPython(t, follow)
		reader.await("level None")
		p.run(t, put)
		reader.await("level debug")
	})
	t.Run("naming", func(t *testing.T) {
		client := p.startPython(t, resolve)
		client.await("search is at None")
		first := p.start(t, `env ADDRESS=h1:80 bash -c "exec $1"`, serve)
		client.await("search is at h1:80")
		first.await("running")
		second := p.start(t, `env ADDRESS=h2:80 bash -c "exec $1"`, serve)
		first.process.Signal(syscall.SIGKILL)
		client.await("search is at h2:80")
		second.await("running")
		second.write("end")
		client.await("search is at None")
	})
	t.Run("locks", func(t *testing.T) {
		const watch = "import sys, veche\nfor s in getattr(veche.Steward(endpoints=sys.argv[1]), sys.argv[2])(sys.argv[3]): print(s, flush=True)"
		version := p.startPython(t, watch, p.endpoint, "follow", "schema/version")
		queue := p.startPython(t, watch, p.endpoint, "observe", "migration")
		command := p.start(t, lockCommand)
		command.await("running")
		p.startPython(t, lockProgram)
		queue.await(`\[Member.*, Member.*\]`)
		if out, err := p.command(`veche get schema/version --endpoints "$1"`, p.endpoint).Output(); len(out) > 0 {
			t.Errorf("while the command has the lock, the version is %q: %v", out, err)
		}
		command.write("end")
		version.await("42")
		queue.await(`\[\]`)
	})
	t.Run("groups", func(t *testing.T) {
		a := usual.startPython(t, worker, "a")
		a.await("workers a")
		b := usual.startPython(t, worker, "b")
		a.await("workers (a b|b a)") // a stall of the machine makes a member enter again
		b.process.Signal(syscall.SIGSTOP)
		a.await("workers a")
		b.process.Signal(syscall.SIGCONT)
		a.await("workers (a b|b a)")
		b.process.Signal(syscall.SIGKILL)
		a.await("workers a")
	})
	t.Run("unit test", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "scheduler_test.go")
		must(t, os.WriteFile(file, []byte(p.blocks(t, "../../docs/elect/go.md#testing", 1)[0]), 0o600))
		env := append(os.Environ(), "VECHE_PROGRAM="+p.program)
		if out := runIn(t, ".", env, "go", "test", "-v", "-count=1", file); !strings.Contains(out, "--- PASS: TestStartsAgain") {
			t.Error(out)
		}
	})
	t.Run("stale views", func(t *testing.T) {
		p.startPython(t, worker, "a").await("workers a")
		router := usual.startPython(t, route)
		router.await(`current \['a'\]`)
		p.server.Pause()
		defer p.server.Resume()
		router.await(`stale \['a'\]`)
		p.server.Resume()
		router.await(`current \['a'\]`)
	})
}
