//go:build clients

package clients

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

const (
	workers = 2 // of each machine
	// patchEarly is how many applications begin gunicorn.conf.py. The arbiter's threads are then greenlets,
	// which a fork copies.
	patchEarly = "from gevent import monkey\nmonkey.patch_all()\n"
	// logAll prints the stewards' events in the program's own format.
	logAll = "import logging\nlogging.basicConfig(level=logging.INFO, format='level=%(levelname)s msg=%(message)s')\n"
)

// Goal: with the README's files, one worker of all machines runs the job and hands it over, all
// workers take locks, and no voter notices. Method: run gunicorn, kill the master, reload and recycle the
// workers. The TTL is longer than the test's timeout, so each new master proves a release.
func TestPython_Gunicorn(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.ttl = (10 * hang).String()
	for name, s := range map[string]site{
		"endpoints":              {machines: 2},
		"endpoints, preload":     {machines: 1, flags: "--preload --threads 4"},
		"endpoints, gevent":      {machines: 1, flags: "-k gevent"},
		"peers":                  {machines: 3, peers: true},
		"peers, preload, gevent": {machines: 3, peers: true, flags: "--preload -k gevent"},
		"peers, patched early":   {machines: 3, peers: true, flags: "--preload -k gevent", head: patchEarly},
	} {
		t.Run(name, func(t *testing.T) {
			s.start(t, p)
			s.lockInEachWorker(t)
			s.killMaster(t)
			s.lockInEachWorker(t)
			s.reload(t)
			s.recycle(t)
			s.check(t)
		})
	}
}

// site is gunicorn on several machines, which are directories.
type site struct {
	machines    int
	peers       bool
	flags, head string // for gunicorn, and before its configuration

	dir      string
	arbiters []program
	urls     []string
	killed   string // a worker
}

func (s *site) start(t *testing.T, p project) {
	s.dir = t.TempDir()
	b := p.blocks(t, pythonPackage+"/README.md#gunicorn", 5)
	voters := []string{testenv.FreeAddr(t), testenv.FreeAddr(t), testenv.FreeAddr(t)}
	recorder, err := os.ReadFile("testdata/recorder.py")
	must(t, err)
	secret := p.run(t, "veche secret")
	patient := strings.NewReplacer("timeout=20", "timeout=600", "close, 5", "close, 600")
	for i := range s.machines {
		name, cluster, env := string(rune('a'+i)), b[0], "MACHINE="
		if s.peers {
			env = "VECHE_SECRET=" + secret
			cluster = strings.NewReplacer("10.0.0.1:7000", voters[0], "10.0.0.2:7000", voters[1], "10.0.0.3:7000", voters[2]).Replace(b[3])
			cluster = strings.Replace(cluster, "~/", "", 1)
		}
		if p.isStore() {
			cluster = replaceOnce(t, cluster, "endpoints=", "store=")
		}
		home, address := filepath.Join(s.dir, name), testenv.FreeAddr(t)
		must(t, os.Mkdir(home, 0o700))
		// A request for /recycle is the worker's last one, as if it had reached --max-requests.
		const recycle = "\ndef pre_request(worker, request):\n    if request.path == '/recycle':\n        worker.max_requests = 1\n"
		for file, text := range map[string]string{"cluster.py": string(recorder) + logAll + cluster, "app.py": b[1], "gunicorn.conf.py": s.head + b[2] + recycle} {
			must(t, os.WriteFile(filepath.Join(home, file), []byte(patient.Replace(text)), 0o600))
		}
		arbiter := p.start(t, fmt.Sprintf(`env -C "$1" "$2" MACHINE="$3" LOCKS="$4" setsid python3 -m gunicorn`+
			` --workers %d --timeout 0 --bind "$5" %s app:app >>"$4/log" 2>&1`, workers, s.flags), home, env, name, s.dir, address)
		s.arbiters, s.urls = append(s.arbiters, arbiter), append(s.urls, "http://"+address)
	}
	t.Cleanup(func() { s.stop(t) })
	s.await(t, "all workers start", func() bool {
		return len(s.find(t, `(Listening) at`)) == s.machines && len(s.booted(t)) == s.machines*workers
	})
}

// stop kills the arbiters with their workers, and waits until the voters have closed their directories.
func (s *site) stop(t *testing.T) {
	for _, arbiter := range s.arbiters {
		wantError(t, "kill", syscall.Kill(-arbiter.process.Process.Pid, syscall.SIGKILL), nil)
	}
	if t.Failed() {
		t.Log(s.read(t, "log"))
	} else if s.peers {
		s.await(t, "the voters end", func() bool { return !s.inUse() })
	}
}

// inUse reports whether a process runs in a machine's directory. A worker's steward may take the voter over to release its terms.
func (s *site) inUse() bool {
	site, _ := os.Stat(s.dir)
	links, _ := filepath.Glob("/proc/[0-9]*/cwd") // the pattern is valid
	for _, link := range links {
		if parent, err := os.Stat(link + "/.."); err == nil && os.SameFile(parent, site) {
			return true
		}
	}
	return false
}

func (s *site) read(t *testing.T, file string) string {
	text, err := os.ReadFile(filepath.Join(s.dir, file))
	if !os.IsNotExist(err) {
		must(t, err)
	}
	return string(text)
}

// find returns the group of each match of a pattern in the log of all machines.
func (s *site) find(t *testing.T, pattern string) (groups []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(s.read(t, "log"), -1) {
		groups = append(groups, match[1])
	}
	return groups
}

func (s *site) booted(t *testing.T) []string {
	return s.find(t, `(?:Booting worker with |spawned uWSGI worker \d+ \()pid: (\d+)[\n,]`)
}

func (s *site) await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for limit := time.Now().Add(2 * hang); !done(); <-time.After(10 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("waiting until %s", what)
		}
	}
}

// awaitMaster returns the worker that was elected last, once that is none of former.
func (s *site) awaitMaster(t *testing.T, former ...string) (pid string) {
	t.Helper()
	s.await(t, fmt.Sprint("the master is none of ", former), func() bool {
		masters := s.find(t, `worker (\d+) is the master`)
		if len(masters) > 0 {
			pid = masters[len(masters)-1]
		}
		return pid != "" && !slices.Contains(former, pid)
	})
	return pid
}

// get returns the worker that has answered a request under the lock.
func get(url string) (pid string, err error) {
	client := http.Client{Timeout: hang, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // a part does not match
	if _, err := fmt.Sscanf(string(body), "worker %s had the lock", &pid); err != nil {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}
	return pid, nil
}

// lockInEachWorker sends several requests at once until every worker has had the lock.
func (s *site) lockInEachWorker(t *testing.T) {
	var served sync.Map
	served.Store(s.killed, true)
	s.await(t, "each worker has had the lock", func() bool {
		var requests sync.WaitGroup
		for _, url := range slices.Repeat(s.urls, 3*workers) {
			requests.Go(func() {
				pid, err := get(url)
				wantError(t, url, err, nil)
				served.Store(pid, true)
			})
		}
		requests.Wait()
		return t.Failed() || !slices.ContainsFunc(s.booted(t), func(pid string) bool { _, ok := served.Load(pid); return !ok })
	})
}

func (s *site) killMaster(t *testing.T) {
	s.killed = s.awaitMaster(t)
	pid, err := strconv.Atoi(s.killed)
	must(t, err)
	runIn(t, s.dir, nil, "sh", "-c", "echo end >>scheduler") // it cannot say that itself
	must(t, syscall.Kill(pid, syscall.SIGKILL))
	s.awaitMaster(t, s.killed)
	s.await(t, "the worker is replaced", func() bool { return len(s.booted(t)) > s.machines*workers })
}

// reload replaces all workers.
func (s *site) reload(t *testing.T) {
	old := s.booted(t)
	for _, arbiter := range s.arbiters {
		arbiter.process.Signal(syscall.SIGHUP)
	}
	s.awaitMaster(t, old...)
}

// recycle has workers end themselves, until the master was among them.
func (s *site) recycle(t *testing.T) {
	master := s.awaitMaster(t)
	s.await(t, "the master is recycled", func() bool {
		return slices.ContainsFunc(s.urls, func(url string) bool {
			pid, _ := get(url + "/recycle") // a worker that ends may drop a connection
			return pid == master
		})
	})
	s.awaitMaster(t, master)
}

// check looks for overlaps, falling tokens, errors, and voters that were started again.
func (s *site) check(t *testing.T) {
	for _, name := range []string{"scheduler", "invoices"} {
		var last uint64
		for i, word := range strings.Fields(s.read(t, name)) {
			token, _ := strconv.ParseUint(word, 10, 64)
			if (word == "end") != (i%2 == 1) || (word != "end" && token <= last) {
				t.Fatalf("%s: %s follows the token %d", name, word, last)
			}
			last = max(last, token)
		}
		if last == 0 {
			t.Errorf("no block of %s was recorded", name)
		}
	}
	if faults := s.find(t, `(Traceback|level=ERROR.*|the steward has ended.*|waiting for the previous process)`); len(faults) > 0 {
		t.Errorf("the log has %q", faults)
	}
	if voters := s.find(t, `msg=serving candidate=(\w+)`); s.peers && len(voters) != s.machines {
		t.Errorf("these voters were started: %q", voters)
	}
}
