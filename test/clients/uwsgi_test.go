//go:build clients

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"veche/internal/dev/testenv"
)

// busyRequest adds the path /busy to app.py. Its request starts a program, and lasts until uWSGI reloads.
const busyRequest = `
def app(environ, start_response, usual=app):
    if environ["PATH_INFO"] == "/busy":
        import subprocess, time
        print("started the program", subprocess.Popen(["sleep", "600"]).pid, flush=True)
        while "gracefully killing workers" not in open("log").read():
            time.sleep(0.01)
        time.sleep(1)
    return usual(environ, start_response)
`

// Goal: with the README's files, a mule of uWSGI runs the job, and the history has a reload as a planned stop.
// The program that a request has started lives on, although its worker was busy.
// Method: the requests prove that each worker runs, since uWSGI drops a signal that comes earlier.
func TestPython_Uwsgi(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.ttl = (10 * hang).String()
	for name, flags := range map[string]string{"preload": "", "lazy": "--lazy-apps"} {
		t.Run(name, func(t *testing.T) {
			s := startUwsgi(t, p, flags)
			s.lockInEachWorker(t)
			mule := s.awaitMaster(t)
			token := s.find(t, `worker `+mule+` is the master with token (\d+)`)[0]
			var request sync.WaitGroup
			request.Go(func() { _, _ = get(s.urls[0] + "/busy") }) // the reload may cut its answer
			const started = `started the program (\d+)\n`
			s.await(t, "the request has begun", func() bool { return len(s.find(t, started)) > 0 })
			s.arbiters[0].process.Signal(syscall.SIGHUP)
			s.awaitMaster(t, mule)
			if request.Wait(); !runs(s.find(t, started)[0]) {
				t.Error("the reload has killed the program of a request")
			}
			term := p.run(t, `veche elections scheduler --history --endpoints "$1" | grep -w "$2"`, p.endpoint, token)
			if !strings.Contains(term, " stopped ") {
				t.Errorf("after a reload, the history has: %s", term)
			}
		})
	}
}

// startUwsgi returns a site of one machine, whose workers are uWSGI's.
func startUwsgi(t *testing.T, p project, flags string) *site {
	address := testenv.FreeAddr(t)
	s := &site{machines: 1, dir: t.TempDir(), urls: []string{"http://" + address}}
	b := p.blocks(t, pythonPackage+"/README.md#gunicorn", 5)
	patient := strings.NewReplacer("timeout=20", "timeout=600", "close, 5", "close, 600")
	for file, text := range map[string]string{"cluster.py": b[0], "app.py": b[1] + busyRequest, "job.py": b[4]} {
		must(t, os.WriteFile(filepath.Join(s.dir, file), []byte(patient.Replace(text)), 0o600))
	}
	s.arbiters = []program{p.start(t, fmt.Sprintf(`env -C "$1" PYTHONPATH="$2" setsid uwsgi_python3 --workers %d`+
		` --http-socket "$3" --master --enable-threads --module app:app --mule=job.py %s >>"$1/log" 2>&1`, workers, flags),
		s.dir, absolute(t, pythonPackage+"/src"), address)}
	t.Cleanup(func() { s.stop(t) })
	s.await(t, "all workers start", func() bool { return len(s.booted(t)) == workers })
	s.await(t, "the application is loaded", func() bool { return len(s.find(t, `WSGI app 0 .* (ready)`)) > 0 })
	return s
}
