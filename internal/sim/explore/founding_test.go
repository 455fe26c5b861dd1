package explore

import (
	"maps"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Goal: there are never two clusters, in whatever order founders hear of each other, lose
// disks and are restarted. Method: explore all states.
func TestFounding_OneClusterInAllOrders(t *testing.T) {
	s, _ := Find("founding")
	if testing.Short() {
		s.LostDisks = 1
	}
	r := mustRun(t, s, 1)
	if r.Broken != "" || !r.Complete {
		t.Fatalf("%s; complete %v\n%s", r.Broken, r.Complete, strings.Join(r.Trace, "\n"))
	}
	t.Logf("%d states, %d steps, with %d lost disks, in %v of a processor", r.States, r.Transitions, s.LostDisks, r.Work)
}

// Goal: the search finds the second cluster that begins if the founders that a server has
// heard found one at once, and a list of a majority. Method: use such rules instead of
// Next; repeat the trace with them, and with Next.
func TestFounding_FindsASecondCluster(t *testing.T) {
	for name, next := range map[string]func(*raft.Founding) (raft.ClusterID, bool){
		"in one step": func(f *raft.Founding) (raft.ClusterID, bool) {
			list, _ := f.Next()
			return list, list != raft.ClusterID{}
		},
		"by a majority": func(f *raft.Founding) (raft.ClusterID, bool) {
			list, founded := f.Next()
			for k := range f.Founders {
				founded = founded || list != raft.ClusterID{} && list == f.Held && f.Founders[k].Told == list
			}
			return list, founded
		},
	} {
		s, _ := Find("founding")
		s.next, s.sameNames = next, true
		r := mustRun(t, s, 1)
		if r.Broken == "" || len(r.Trace) == 0 {
			t.Errorf("%s: nothing is found in %d states", name, r.States)
			continue
		}
		t.Logf("%s, after %d states: %s\n%s", name, r.States, r.Broken, strings.Join(r.Trace, "\n"))
		if again, err := Replay(s, r.Trace); err != nil || again != r.Broken {
			t.Errorf("%s: the replay returns %q, %v", name, again, err)
		}
		s.next = nil
		if again, _ := Replay(s, r.Trace); again != "" {
			t.Errorf("%s: with the real rule the replay returns %q", name, again)
		}
	}
}

// Goal: what the search leaves out changes nothing. Method: with it and without it, the
// disks of all servers come to hold the same.
func TestFounding_ReductionsLeaveNothingOut(t *testing.T) {
	testenv.Long(t)
	reach := func(whole bool) (held map[uint64]bool, states int) {
		s := Scope{Founding: true, LostDisks: 1, sameNames: true, bothOrders: whole}
		w, seen := newFoundingSearch(&s), map[uint64]bool{}
		held = map[uint64]bool{w.key(firstFounding(&s)): true}
		for level := []foundingState{*firstFounding(&s)}; len(level) > 0; {
			var next []foundingState
			for k := range level {
				w.steps(&level[k], func(to *foundingState, _ foundingStep) {
					w.judge(to)
					if key := w.key(to); !seen[key] {
						seen[key] = true
						next = append(next, *to)
					}
					disks := *to
					for i := range disks.servers {
						d := &disks.servers[i]
						d.heard, d.late = [founders]answer{}, [founders]answers{}
					}
					held[w.key(&disks)] = true
				})
			}
			level = next
		}
		return held, len(seen)
	}
	all, states := reach(true)
	some, fewer := reach(false)
	if !maps.Equal(all, some) || fewer >= states/10 {
		t.Errorf("%d states with %d contents of the disks; with all steps %d, with %d", fewer, len(some), states, len(all))
	}
}
