//go:build zookeeper && linux

package zookeeper

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/state/zkwire"
)

const mixedRequests, mixedThreads, mixedWarmUp = 400, 32, 20_000

// benchMixed measures reads and writes of one session at a follower. Both systems run at once, and take turns.
func benchMixed(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	ensemble, bed := originals(b, 3, 1), testbed.Options{ZooKeeper: true}.Processes(b, 3)
	write, read := set("/n", strings.Repeat("v", 100)), get("/n")
	var clients []client
	for _, system := range []contender{{b: b, ports: serve(ensemble...)}, {b: b, ports: portsOf(bed)}} {
		c := system.open(system.leader()+1, patient)
		c.KeepAlive(100 * time.Millisecond) // ZooKeeper 3.8.0 may hold a reply until the next request
		c.expectAll(create("/n", "", 0))
		c.timeOf(inTurns(mixedWarmUp/2, write, read), mixedWarmUp) // Java compiles
		clients = append(clients, c)
	}
	for _, n := range []int{mixedRequests, 10 * mixedRequests} {
		for _, row := range []struct {
			name            string
			requests        []zkwire.Request
			inFlight, turns int
		}{
			{"sets and gets at once", inTurns(n/2, write, read), n, 5},
			{"with syncs at once", inTurns(n/4, write, read, syncRequest, read), n, 3},
			{fmt.Sprint("sets and gets, ", mixedThreads, " in flight"), inTurns(n/2, write, read), mixedThreads, 3},
		} {
			var times [2][]time.Duration
			for turn := range 2 * row.turns {
				times[turn%2] = append(times[turn%2], clients[turn%2].timeOf(row.requests, row.inFlight))
			}
			median := func(k int) float64 { slices.Sort(times[k]); return times[k][row.turns/2].Seconds() * 1000 }
			fmt.Printf("%s: %d %s: Veche %.1f ms, ZooKeeper %.1f ms\n", b.Name(), n, row.name, median(1), median(0))
		}
	}
}

// timeOf sends some requests at once, and a further one after each reply.
func (c client) timeOf(requests []zkwire.Request, inFlight int) time.Duration {
	began, rest := time.Now(), requests[inFlight:]
	c.sendAll(requests[:inFlight])
	c.mustCount(requests, func() {
		if len(rest) > 0 {
			must(c.Send(rest[0]))
			rest = rest[1:]
		}
	})
	return time.Since(began)
}
