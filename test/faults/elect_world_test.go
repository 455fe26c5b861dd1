//go:build faults && linux

package faults

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// electHang is how long a test of elections waits for something that must happen.
const electHang = time.Minute

// setting is a way to run an election.
type setting struct {
	peers bool // the candidates are the voters; otherwise there is a service
	stdio bool // the jobs are applications; otherwise commands
	tls   bool
	ttl   time.Duration
	// With priorities, each candidate is preferred to the one before. With spread, the applications
	// also share sideElections, each with a journal of its own.
	priorities, spread bool
}

// world is three candidates and three voters, each on a machine, and the judge of their samples.
type world struct {
	setting
	t          *testing.T
	veche, dir string
	wire       *wire
	operator   *machine
	candidates []*site
	voters     []*site // with peers, the candidates
	sites      []*site // both, each once

	judge
	journal *bufio.Reader
	partial string // the beginning of the journal's next line
}

// site is a machine and the program that is kept running on it.
type site struct {
	*node
	command []string
	down    bool // a fault keeps it from being restarted
}

func newWorld(t *testing.T, s setting, veche string) *world {
	w := &world{setting: s, t: t, veche: veche, dir: t.TempDir(), wire: &wire{}, judge: newJudge()}
	w.operator = newMachine(t, w.wire, clientMachine)
	journal, err := os.Create(filepath.Join(w.dir, "journal"))
	w.must(err)
	t.Cleanup(func() { journal.Close() })
	w.journal = bufio.NewReader(journal)
	w.voters = w.addSites()
	if w.candidates = w.voters; !s.peers {
		w.candidates = w.addSites()
	}
	var peers, hosts []string
	for _, v := range w.voters {
		peers, hosts = append(peers, v.name+"="+v.at(2380)), append(hosts, v.name+"="+v.addr.String())
	}
	if s.tls {
		w.must(w.command(veche, append([]string{"certs"}, hosts...)...).Run())
		w.must(w.command(veche, "certs", "--role", "writer", "app").Run())
	}
	for i, v := range w.voters {
		flags := append(w.keys(v.name, "--insecure-i-understand"), "--name", v.name, "--listen-client", v.at(2379))
		if s.peers {
			flags = append(flags, "--peers", strings.Join(peers, ","), "--data-dir", v.name+".veche")
		} else {
			v.command = append([]string{veche, "serve", "--listen-peer", v.at(2380), "--initial-cluster", strings.Join(peers, ",")}, flags...)
			flags = append(w.keys("app"), "--endpoints", w.endpoints())
		}
		w.candidates[i].command = w.candidate(i, append(flags, "--ttl", s.ttl.String()))
	}
	t.Cleanup(w.end)
	return w
}

func (w *world) addSites() []*site {
	for range 3 {
		w.sites = append(w.sites, &site{node: newNode(w.t, w.wire, byte(len(w.sites)+1), w.dir)})
	}
	return slices.Clone(w.sites[len(w.sites)-3:])
}

// candidate returns the command line of a candidate. A command's job is the child of a shell that
// ignores SIGTERM, so only a kill of all descendants ends it.
func (w *world) candidate(i int, flags []string) []string {
	self, err := os.Executable()
	w.must(err)
	if w.priorities {
		flags = append(flags, "--priority", strconv.Itoa(i), "--yield-grace=1500ms") // longer than the TTL
	}
	if w.spread {
		flags = append(flags, "--spread")
	}
	if w.stdio {
		return append([]string{self, "application", "journal", strconv.Itoa(i)}, flags...)
	}
	return slices.Concat([]string{w.veche, "elect", "job"}, flags,
		[]string{"--", "sh", "-c", `trap "" TERM; "$@" & wait`, "sh", self, "command", "journal", strconv.Itoa(i)})
}

// keys returns the flag for the certificate with a name, or without TLS the other flags.
func (w *world) keys(name string, other ...string) []string {
	if w.tls {
		return []string{"--tls", "certs/" + name}
	}
	return other
}

func (w *world) endpoints() string {
	return w.voters[0].at(2379) + "," + w.voters[1].at(2379) + "," + w.voters[2].at(2379)
}

func (w *world) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = w.dir, append(os.Environ(), "VECHE_PROGRAM="+w.veche)
	return cmd
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// await supervises the programs and judges the samples until ok.
func (w *world) await(what string, ok func() bool) {
	w.t.Helper()
	w.must(await(what, electHang, func() bool {
		w.supervise()
		w.must(w.read())
		return ok()
	}))
}

// pass lets time pass.
func (w *world) pass(d time.Duration) {
	end := time.Now().Add(d)
	w.await("time passes", func() bool { return time.Now().After(end) })
}

// supervise starts the programs that do not run. They may end only by a kill of themselves, of their
// steward (75) or of their command (137).
func (w *world) supervise() {
	for _, s := range w.sites {
		if s.down || s.up() {
			continue
		}
		if s.proc != nil && !slices.Contains([]int{-1, 75, 137}, s.proc.Cmd.ProcessState.ExitCode()) {
			w.t.Fatalf("%s has ended by itself: %v", s.name, s.proc.Cmd.ProcessState)
		}
		w.must(s.launch(w.command(s.command[0], s.command[1:]...)))
	}
}

// read hands the new samples to the judge, and returns its verdict.
func (w *world) read() error {
	for {
		line, err := w.journal.ReadString('\n')
		if w.partial += line; errors.Is(err, io.EOF) {
			return w.verdict()
		}
		if err := errors.Join(err, w.add(w.partial)); err != nil {
			return err
		}
		w.partial = ""
	}
}

// master waits for a sample that is taken from now on, and has a token above a number.
func (w *world) master(above uint64) sample {
	w.t.Helper()
	now := monotonic()
	w.await(fmt.Sprint("a job with a token above ", above, " is valid"), func() bool { return w.latest.before > now && w.latest.token > above })
	return w.latest
}

// raftLeader waits until the voters agree on a leader, and returns it. Only some may be missing.
func (w *world) raftLeader(missing ...*site) (leader *site) {
	w.t.Helper()
	began := time.Now()
	w.await("the voters agree on a leader", func() bool {
		var out bytes.Buffer
		timeout := 500*time.Millisecond + time.Since(began)/4 // on a busy machine, an answer takes seconds
		ask := []string{"status", "-o", "json", "--timeout", timeout.String(), "--endpoints", w.endpoints()}
		cmd := w.command(w.veche, append(w.keys("admin"), ask...)...)
		cmd.Stdout = &out
		w.must(w.operator.start(cmd))
		var status struct{ Leader string }
		if cmd.Wait() != nil && missing == nil || json.Unmarshal(out.Bytes(), &status) != nil {
			return false
		}
		at := slices.IndexFunc(w.voters, func(v *site) bool { return v.name == status.Leader })
		if at >= 0 {
			leader = w.voters[at]
		}
		return at >= 0 && !slices.Contains(missing, leader)
	})
	return leader
}

// cut drops all packets between a site and some others.
func (w *world) cut(s *site, others []*site) {
	for _, other := range others {
		w.wire.set(s.num, other.num, link{cut: true})
		w.wire.set(other.num, s.num, link{cut: true})
	}
}

// repair undoes all faults.
func (w *world) repair() {
	w.wire.clear()
	for _, s := range w.sites {
		s.down = false
		s.signalEach(syscall.SIGCONT, s.processes()...)
	}
}

// end kills all that the world has started, and judges the last samples and the logs.
func (w *world) end() {
	for _, s := range w.sites {
		w.must(await("all processes have ended", electHang, func() bool {
			left := s.processes()
			s.signalEach(syscall.SIGKILL, left...)
			return len(left) == 0
		}))
	}
	failed := w.t.Failed()
	for _, s := range w.sites {
		if err := s.readOn(); err != nil {
			w.t.Error(err)
		}
	}
	if err := w.read(); err != nil && !failed {
		w.t.Error(err)
	}
}

// hosts reports whether a living process is on the site's machine, and so was started by this test.
func (s *site) hosts(pid int) bool {
	var own, its unix.Stat_t
	return pid != os.Getpid() && unix.Fstat(s.netns, &own) == nil &&
		unix.Stat("/proc/"+strconv.Itoa(pid)+"/ns/net", &its) == nil && own.Dev == its.Dev && own.Ino == its.Ino
}

func (s *site) processes() []int {
	return slices.DeleteFunc(allProcesses(), func(pid int) bool { return !s.hosts(pid) })
}

// signalEach sends a signal to those of some processes that still run, and returns how many did.
func (s *site) signalEach(sig syscall.Signal, pids ...int) (reached int) {
	for _, pid := range pids {
		if s.hosts(pid) && syscall.Kill(pid, sig) == nil {
			reached++
		}
	}
	return reached
}

func allProcesses() (pids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Fields of /proc/PID/stat, numbered as in proc(5).
const (
	statParent = 4
	statUser   = 14
	statSystem = 15
)

// statField returns a number of a process, or 0 if that has ended.
func statField(pid, field int) int {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return 0
	}
	n, _ := strconv.Atoi(strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))[field-3])
	return n
}

func childrenOf(parents ...int) []int {
	return slices.DeleteFunc(allProcesses(), func(pid int) bool { return !slices.Contains(parents, statField(pid, statParent)) })
}
