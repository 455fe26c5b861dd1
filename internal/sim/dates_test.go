package sim

import (
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Seeds meet the numbers of a cluster that has run for years, and upgrades that go wrong.
func TestSeeds_MeetDatesAndUpgrades(t *testing.T) {
	testenv.Long(t)
	missing := map[string]bool{"a boot that wraps": true, "a revision that passes 2^32": true, "months of uptime": true, "a term above 2^31": true}
	for c := FaultDates; c < allClasses; c++ {
		missing[c.String()] = true
	}
	saw := func(what string, so bool) {
		if so {
			delete(missing, what)
		}
	}
	for seed := uint64(1); seed <= 60 && len(missing) > 0; seed++ {
		w := New(Options{Seed: seed})
		if broken := w.Run(); broken != nil {
			t.Fatalf("seed %d: %v", seed, broken)
		}
		for c := FaultDates; c < allClasses; c++ {
			saw(c.String(), w.storm.counts[c] > 0)
		}
		for i := range w.nodes {
			if n := &w.nodes[i]; n.up {
				saw("a boot that wraps", uint32(n.log.Boot()) < uint32(n.log.LastBoot()))
				saw("a revision that passes 2^32", w.calendar.revision < 1<<32 && n.machine.store.Revision() > 1<<32)
				saw("months of uptime", n.clock(w.now) > 1<<32*raft.Time(raft.Millisecond))
				saw("a term above 2^31", n.group.Core().Term() > 1<<31)
			}
		}
	}
	for what := range missing {
		t.Errorf("no seed had: %s", what)
	}
}
