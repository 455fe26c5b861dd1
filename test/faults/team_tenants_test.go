//go:build faults && linux

package faults

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// firstTenants is how many keys the set of testdata/demo begins with.
const firstTenants = 1000

// Goal: a set of 1,000 tenants outlasts a rolling deploy, a kill and a split. No tenant runs twice, each planned stop
// saves its state, the nodes share the tenants evenly, and added and removed keys stay so.
// Method: around each step, two nodes add and remove keys at once. The seed picks the keys and the nodes.
func TestTeam_Tenants(t *testing.T) {
	testenv.Parallel(t)
	g := &tenancy{team: newTeam(t, 3), random: rand.New(rand.NewPCG(mayRun(t), 0)), present: map[int]bool{}}
	g.notes = g.share("tenants")
	g.env, g.list = []string{"TENANTS=" + g.notes, teamFlags + " -veche ttl 8000"}, g.machines(1, 2, 3)
	for key := range firstTenants {
		g.present[key+1] = true
	}
	g.boot(g.list...)
	g.awaitOK("ready", g.list...)
	g.settle("the first start", g.list)

	for _, s := range g.list {
		g.stop(s)
		g.change(without(g.list, s))
		g.boot(s)
		g.awaitOK("ready", s)
	}
	g.settle("the deploy", g.list)
	saved := g.judge(true)

	killed := g.list[g.random.IntN(3)]
	killed.signal(syscall.SIGKILL, true)
	g.await("the node's end", func() bool { return !killed.up() && len(killed.processes()) == 1 })
	g.change(without(g.list, killed))
	g.boot(killed)
	g.settle("the kill", g.list)

	lone := g.list[g.random.IntN(3)]
	g.cut(lone, g.list)
	g.change(without(g.list, lone))
	g.settle("the split", without(g.list, lone))
	g.wire.clear()
	g.settle("the end of the split", g.list)
	t.Logf("%d of the first terms have saved their state; %d terms in all, no overlap", saved, g.judge(false))
}

// tenancy is a team that runs the set tenants.
type tenancy struct {
	*team
	random  *rand.Rand
	notes   string       // the file that the tenants write
	present map[int]bool // the keys that the set must have
}

// change has two nodes add and remove keys at once. Each has its own keys, so the result is known.
func (g *tenancy) change(nodes []*site) {
	var both sync.WaitGroup
	for k, s := range nodes {
		var requests []string
		for range 20 {
			key, adds := firstTenants-20+2*g.random.IntN(20)+k, g.random.IntN(2) == 0
			if delete(g.present, key); adds {
				g.present[key] = true
			}
			requests = append(requests, fmt.Sprint(map[bool]string{true: "add ", false: "remove "}[adds], key))
		}
		both.Go(func() {
			for _, request := range requests {
				if answer := g.ask(s, request); answer != ":ok" {
					g.t.Errorf("%s answers %q with %s", s.name, request, answer)
				}
			}
		})
	}
	both.Wait()
}

// settle waits until just the present keys run on some nodes, and none has over a tenth more than its share.
// Tenants move one at a time, so the timeout is for each step by which the busiest node is relieved.
func (g *tenancy) settle(after string, nodes []*site) {
	g.t.Helper()
	began, want := time.Now(), slices.Sorted(maps.Keys(g.present))
	var running, counts []int
	for most := 2 * firstTenants; 10*most*len(nodes) > 11*len(want); most = slices.Max(counts) {
		g.await("the tenants are spread further after "+after, func() bool {
			<-time.After(time.Second) // the answers are costly
			running, counts = g.running(nodes)
			return slices.Equal(running, want) && slices.Max(counts) < most
		})
	}
	g.notef("%v after %s, the nodes have %v tenants", time.Since(began).Round(time.Second), after, counts)
}

// running returns the sorted keys that run on some nodes, and how many each node has.
func (g *tenancy) running(nodes []*site) (keys, counts []int) {
	for _, s := range nodes {
		words := strings.Fields(strings.Trim(g.ask(s, "running"), `"`))
		for _, word := range words {
			key, err := strconv.Atoi(word)
			g.must(err)
			keys = append(keys, key)
		}
		counts = append(counts, len(words))
	}
	slices.Sort(keys)
	return keys, counts
}

// judge checks the terms of each tenant, and returns how many have been followed by another. If all ends so far were
// planned, each of those must have saved its state.
func (g *tenancy) judge(planned bool) (followed int) {
	g.t.Helper()
	text, err := os.ReadFile(g.notes)
	g.must(err)
	judges, unsaved := map[string]*judge{}, map[string]bool{}
	for line := range strings.Lines(string(text[:strings.LastIndexByte(string(text), '\n')+1])) {
		words := strings.SplitN(line, " ", 3)
		what, key := words[0], words[1]
		if judges[key] == nil {
			judges[key] = new(newJudge())
		} else if what == "start" {
			followed++
		}
		if g.must(judges[key].add(words[2])); planned && what == "start" && unsaved[key] {
			g.t.Errorf("a term of the tenant %s has not saved its state", key)
		}
		unsaved[key] = what != "save"
	}
	for key, j := range judges {
		if err := j.verdict(); err != nil {
			g.t.Errorf("the tenant %s: %v", key, err)
		}
	}
	return followed
}
