package service

import (
	"testing"
	"time"

	"veche/internal/state/store"
)

// Goal: the history of the last period stays, and never more than a tenth beyond it, also after a change of leader.
// Method: a store with one revision a second, and two members that lead in turn, in virtual
// time.
func TestCompactor_KeepsThePeriod(t *testing.T) {
	for _, period := range []time.Duration{10 * time.Second, 5 * time.Minute, time.Hour, 65 * time.Minute, 24 * time.Hour} {
		members := [2]compactor{{Compaction: Compaction{Period: period}}, {Compaction: Compaction{Period: period}}}
		every, tick := min(period/10, time.Hour), min(time.Second, period/10)
		compacted, last := store.Revision(0), time.Duration(0)
		for now := time.Duration(0); now < 4*period; now += tick {
			revision := store.Revision(now/time.Second) + 1
			leader := int(now/(3*every)) % 2
			if held := time.Duration(revision-max(compacted, 1)) * time.Second; held > period+every {
				t.Fatalf("%v: at %v, the history has %v", period, now, held)
			}
			for i := range members {
				at := members[i].next(now, revision, compacted)
				if i != leader || at == 0 {
					continue
				}
				if kept := time.Duration(revision-at) * time.Second; kept < period-time.Second || kept > period+every/10+time.Second {
					t.Fatalf("%v: at %v, %v are kept", period, now, kept)
				}
				if last != 0 && (now-last < every*8/10 || now-last > every*13/10) {
					t.Fatalf("%v: compacted at %v and at %v", period, last, now)
				}
				compacted, last = at, now
			}
		}
		if last < 4*period-every*13/10 {
			t.Errorf("%v: compacted last at %v", period, last)
		}
	}
}

// Goal: a number of revisions is kept, checked every five minutes, as in etcd. Method: a store
// with one revision a second, in virtual time.
func TestCompactor_KeepsRevisions(t *testing.T) {
	c := compactor{Compaction: Compaction{Revisions: 1000}}
	var at []store.Revision
	for now := range 1801 {
		last := store.Revision(0)
		if len(at) > 0 {
			last = at[len(at)-1]
		}
		if r := c.next(time.Duration(now)*time.Second, store.Revision(now), last); r != 0 {
			at = append(at, r)
		}
	}
	if len(at) != 3 || at[0] != 200 || at[1] != 500 || at[2] != 800 {
		t.Errorf("compacted at %v", at)
	}
	var none compactor
	if r := none.next(time.Hour, 5000, 0); r != 0 {
		t.Errorf("without a retention compacted at %d", r)
	}
}
