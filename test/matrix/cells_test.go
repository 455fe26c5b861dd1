//go:build matrix && linux

package matrix

import (
	"fmt"
	"time"
)

// The round trips between two members.
const (
	zones   = 2 * time.Millisecond
	regions = 20 * time.Millisecond
)

// A place is where the clients connect.
type place string

const (
	leader   place = "the leader"
	follower place = "a follower"
	anywhere place = "all members"
)

// A cell is one load under one set of conditions.
type cell struct {
	what     string
	load     func(*side) work
	callers  int
	shared   bool // the callers share one connection
	at       place
	apart    time.Duration
	slow     bool    // each sync takes syncDelay longer
	arrivals float64 // the fixed rate

	// trips and syncs are those that the median request must wait for, one after another. A write needs one round
	// trip and one sync, and a further round trip from a follower to the leader. A session's gets wait for its sets.
	trips, syncs int

	peer    *peer
	tenfold bool
}

func cells() (all []cell) {
	beside := func(p *peer, some []cell) {
		for _, c := range some {
			c.peer = p
			all = append(all, c)
		}
	}
	beside(&etcd, []cell{
		{what: "puts", load: puts(small), callers: 64, at: leader, arrivals: 1000, trips: 1, syncs: 1},
		{what: "puts", load: puts(small), callers: 256, shared: true, at: follower, apart: zones, slow: true, arrivals: 1000, trips: 2, syncs: 1},
		{what: "puts", load: puts(small), callers: 64, at: leader, apart: regions, slow: true, arrivals: 50, trips: 1, syncs: 1},
		{what: "puts", load: puts(small), callers: 64, at: follower, apart: regions, arrivals: 50, trips: 2, syncs: 1},
		{what: "puts of 256 KiB", load: puts(256 << 10), callers: 8, at: follower, apart: regions, arrivals: 25, trips: 2, syncs: 1},
		{what: "gets beside puts", load: getsBesidePuts, callers: 64, at: anywhere, apart: regions, slow: true, arrivals: 500, trips: 1},
		{what: "renewals", load: renewals, callers: 64, at: follower, apart: regions, arrivals: 500, trips: 1},
		{what: "renewals", load: renewals, callers: 64, at: leader, apart: regions, arrivals: 500, trips: 1},
		{what: "Kubernetes' mix", load: kubernetes, callers: 64, shared: true, at: leader, arrivals: 500, trips: 1, syncs: 1},
		{what: "Kubernetes' mix", load: kubernetes, callers: 64, shared: true, at: follower, apart: zones, slow: true, arrivals: 500, trips: 2, syncs: 1},
		{what: "one lock", load: mutex, callers: 16, at: anywhere, apart: zones, arrivals: 30, trips: 4, syncs: 2},
		{what: "short leases", load: shortLeases, callers: 64, at: follower, apart: zones, slow: true, arrivals: 200, trips: 7, syncs: 3},
		{what: "puts beside large ones", load: putsBesideLarge, callers: 64, at: follower, apart: zones, arrivals: 500, trips: 2, syncs: 1},
		{what: "puts during a catch-up", load: putsDuringCatchUp, callers: 64, at: leader, apart: zones, arrivals: 500, trips: 1, syncs: 1},
		{what: "puts during a backup", load: putsDuringBackup, callers: 64, at: leader, arrivals: 500, trips: 1, syncs: 1},
	})
	beside(&zooKeeper, []cell{
		{what: "nine gets to a set", load: setsAndGets(10), callers: 64, at: anywhere, arrivals: 2000},
		{what: "sets and gets", load: setsAndGets(2), callers: 64, shared: true, at: follower, apart: regions, arrivals: 500, trips: 2, syncs: 1},
		{what: "one lock", load: lockRecipe, callers: 16, at: anywhere, apart: zones, slow: true, arrivals: 25, trips: 4, syncs: 2},
		{what: "short sessions", load: shortSessions, callers: 64, at: follower, apart: regions, arrivals: 100, trips: 6, syncs: 3},
		{what: "sets beside large ones", load: setsBesideLarge, callers: 64, at: leader, apart: zones, slow: true, arrivals: 500, trips: 1, syncs: 1},
	})
	beside(&hashicorp, []cell{
		{what: "commands", load: commands(small), callers: 512, at: leader, apart: regions, slow: true, arrivals: 50, trips: 1, syncs: 1},
		{what: "commands of 16 KiB", load: commands(16 << 10), callers: 64, at: leader, apart: zones, arrivals: 500, trips: 1, syncs: 1},
	})
	return all
}

func (c cell) name() string {
	return fmt.Sprintf("%s: %s; %s; %s", c.peer.name, c.title(), c.clients(), c.conditions())
}

func (c cell) title() string {
	if c.tenfold {
		return c.what + ", 10 × data"
	}
	return c.what
}

func (c cell) clients() string {
	if c.shared {
		return fmt.Sprintf("1 × %d at %s", c.callers, c.at)
	}
	return fmt.Sprintf("%d at %s", c.callers, c.at)
}

func (c cell) conditions() string {
	if c.slow {
		return fmt.Sprint(c.apart.Milliseconds(), " ms, slow disk")
	}
	return fmt.Sprint(c.apart.Milliseconds(), " ms")
}

// keys returns how many the cluster holds.
func (c cell) keys() int {
	if c.tenfold {
		return *size / group * group * 10
	}
	return *size / group * group
}
