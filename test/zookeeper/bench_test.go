//go:build zookeeper && linux

package zookeeper

import (
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/sleep"
)

var benchFactor = flag.Int("bench-factor", 1, "multiplies the 200,000 nodes of BenchmarkBesideZooKeeper")

const (
	benchClients, benchRequests = 64, 64_000
	benchKills                  = 5
)

// contender is three members of either system.
type contender struct {
	b       *testing.B
	ports   []string
	members []*testbed.Member
}

// BenchmarkBesideZooKeeper measures both systems in turn; run it by make bench-zookeeper.
func BenchmarkBesideZooKeeper(b *testing.B) {
	b.Run("ZooKeeper", func(b *testing.B) {
		e := originals(b, 3, 1)
		contender{b, serve(e...), []*testbed.Member{e[0].Member, e[1].Member, e[2].Member}}.measure()
	})
	b.Run("Veche", func(b *testing.B) {
		m := testbed.Options{ZooKeeper: true}.Processes(b, 3).Members
		contender{b, []string{m[0].ZooKeeperAddr(), m[1].ZooKeeperAddr(), m[2].ZooKeeperAddr()}, m}.measure()
	})
	b.Run("Mixed", benchMixed)
}

func (c contender) report(value float64, unit string) {
	c.b.ReportMetric(value, unit)
	fmt.Printf("%s: %.1f %s\n", c.b.Name(), value, unit)
}

func (c contender) open(member int, timeout time.Duration) client {
	return must(connect(c.b, c.ports[member%3], zkwire.Hello{Timeout: int32(timeout.Milliseconds())}))
}

func (c contender) measure() {
	c.b.ReportMetric(0, "ns/op")
	value := strings.Repeat("v", 100)
	c.fill(200_000**benchFactor, value)
	c.report(c.memory(), "MiB/member")
	c.restart()
	load := zktest.Load{Members: c.ports, Clients: benchClients, Each: benchRequests / benchClients, Size: len(value), Root: zktest.NewRoot(), CPU: c.cpu}
	must(load.Run(c.b.Context())) // Java compiles in the first round
	for k, cost := range must(load.Run(c.b.Context())) {
		c.report(cost.CPU.Seconds()*1e6, "cpu-µs/"+zktest.LoadNames[k])
	}
	c.failOver()
	c.silence()
}

// fill creates nodes, a thousand below each parent.
func (c contender) fill(nodes int, value string) {
	writer := c.open(0, patient)
	for parent := range nodes / 1000 {
		multi := zkwire.Request{Op: zkwire.OpMulti, Parts: []zkwire.Request{create(fmt.Sprint("/p", parent), value, 0)}}
		for child := range 999 {
			multi.Parts = append(multi.Parts, create(fmt.Sprintf("/p%d/node-%d", parent, child), value, 0))
		}
		writer.expect(zkwire.OK, multi)
	}
	for member := range 3 {
		if got := len(c.open(member, patient).children("/")); got != nodes/1000+1 {
			c.b.Fatalf("a member has %d parents", got)
		}
	}
}

// memory returns the mean anonymous memory of a member, in MiB.
func (c contender) memory() (mean float64) {
	for member := range 3 {
		_, rest, _ := strings.Cut(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/status", c.members[member].Process().Process.Pid)))), "RssAnon:")
		var kib float64
		must(fmt.Sscan(rest, &kib))
		mean += kib / 1024 / 3
	}
	return mean
}

// restart measures the time from the start of all members until each has served a read.
func (c contender) restart() {
	for member := range 3 {
		c.members[member].Kill()
	}
	began := time.Now()
	for member := range 3 {
		c.members[member].Start()
	}
	for member := range 3 {
		c.open(member, patient).expect(zkwire.OK, get("/p0/node-0"))
	}
	c.report(time.Since(began).Seconds(), "s/restart")
}

func (c contender) cpu() (sum time.Duration, err error) {
	for member := 0; member < 3 && err == nil; member++ {
		var t unix.Timespec
		err = unix.ClockGettime(int32(^c.members[member].Process().Process.Pid<<3|2), &t) // the process's CPU clock
		sum += time.Duration(t.Nano())
	}
	return sum, err
}

// leader waits until all members serve, and returns the leader.
func (c contender) leader() (leader int) {
	if !testenv.Await(2*hang, 100*time.Millisecond, func() bool {
		modes := make([]string, 3)
		for i, port := range c.ports {
			if conn, err := net.Dial("tcp", port); err == nil {
				_, _ = conn.Write([]byte("srvr")) // the answer tells
				answer, _ := io.ReadAll(conn)
				_, modes[i], _ = strings.Cut(string(answer), "Mode: ")
				_ = conn.Close()
			}
		}
		leader = slices.IndexFunc(modes, func(mode string) bool { return strings.HasPrefix(mode, "leader") })
		return leader >= 0 && !slices.Contains(modes, "")
	}) {
		c.b.Fatal("there is no leader")
	}
	return leader
}

// failOver measures the median time without a write after the leader is killed, and how many clients of the others are dropped.
func (c contender) failOver() {
	var gaps []time.Duration
	var dropped atomic.Int32
	for range benchKills {
		leader := c.leader()
		var idle []client
		for i := range benchClients {
			idle = append(idle, c.open(leader+1+i%2, patient))
		}
		writer, killed := c.open(leader+1, patient).Client, make(chan struct{})
		write := func() { // it resumes without a pause, which is quicker than any real client
			for _, err := writer.Do(set("/p0", "")); err != nil; _, err = writer.Do(set("/p0", "")) {
				if next, err := zktest.Connect(c.ports[(leader+1)%3], writer.Hello); err == nil {
					writer = next
					writer.KeepAlive(100 * time.Millisecond)
				} else {
					sleep.For(c.b.Context(), 2*time.Millisecond)
				}
			}
		}
		writer.KeepAlive(100 * time.Millisecond)
		for range 200 {
			write()
		}
		go func() { c.members[leader].Process().Kill(); close(killed) }()
		gap := time.Duration(0)
		for last, end := time.Now(), time.Now().Add(time.Second); last.Before(end); last = time.Now() {
			write()
			gap = max(gap, time.Since(last))
		}
		<-killed
		gaps, _ = append(gaps, gap), writer.Close()
		for _, client := range idle {
			if _, err := client.Do(zkwire.Request{Op: zkwire.OpPing}); err != nil {
				dropped.Add(1)
			}
			_ = client.Close()
		}
		c.members[leader].Start()
	}
	slices.Sort(gaps)
	c.report(gaps[len(gaps)/2].Seconds()*1000, "ms/fail-over")
	c.report(100*float64(dropped.Load())/benchKills/benchClients, "%dropped")
}

// silence measures when the session of 4 s of a silent client ends.
func (c contender) silence() {
	c.leader()
	watcher, silent := c.open(0, patient), c.open(1, 4*time.Second)
	watcher.KeepAlive(100 * time.Millisecond)
	silent.expect(zkwire.OK, create("/silent", "", zkwire.Ephemeral))
	began := time.Now()
	watcher.children("/p0")
	watcher.expect(zkwire.OK, watch("/silent"))
	watcher.event()
	c.report(time.Since(began).Seconds(), "s/expiry")
}
