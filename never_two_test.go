package veche

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/loopback"
	"veche/internal/dev/testenv"
	"veche/transport"
)

// memberVariable makes this test's program one member, with the settings in it.
const memberVariable = "VECHE_TEST_MEMBER"

// TestMain runs the tests, or a member for one of them.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if text := os.Getenv(memberVariable); text != "" {
		if err := beMember(text); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

type memberSettings struct {
	Name, Dir, Listen string
	Peers             map[string]string
	Heartbeat         time.Duration
	Busy              int    // goroutines of a job that never waits
	Steps             string // a file in which a program of each job notes its steps
	HeapMiB           int
	Timeout           time.Duration
	prepare           func(*exec.Cmd) // changes how its process is started; may be nil
	NoLifeLanes       bool
}

// sight is what a member tells of its terms: that one was valid at some moment from From to
// To, or that a job of it ran from then to then. Times are nanoseconds of the machine's clock.
type sight struct {
	Name     string
	Token    uint64
	Job      bool
	From, To int64
}

// beMember leads whenever it can, and writes what it sees.
func beMember(text string) error {
	var s memberSettings
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return err
	}
	defer runtime.KeepAlive(bytes.Repeat([]byte{1}, s.HeapMiB<<20))
	n, err := Open(s.Dir, s.Name, s.Peers, nil, Config{Listen: s.Listen, Heartbeat: s.Heartbeat, ElectionTimeout: s.Timeout, NoLifeLanes: s.NoLifeLanes})
	if err != nil {
		return err
	}
	if s.Busy > 0 {
		return beBusy(n, s.Name, s.Busy)
	}
	if s.Steps != "" {
		go noteConnected(n, s)
	}
	bug := make(chan os.Signal, 1)
	signal.Notify(bug, syscall.SIGUSR1)
	go func() { panic(<-bug) }()
	out := json.NewEncoder(os.Stdout)
	return n.Lead(context.Background(), func(ctx context.Context, t Term) error {
		began := time.Now().UnixNano()
		if s.Steps != "" {
			go runStepper(t, s.Steps)
		}
		for looked := time.NewTicker(time.Millisecond); ; {
			from := time.Now().UnixNano()
			if t.Valid() {
				_ = out.Encode(sight{s.Name, t.Token(), false, from, time.Now().UnixNano()}) // fails if the test has ended
			}
			select {
			case <-looked.C:
			case <-ctx.Done():
				_ = out.Encode(sight{s.Name, t.Token(), true, began, time.Now().UnixNano()})
				return nil
			}
		}
	})
}

// noteConnected creates a file once a member hears both others, on life lanes if it has those.
func noteConnected(n *Node, s memberSettings) {
	testenv.Await(time.Hour, 10*time.Millisecond, func() bool {
		heard := 0
		for _, p := range n.transport.Stats().Peers {
			if p.Direct || s.NoLifeLanes && len(p.Heard) > 0 {
				heard++
			}
		}
		return heard == 2
	})
	testenv.Must(os.WriteFile(s.Steps+s.Name, nil, 0o600))
}

// runStepper runs a program whose child keeps appending the term's token to a file.
func runStepper(t Term, file string) {
	cmd := exec.Command("sh", "-c", `while echo $0 >>"$1"; do sleep 0.001; done & wait`, fmt.Sprint(t.Token()), file)
	if t.Start(cmd) == nil {
		_ = cmd.Wait() // it is killed
	}
}

var rounds = flag.Int("rounds", 12, "leaders that TestLead_NeverTwo cuts off, freezes or kills")

// Goal: two terms are never valid at one instant, and no job overlaps the next one, whatever
// happens to processes and the network. Method: three real processes; the leader is cut off,
// suspended for longer than an election takes, or killed; then all that they saw is compared.
// A proxy is between the processes, which sometimes also ends all their connections in good order;
// or none is, so that a death ends promises. Heartbeats divide the election timeout, or do not.
func TestLead_NeverTwo(t *testing.T) {
	for _, tc := range []struct {
		name      string
		heartbeat time.Duration
		direct    bool
		events    []event
	}{
		{"proxy", 50 * time.Millisecond, false, []event{cutOff, hungUp, suspended, killed}},
		{"proxy, uneven heartbeats", 70 * time.Millisecond, false, []event{killed, suspended, cutOff, hungUp}},
		{"direct", 50 * time.Millisecond, true, []event{killed, suspended, killed}},
	} {
		t.Run(tc.name, func(t *testing.T) { disturbLeaders(t, tc.heartbeat, tc.direct, tc.events) })
	}
}

// event is what happens to a leader.
type event string

const (
	cutOff    event = "cut off"
	hungUp    event = "hung up and cut off" // its connections end in good order
	suspended event = "suspended"
	killed    event = "killed"
)

func disturbLeaders(t *testing.T, heartbeat time.Duration, direct bool, events []event) {
	c := startRealCluster(t, memberSettings{Heartbeat: heartbeat}, direct)
	paused := map[uint64]bool{}
	random := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	leads := c.next(0)
	for round := range (*rounds + 2) / 3 {
		<-time.After(time.Duration(random.IntN(60)) * time.Millisecond) // anywhere between two heartbeats
		was, p, at := leads, c.procs[leads.Name], time.Now()
		what := events[round%len(events)]
		switch what {
		case hungUp:
			c.cut(was.Name)
			c.network.HangUp()
		case cutOff:
			c.cut(was.Name)
		case suspended:
			paused[was.Token] = true
			if err := p.Process.Signal(syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
		case killed:
			_ = p.Process.Kill()
			_ = p.Wait()
		}
		leads = c.next(was.Token)
		t.Logf("%s was %s; %s leads after %v", was.Name, what, leads.Name, time.Since(at).Round(time.Millisecond))
		switch what {
		case cutOff, hungUp:
			c.network.HealAll()
		case suspended:
			_ = p.Process.Signal(syscall.SIGCONT)
		case killed:
			c.start(was.Name)
		}
	}
	c.stop()
	t.Logf("%d sights", len(c.all))
	compareSights(t, c.all, paused)
}

// realCluster is three members, each in a process of its own, with a network that can be cut
// unless they are connected directly.
type realCluster struct {
	t        *testing.T
	settings memberSettings // of all but their names
	listen   map[string]string
	network  *loopback.Proxy
	procs    map[string]*exec.Cmd
	reading  sync.WaitGroup

	mu     sync.Mutex // guards: all below
	all    []sight
	latest sight // of a valid term
}

func startRealCluster(t *testing.T, settings memberSettings, direct bool) *realCluster {
	names := []string{"a", "b", "c"}
	c := &realCluster{t: t, listen: freePeers(t, names...), procs: map[string]*exec.Cmd{}}
	c.settings = settings
	c.settings.Dir, c.settings.Peers = t.TempDir(), map[string]string{}
	c.network = loopback.NewProxy(func(r io.Reader) (string, []byte, error) {
		hello, raw, err := transport.PeekHello(r)
		for _, name := range names {
			if hello.From == memberID(name) {
				return name, raw, err
			}
		}
		return "", raw, err
	})
	t.Cleanup(c.network.Close)
	held, claims, err := loopback.HoldPorts(len(names))
	if err != nil {
		t.Fatal(err)
	}
	for k, name := range names {
		t.Cleanup(func() { claims[k].Close() })
		c.settings.Peers[name] = held[k].Addr().String()
		if direct {
			c.settings.Peers[name] = c.listen[name]
		}
		c.network.Serve(held[k], name, c.listen[name])
	}
	t.Cleanup(c.stop)
	for _, name := range names {
		c.start(name)
	}
	return c
}

// start starts a member's process, and collects what it sees.
func (c *realCluster) start(name string) {
	s := c.settings
	s.Name, s.Dir, s.Listen = name, filepath.Join(s.Dir, name), c.listen[name]
	text, err := json.Marshal(s)
	if err != nil {
		c.t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), memberVariable+"="+string(text))
	if s.prepare != nil {
		s.prepare(cmd)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.procs[name] = cmd
	c.reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var s sight
			if json.Unmarshal(lines.Bytes(), &s) != nil {
				continue // the process was killed while it wrote
			}
			c.mu.Lock()
			if c.all = append(c.all, s); !s.Job && s.Token > c.latest.Token {
				c.latest = s
			}
			c.mu.Unlock()
		}
	})
}

// next waits for a valid term after that with a token.
func (c *realCluster) next(after uint64) sight {
	for deadline := time.After(time.Minute); ; {
		c.mu.Lock()
		s := c.latest
		c.mu.Unlock()
		if s.Token > after {
			return s
		}
		select {
		case <-time.After(time.Millisecond):
		case <-deadline:
			c.t.Fatalf("no member leads after token %d", after)
		}
	}
}

// cut cuts a member off from the others.
func (c *realCluster) cut(name string) {
	for other := range c.listen {
		if other != name {
			c.network.Cut(loopback.Link{From: name, To: other})
			c.network.Cut(loopback.Link{From: other, To: name})
		}
	}
}

// stop ends all processes.
func (c *realCluster) stop() {
	for _, p := range c.procs {
		_ = p.Process.Kill()
		_ = p.Wait()
	}
	c.reading.Wait()
}

// compareSights fails if two terms were valid at one instant, or if a job overlapped a later
// one, unless its process was suspended meanwhile.
func compareSights(t testing.TB, all []sight, suspended map[uint64]bool) {
	t.Helper()
	first := map[uint64]int64{} // when a term was valid at the latest for the first time
	for _, s := range all {
		if at, seen := first[s.Token]; !s.Job && (!seen || s.To < at) {
			first[s.Token] = s.To
		}
	}
	for _, s := range all {
		for later, at := range first {
			switch {
			case later <= s.Token:
			case !s.Job && s.From > at:
				t.Errorf("term %d of %s was valid %v after term %d was", s.Token, s.Name, time.Duration(s.From-at), later)
			case s.Job && s.To > at && !suspended[s.Token]:
				t.Errorf("the job of term %d at %s ended %v after that of term %d began", s.Token, s.Name, time.Duration(s.To-at), later)
			}
		}
	}
}
