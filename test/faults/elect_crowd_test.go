//go:build faults && linux

package faults

import (
	"context"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/sleep"
)

// Goal: stewards that come back do not overload slow servers so much that new terms end. Method: 5,000
// elections lose their majority, which returns with a fifth of a core for all three servers. On cores so slow that the
// first start has taken them over fifthBuys of CPU time, they get more in proportion. The small size has a TTL with
// which a stall of the machine ends none.
func TestElect_ScaleOnSlowServers(t *testing.T) {
	const each, fifthBuys = 100, 2 * time.Second
	processes, ttl, after := 50, *electScale, 2**electScale
	if *electScale == 0 {
		testenv.Parallel(t)
		processes, ttl, after = 3, 10*time.Second, 3*time.Second
	}
	c := testbed.Processes(t, 3)
	n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
	var all holders
	for i := range processes {
		all.start(c, "p"+strconv.Itoa(i)+"/", strconv.Itoa(each), "--ttl", ttl.String(), "--endpoints", testbed.Endpoints(c.Members...))
	}
	testenv.Check(t, await("all elections are held", electHang, all.hold(t, processes*each)))
	start := cpuTime(pidsOf(n1, n2, n3))
	share := 0.2 * max(1, start.Seconds()/fifthBuys.Seconds())
	t.Logf("the first start took %v of CPU time", start.Round(time.Second/10))
	n1.Kill()
	n2.Kill()
	testenv.Check(t, await("all terms have ended", electHang, all.hold(t, 0)))
	n1.Start()
	n2.Start()

	_, before := all.count(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	servers, began, used := pidsOf(n1, n2, n3), time.Now(), make(chan time.Duration, 1)
	go func() { used <- throttle(ctx, share, servers...) }()
	testenv.Check(t, await("all elections are held again", 2*electHang, all.hold(t, processes*each)))
	took := time.Since(began)
	sleep.For(ctx, after)
	stop()
	got := float64(<-used) / float64(time.Since(began))
	if _, ended := all.count(t); ended != before || *electScale != 0 && got > 1.1*share {
		t.Errorf("%d new terms have ended, with %.2f of a core", ended-before, got)
	}
	t.Logf("with %.2f of a core, %d elections are held again after %v", got, processes*each, took.Round(time.Second/10))
}

// cpuTime returns what some processes have used.
func cpuTime(pids []int) (sum time.Duration) {
	for _, pid := range pids {
		var t unix.Timespec
		_ = unix.ClockGettime(int32(^pid<<3|2), &t) // the process's CPU clock
		sum += time.Duration(t.Nano())
	}
	return sum
}

// throttle limits some processes together to a share of a core until ctx ends, and returns the CPU time that
// they have used. Like a container's limit, it stops them for the rest of each period. It needs no privileges.
func throttle(ctx context.Context, share float64, pids ...int) time.Duration {
	const period, look = 100 * time.Millisecond, 2 * time.Millisecond
	used := func() time.Duration { return cpuTime(pids) }
	signal := func(sig syscall.Signal) {
		for _, pid := range pids {
			_ = syscall.Kill(pid, sig)
		}
	}
	defer signal(syscall.SIGCONT)
	first := used()
	for allowed := first; ctx.Err() == nil; {
		end := time.Now().Add(period)
		if allowed = min(allowed, used()) + time.Duration(share*float64(period)); used() < allowed {
			signal(syscall.SIGCONT)
		}
		for used() < allowed && time.Now().Before(end) {
			sleep.For(ctx, look)
		}
		if used() >= allowed {
			signal(syscall.SIGSTOP)
		}
		sleep.For(ctx, time.Until(end))
	}
	return used() - first
}
