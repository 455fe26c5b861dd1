//go:build faults && linux

package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
	"veche/internal/local/cluster"
	"veche/raft"
)

// Bounds of one look at the cluster. They are for a machine of two busy cores.
const (
	lookMax     = 3 * time.Second // then a server counts as silent
	lookEvery   = 10 * time.Millisecond
	settleMax   = 15 * time.Second // dozens of elections; then the scenario has failed
	leaveMax    = 10 * time.Second // a server drains in at most 5
	logTail     = 20               // lines of a log that a failure shows
	answerBytes = 1 << 20
)

// clientMachine is the number of the machine on which the clients run.
const clientMachine = 15

// fleet is some nodes, the wire between them, and the clients' machine.
type fleet struct {
	t       *testing.T
	wire    *wire
	nodes   []*node
	clients *machine
	http    *http.Client
	binary  string
	initial string
	seeds   string   // client addresses of the founders
	args    []string // of every server
	dir     string
}

// newFleet makes n machines and starts a server on each.
// If founders is not 0, only so many of them found the cluster; the others are
// away until they join.
func newFleet(t *testing.T, binary string, n, founders int, seed uint64) *fleet {
	t.Helper()
	c := &fleet{t: t, wire: &wire{seed: seed}, binary: binary, dir: t.TempDir()}
	c.clients = newMachine(t, c.wire, clientMachine)
	c.http = &http.Client{Transport: &http.Transport{
		DialContext:         func(ctx context.Context, _, addr string) (net.Conn, error) { return c.clients.dial(ctx, addr) },
		MaxIdleConnsPerHost: 2,
	}}
	t.Cleanup(c.http.CloseIdleConnections)
	if founders == 0 {
		founders = n
	}
	var initial, seeds []string
	for i := range n {
		x := newNode(t, c.wire, byte(i+1), c.dir)
		c.nodes = append(c.nodes, x)
		if x.away = i >= founders; !x.away {
			initial, seeds = append(initial, x.name+"="+x.at(2380)), append(seeds, x.at(2379))
		}
	}
	c.initial, c.seeds = strings.Join(initial, ","), strings.Join(seeds, ",")
	t.Cleanup(c.killAll) // before the machines go
	return c
}

// start runs the server of node i.
func (c *fleet) start(i int) error {
	x := c.nodes[i]
	args := append([]string{"serve", "--name", x.name, "--data-dir", x.dir,
		"--listen-client", x.at(2379), "--listen-peer", x.at(2380), "--listen-http", x.at(2381), "--insecure-i-understand"}, c.args...)
	if strings.Contains(c.initial, x.name+"=") {
		args = append(args, "--initial-cluster", c.initial, "--cluster-token", "faults")
	} else {
		args = append(args, "--join", c.seeds)
	}
	return x.launch(exec.Command(c.binary, append(args, x.args...)...))
}

// isAway says whether node i is no member now.
func (c *fleet) isAway(i int) bool {
	x := c.nodes[i]
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.away
}

// setAway says that node i is no member, or is one from now on.
func (c *fleet) setAway(i int, away bool) {
	x := c.nodes[i]
	x.mu.Lock()
	x.away = away
	x.mu.Unlock()
}

// size is how many members there are.
func (c *fleet) size() (n int) {
	for i := range c.nodes {
		if !c.isAway(i) {
			n++
		}
	}
	return n
}

// startAll runs every member's server that does not run.
func (c *fleet) startAll() error {
	for i := range c.nodes {
		if !c.nodes[i].up() && !c.isAway(i) {
			if err := c.start(i); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *fleet) killAll() {
	for _, x := range c.nodes {
		x.signal(syscall.SIGKILL, true)
	}
	for _, x := range c.nodes {
		x.kill()
	}
}

// leave asks all servers to go, and gives the sentence of each that did not go
// well: a race that was found counts as that.
func (c *fleet) leave() error {
	var runs []*cluster.Process
	for i := range c.nodes {
		runs = append(runs, c.nodes[i].signal(syscall.SIGTERM, true))
	}
	late := time.After(leaveMax)
	for i, p := range runs {
		if p == nil {
			continue
		}
		select {
		case <-p.Done:
			if p.Err != nil {
				return fmt.Errorf("%s left with %v", c.nodes[i].name, p.Err)
			}
		case <-late:
			return fmt.Errorf("%s did not leave within %v of SIGTERM", c.nodes[i].name, leaveMax)
		}
	}
	return nil
}

// health gives what is wrong with the processes and their logs.
func (c *fleet) health() error {
	for _, x := range c.nodes {
		x.mu.Lock()
		surprise := x.proc != nil && x.proc.Ended() && !x.asked
		x.mu.Unlock()
		if surprise {
			return fmt.Errorf("%s ended by itself: %v", x.name, x.proc.Err)
		}
		if err := x.readOn(); err != nil {
			return err
		}
	}
	return nil
}

// get reads a page of node i.
func (c *fleet) get(i int, page string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookMax)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.nodes[i].at(2381)+page, nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, answerBytes))
}

// view asks node i how it stands; nil when it does not answer.
func (c *fleet) view(i int) *server.StatusReport {
	b, err := c.get(i, "/status")
	if err != nil {
		return nil
	}
	var s server.StatusReport
	if json.Unmarshal(b, &s) != nil {
		return nil
	}
	return &s
}

// leader gives the node that leads for a majority, or -1. Nodes in except are
// not asked.
func (c *fleet) leader(except ...int) (int, uint64) {
	views := make([]view.Member, len(c.nodes))
	var all sync.WaitGroup
	for i := range c.nodes {
		views[i].Err = "not asked"
		if !slices.Contains(except, i) && c.nodes[i].up() {
			all.Go(func() {
				if r := c.view(i); r != nil {
					views[i] = view.Of(c.nodes[i].name, r)
				}
			})
		}
	}
	all.Wait()
	leader := view.AgreedLeader(views, c.size()/2+1)
	if leader < 0 {
		return -1, 0
	}
	return leader, views[leader].Term
}

// awaitLeader waits until a majority follows a leader.
func (c *fleet) awaitLeader(except ...int) (leader int, term uint64, err error) {
	err = await("a majority follows a leader", settleMax, func() bool {
		leader, term = c.leader(except...)
		return leader >= 0
	})
	return leader, term, err
}

// events returns how many events of a kind the members have counted since they started.
func (c *fleet) events(kind raft.EventKind, members ...int) (sum float64) {
	for _, i := range members {
		sum += c.metric(i, "veche_raft_events_total", kind.Word())
	}
	return sum
}

// metric sums up a metric of node i over its labels that contain part.
func (c *fleet) metric(i int, name, part string) (sum float64) {
	b, err := c.get(i, "/metrics")
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if !strings.HasPrefix(line, name) || !strings.Contains(line, part) {
			continue
		}
		fields := strings.Fields(line)
		if v, err := strconv.ParseFloat(fields[len(fields)-1], 64); err == nil {
			sum += v
		}
	}
	return sum
}
