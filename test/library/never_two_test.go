//go:build system

package library

import (
	"flag"
	"math/rand/v2"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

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
	c := testbed.Options{Program: testenv.Self(t), Proxied: !direct}.Processes(t, 0)
	members, seen := watchMembers(c, memberSettings{Heartbeat: heartbeat}, nil)
	paused := map[uint64]bool{}
	random := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	leads := seen.next(0)
	for round := range (*rounds + 2) / 3 {
		<-time.After(time.Duration(random.IntN(60)) * time.Millisecond) // anywhere between two heartbeats
		was, m, at := leads, members[leads.Name], time.Now()
		what := events[round%len(events)]
		switch what {
		case hungUp:
			m.Cut(c.Others(m)...)
			c.HangUp()
		case cutOff:
			m.Cut(c.Others(m)...)
		case suspended:
			paused[was.Token] = true
			m.Pause()
		case killed:
			m.Kill()
		}
		leads = seen.next(was.Token)
		t.Logf("%s was %s; %s leads after %v", was.Name, what, leads.Name, time.Since(at).Round(time.Millisecond))
		switch what {
		case cutOff, hungUp:
			c.Heal()
		case suspended:
			m.Resume()
		case killed:
			m.Start()
		}
	}
	for _, m := range members {
		m.Kill()
	}
	all := seen.end()
	t.Logf("%d sights", len(all))
	compareSights(t, all, paused)
}
