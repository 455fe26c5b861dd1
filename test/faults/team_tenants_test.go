//go:build faults && linux

package faults

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: a set outlasts a rolling deploy, a stop of all nodes, an outage of its database, a kill, a split and a freeze.
// No tenant runs twice, no call or cast is handled twice, the nodes share the shards evenly, and added and removed keys
// stay so. No planned stop loses a state or a cast that has returned ok, or changes the order of one sender's casts.
// Method: tenants call each other from requests and from terminate/2, and a plain singleton calls them. All nodes cast
// to both, and to children that keep stopping as idle. One node of the deploy stops over slow links. Around each step,
// two nodes add and remove keys at once. The seed picks the keys and the nodes.
// With VECHE_BENCH=1 there are 10,000 tenants, and the TTL is the default.
func TestTeam_Tenants(t *testing.T) {
	for kind, setUp := range map[string]func(*tenancy){
		"nodes": func(*tenancy) {}, "store": (*tenancy).useStore, "witness": (*tenancy).useWitness,
	} {
		t.Run(kind, func(t *testing.T) {
			testenv.Parallel(t)
			random := rand.New(rand.NewPCG(mayRun(t), 0))
			g := &tenancy{team: newTeam(t, 3), random: random, count: testenv.Pick(1000, 10_000)}
			g.notes, g.list = g.share("tenants"), g.machines(1, 2, 3)
			g.env = []string{"TENANTS=" + g.notes, fmt.Sprint("COUNT=", g.count)}
			g.env = append(g.env, teamFlags+testenv.Pick(" -veche ttl 10000", ""))
			setUp(g)
			g.play()
		})
	}
}

// tenancy is a team that runs the set tenants.
type tenancy struct {
	*team
	random  *rand.Rand
	count   int          // of the first keys
	notes   string       // the file that the tenants write
	table   string       // the file that has the keys, if the cluster does not store them
	present map[int]bool // the keys that the set must have
	outage  func()       // of the database or the witness, if there is one
	thawed  int64        // the monotonic time at which a frozen node went on, or 0
}

func (g *tenancy) play() {
	g.present = map[int]bool{}
	for key := range g.count {
		g.present[key+1] = true
	}
	g.writeTable()
	g.boot(g.list...)
	g.awaitOK("ready", g.list...)
	g.awaitOK("fill", g.list[0])
	g.settle("the first start", g.list)

	g.deploy()
	if g.table == "" { // with a witness, the saved states would end with the cluster
		g.stop(g.list...)
		g.boot(g.list...)
		g.awaitOK("ready", g.list...)
		g.settle("the stop of all", g.list)
	}
	g.judge(allSaved)
	g.judgeCasts()
	if g.outage != nil {
		g.outage()
		g.change(g.list[:2])
		g.settle("the outage", g.list)
	}
	saved, _ := g.judge(tenantsSaved)

	killed := g.list[g.random.IntN(3)]
	killed.signal(syscall.SIGKILL, true)
	g.await("the node's end", func() bool { return !killed.up() && len(killed.processes()) == 1 })
	g.change(without(g.list, killed))
	g.boot(killed)
	g.settle("the kill", g.list)

	lone := g.list[g.random.IntN(3)]
	g.cut(lone, append(without(g.list), &site{node: &node{num: databaseMachine}}))
	g.change(without(g.list, lone))
	g.settle("the split", without(g.list, lone))
	g.wire.clear()
	g.settle("the end of the split", g.list)

	frozen := g.list[g.random.IntN(3)]
	frozen.signalEach(syscall.SIGSTOP, frozen.processes()...)
	g.change(without(g.list, frozen))
	g.settle("the freeze", without(g.list, frozen))
	g.thawed = monotonic()
	g.repair()
	g.settle("the end of the freeze", g.list)

	terms, calls := g.judge(noneSaved)
	if saved < g.count || calls["relayed"] == 0 || calls["goodbye"] == 0 || calls["visit"] == 0 {
		g.t.Errorf("only %d terms have ended as planned, and these calls were handled: %v", saved, calls)
	}
	g.t.Logf("%d of the first terms have saved their state; %d terms in all, and these calls: %v", saved, terms, calls)
}

// deploy restarts each node. The links of one are slow while it stops, so that its casts cross its handovers.
func (g *tenancy) deploy() {
	far := g.list[g.random.IntN(3)]
	for _, s := range g.list {
		if s == far {
			for _, other := range without(g.list, far) {
				g.wire.set(far.num, other.num, link{delay: 35 * time.Millisecond})
				g.wire.set(other.num, far.num, link{delay: 35 * time.Millisecond})
			}
		}
		g.stop(s)
		g.wire.clear()
		g.change(without(g.list, s))
		g.boot(s)
		g.awaitOK("ready", s)
	}
	if took := g.settle("the deploy", g.list); took > 30*time.Second {
		testenv.TooSlow(g.t, "the shards were even %v after the deploy", took)
	}
}

func (g *tenancy) writeTable() {
	if g.table != "" {
		keys := strings.Trim(fmt.Sprint(slices.Collect(maps.Keys(g.present))), "[]")
		g.must(os.WriteFile(g.table+".new", []byte(keys), 0o644))
		g.must(os.Rename(g.table+".new", g.table))
	}
}

// change has two nodes add and remove keys at once. Each has its own keys, so the result is known.
func (g *tenancy) change(nodes []*site) {
	requests := make([][]string, len(nodes))
	for k := range nodes {
		for range 20 {
			key, adds := g.count-20+2*g.random.IntN(20)+k, g.random.IntN(2) == 0
			if delete(g.present, key); adds {
				g.present[key] = true
			}
			requests[k] = append(requests[k], fmt.Sprint(map[bool]string{true: "add ", false: "remove "}[adds], key))
		}
	}
	g.writeTable()
	var both sync.WaitGroup
	for k, s := range nodes {
		both.Go(func() {
			for _, request := range requests[k] {
				if answer := g.ask(s, request); answer != ":ok" {
					g.t.Errorf("%s answers %q with %s", s.name, request, answer)
				}
			}
		})
	}
	both.Wait()
}

// settle waits until the shards of some nodes differ by at most one, and just the present keys run there.
func (g *tenancy) settle(after string, nodes []*site) time.Duration {
	g.t.Helper()
	began, want := time.Now(), slices.Sorted(maps.Keys(g.present))
	var shards []int
	g.await("the tenants are spread after "+after, func() bool {
		<-time.After(500 * time.Millisecond) // the answers are costly
		shards = g.numbers("shards", nodes)
		return len(shards) == len(nodes) && slices.Max(shards)-slices.Min(shards) <= 1 &&
			slices.Equal(slices.Sorted(slices.Values(g.numbers("running", nodes))), want)
	})
	g.notef("%v after %s, the nodes have %v shards", time.Since(began).Round(time.Second), after, shards)
	return time.Since(began)
}

// numbers returns those with which some nodes answer a question.
func (g *tenancy) numbers(question string, nodes []*site) (all []int) {
	for _, s := range nodes {
		for word := range strings.FieldsSeq(strings.Trim(g.ask(s, question), `"`)) {
			n, err := strconv.Atoi(word)
			g.must(err)
			all = append(all, n)
		}
	}
	return all
}

// lines returns the complete lines of the notes.
func (g *tenancy) lines() iter.Seq[string] {
	text, err := os.ReadFile(g.notes)
	g.must(err)
	return strings.Lines(string(text[:bytes.LastIndexByte(text, '\n')+1]))
}

// judgeCasts checks that each cast that has returned ok so far is handled, and in the order of its sender.
func (g *tenancy) judgeCasts() {
	g.t.Helper()
	sent, idle := map[string]bool{}, 0
	for line := range g.lines() {
		if words := strings.Fields(line); words[0] == "sent" {
			sent[words[2]] = true
		} else if words[0] == "stop" && words[2] == "idle" {
			idle++
		}
	}
	var missing map[string]bool
	if !testenv.Await(time.Minute, time.Second, func() bool {
		missing = maps.Clone(sent)
		latest := map[string]int64{}
		for line := range g.lines() {
			if words := strings.Fields(line); words[0] == "cast" && sent[words[2]] {
				delete(missing, words[2])
				sender, digits := path.Split(words[2])
				number, err := strconv.ParseInt(digits, 10, 64)
				if g.must(err); number <= latest[sender] {
					g.t.Fatalf("this cast was handled after that with the number %d: %s", latest[sender], line)
				}
				latest[sender] = number
			}
		}
		return len(missing) == 0
	}) {
		g.t.Fatalf("these casts have returned ok, and were not handled: %q", slices.Sorted(maps.Keys(missing)))
	}
	if g.t.Logf("%d casts were handled, around %d idle exits", len(sent), idle); len(sent) == 0 || idle == 0 {
		g.t.Error("that is too few")
	}
}

// These functions report whether all ends of a key's runs have been planned. A session may stop during an outage.
func allSaved(string) bool         { return true }
func tenantsSaved(key string) bool { return !strings.HasPrefix(key, "session") }
func noneSaved(string) bool        { return false }

// judge checks the notes of each key, and returns how many runs of tenants have been followed by another, and how
// many calls of each kind were handled. If all ends of a key were planned, each run must have found the state of the
// one before it.
func (g *tenancy) judge(planned func(key string) bool) (followed int, calls map[string]int) {
	g.t.Helper()
	calls = map[string]int{}
	judges, saved, handled := map[string]*judge{}, map[string]string{}, map[string]bool{}
	for line := range g.lines() {
		words := strings.SplitN(line, " ", 5)
		if words[0] == "sent" {
			continue
		}
		what, key, detail, valid := words[0], words[1], words[2], words[3] == "true"
		if judges[key] == nil {
			judges[key] = new(newJudge())
		} else if what == "start" && tenantsSaved(key) {
			followed++
		}
		switch {
		case what == "twice", (what == "call" || what == "cast") && handled[detail]:
			g.t.Fatalf("this has happened twice: %s", line)
		case what == "cast":
			handled[detail] = true
		case what == "call":
			handled[detail] = true
			calls[cmp.Or(strings.Trim(path.Base(detail), "-0123456789"), "direct")]++
		case what == "start" && planned(key) && saved[key] != "" && saved[key] != detail:
			g.t.Fatalf("the tenant %s has found the state %s instead of %s", key, detail, saved[key])
		case what == "start":
			saved[key] = "one that was not saved"
		case what == "save":
			saved[key] = detail
		}
		// A process of a node that wakes can run until it is halted. It gets to terminate/2 only if it stops itself.
		after, err := strconv.ParseInt(strings.Fields(words[4])[4], 10, 64)
		if g.must(err); valid || what == "stop" && detail != "idle" || g.thawed == 0 || after < g.thawed {
			g.must(judges[key].add(words[4]))
		} else if what == "stop" {
			g.t.Logf("%s has stopped itself when its node woke", key)
		}
	}
	for key, j := range judges {
		if err := j.verdict(); err != nil {
			g.t.Fatalf("the tenant %s: %v", key, err)
		}
	}
	return followed, calls
}
