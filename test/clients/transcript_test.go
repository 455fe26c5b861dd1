//go:build system || clients

package clients

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/rules/election"
)

// playTranscripts plays every transcript with a puppet of its own, which has the additional
// variables env.
func playTranscripts(t *testing.T, env []string, puppet ...string) {
	files, err := filepath.Glob("../../clients/transcripts/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	playFiles(t, files, env, puppet...)
}

// playFiles plays transcripts. They mostly wait, so all run at once; only the puppets' starts take turns.
func playFiles(t *testing.T, files, env []string, puppet ...string) {
	var all overlapping
	for _, file := range files {
		all.run(t, strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T, started func()) {
			newPlayer(t, env, puppet).play(file, started)
		})
	}
	all.Wait()
}

// overlapping runs subtests whose starts take turns, and whose waits overlap.
type overlapping struct{ sync.WaitGroup }

// run returns when the subtest calls started, or has ended.
func (o *overlapping) run(t *testing.T, name string, test func(t *testing.T, started func())) {
	begun := make(chan struct{})
	started := sync.OnceFunc(func() { close(begun) })
	o.Go(func() {
		defer started()
		t.Run(name, func(t *testing.T) { test(t, started) })
	})
	<-begun
}

// player plays one transcript.
type player struct {
	t        *testing.T
	listener *net.UnixListener
	process  *os.Process // the puppet's
	puppet   *peer
	steward  *fake     // nil between exit and spawn
	spawned  time.Time // when steward was accepted
	asked    int       // the number of its latest expected ask
	vars     map[string]string
}

func newPlayer(t *testing.T, env, puppet []string) *player {
	dir, err := os.MkdirTemp("", "veche") // the path of a socket must be short
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, "socket")})
	must(t, err)
	t.Cleanup(func() { l.Close() })
	self, err := os.Executable()
	must(t, err)
	cmd := exec.Command(puppet[0], puppet[1:]...)
	cmd.Env = slices.Concat(os.Environ(), env, []string{"VECHE_PROGRAM=" + self, socketVariable + "=" + l.Addr().String()})
	p := &player{t: t, listener: l, puppet: startPeer(t, cmd), process: cmd.Process}
	p.vars = map[string]string{"$hour": "3600000", "$big": strings.Repeat("0123456789abcdef", 1<<16)}
	return p
}

// play runs the steps of a file, and calls started after each.
func (p *player) play(file string, started func()) {
	text, err := os.ReadFile(file)
	must(p.t, err)
	var at string
	defer func() {
		if p.t.Failed() {
			p.t.Logf("at %s", at)
		}
	}()
	for i, line := range strings.Split(string(text), "\n") {
		if line != "" && line[0] != '#' {
			at = filepath.Base(file) + ":" + strconv.Itoa(i+1) + ": " + line
			p.step(line)
			started()
		}
	}
	if at = "the end"; p.steward != nil {
		p.step("quiet")
	}
}

func (p *player) steps(lines ...string) {
	for _, line := range lines {
		p.step(line)
	}
}

func (p *player) step(line string) {
	words := strings.Fields(line)
	for i, w := range words {
		if value, ok := p.vars[w]; ok {
			words[i] = value
		}
	}
	switch rest := strings.Join(words[1:], " "); words[0] {
	case "call":
		p.puppet.write(rest)
	case "event":
		p.expect(p.puppet, rest)
	case "send":
		p.steward.write(rest)
	case "recv":
		p.expect(p.steward.peer, rest)
	case "spawn":
		p.steward, p.spawned, p.asked = acceptFake(p.t, p.listener), time.Now(), 0
		must(p.t, p.steward.from.SetReadDeadline(time.Now().Add(hang)))
		must(p.t, p.steward.read())
		p.match(p.steward.pending[0], []string{"hello", "1", strconv.Itoa(p.process.Pid)})
		p.steward.pending = nil
	case "knows":
		if p.steward.known != rest {
			p.t.Fatalf("the steward was started with VECHE_KNOWN=%s, want %s", p.steward.known, rest)
		}
	case "deploy":
		if p.steward.deploy != rest {
			p.t.Fatalf("the steward was started with VECHE_DEPLOY=%s, want %s", p.steward.deploy, rest)
		}
	case "begin":
		p.steps("spawn", "send hello 1 "+rest, "event ready", "sync")
	case "released":
		p.released(p.decode(rest))
	case "invalid":
		p.awaitInvalid(rest)
	case "sync": // one round trip in each direction; asks until then are dropped
		p.steps("call follow ~", "recv follow ~", "send value ~", "event value ~", "call unfollow ~", "recv unfollow ~")
		p.drop("ask")
	case "quiet":
		p.step("sync")
		p.nothingPending()
	case "exit":
		p.steward.exit()
		p.steward = nil
	case "eof":
		must(p.t, p.steward.from.SetReadDeadline(time.Now().Add(hang)))
		for err := error(nil); err != io.EOF; err = p.steward.read() {
			must(p.t, err)
		}
		p.drop("ask", "close")
		p.nothingPending()
	case "killed":
		if _, err := p.steward.life.Read(make([]byte, 1)); err != io.EOF || time.Since(p.spawned) < p.milliseconds(rest) {
			p.t.Fatalf("after %v the steward's connection says: %v", time.Since(p.spawned), err)
		}
		p.step("exit")
	case "runs":
		if !runs(rest) {
			p.t.Fatal("the program has ended")
		}
	case "gone":
		awaitGone(p.t, rest)
	case "wait":
		<-time.After(p.milliseconds(rest))
	case "pause":
		must(p.t, p.process.Signal(syscall.SIGSTOP))
	case "resume":
		must(p.t, p.process.Signal(syscall.SIGCONT))
	default:
		p.t.Fatal("unknown step")
	}
}

// runs reports whether a process exists and is no zombie. Without /proc it also counts zombies.
func runs(id string) bool {
	pid, _ := strconv.Atoi(id)
	stat, _ := os.ReadFile("/proc/" + id + "/stat")
	return pid > 0 && syscall.Kill(pid, 0) == nil && !strings.Contains(string(stat), ") Z ")
}

// awaitGone waits for the end of a process, which need not be a child of the test.
func awaitGone(t *testing.T, id string) {
	if !testenv.Await(hang, 10*time.Millisecond, func() bool { return !runs(id) }) {
		t.Fatal("the program still runs")
	}
}

func (p *player) expect(from *peer, line string) {
	want := p.decode(line)
	got := from.next(want...)
	p.match(got, want)
	if got[0] == "ask" {
		n, err := strconv.Atoi(got[1])
		if err != nil || n < p.asked {
			p.t.Fatalf("got %q, want a number from %d", got, p.asked)
		}
		p.asked = n + 1
	}
}

// match compares a line with a pattern, whose variables it binds.
func (p *player) match(got, want []string) {
	if !slices.EqualFunc(got, want, func(g, w string) bool {
		if strings.HasPrefix(w, "$") {
			p.vars[w] = g
			return true
		}
		return g == w
	}) {
		p.t.Fatalf("got %.100q, want %.100q", got, want)
	}
}

// released expects the end of a term after which the application is in the queue again.
func (p *player) released(term []string) {
	done := append([]string{"done"}, term...)
	got := p.steward.next(done...)
	withdrew := got[0] == "withdraw"
	if withdrew {
		got = p.steward.next(done...)
	}
	if term[len(term)-1] == "*" {
		got = append(got[:min(3, len(got))], "*")
	}
	if p.match(got, done); withdrew {
		p.match(p.steward.next(done...)[:2], []string{"campaign", term[0]})
	}
}

func (p *player) awaitInvalid(name string) {
	for begun := time.Now(); time.Since(begun) < hang; <-time.After(50 * time.Millisecond) {
		p.step("call valid " + name)
		if slices.Equal(p.puppet.next(p.decode("valid "+name)...), p.decode("valid "+name+" false")) {
			return
		}
	}
	p.t.Fatal("the term stays valid")
}

func (p *player) drop(verbs ...string) {
	p.steward.pending = slices.DeleteFunc(p.steward.pending, func(l []string) bool { return slices.Contains(verbs, l[0]) })
}

func (p *player) nothingPending() {
	p.drop("lasting") // a package need not declare its elections
	if len(p.steward.pending)+len(p.puppet.pending) > 0 {
		p.t.Fatalf("unexpected lines %.100q and events %.100q", p.steward.pending, p.puppet.pending)
	}
}

func (p *player) decode(line string) []string {
	words, err := election.Words([]byte(line))
	must(p.t, err)
	return words
}

func (p *player) milliseconds(word string) time.Duration {
	d, err := time.ParseDuration(word + "ms")
	must(p.t, err)
	return d
}
