package whole

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"veche/internal/dev/testbed"
)

// A team runs listed voters, and only edits their list, deploys it, and waits until they are ready.
// Each machine has a letter for its name, so "abc" is a list. group.machines are those that run.
type team struct {
	group
	byName map[rune]*testbed.Member
	lists  map[*testbed.Member]string // with which each has started last
	dirs   string                     // has the directories that were put away

	domain string                     // if not empty, further machines are listed by host names in it
	hosts  map[*testbed.Member]string // the host names of those
}

// newTeam returns a team whose nodes have yet to start.
func (r *run) newTeam() *team { return r.newEnvironment("team") }

// newEnvironment is newTeam with a name. All teams of a run have the same keys and cluster token.
func (r *run) newEnvironment(name string) *team {
	t := &team{
		group: group{run: r, masters: r.newMasters(name)}, hosts: map[*testbed.Member]string{},
		byName: map[rune]*testbed.Member{}, lists: map[*testbed.Member]string{}, dirs: r.TempDir(),
	}
	t.masters.stores = true
	t.recovers = func() { t.awaitReady(t.machines...) }
	return t
}

func (t *team) node(name rune) *testbed.Member {
	if t.byName[name] == nil {
		t.byName[name] = t.Add(string(name))
		t.byName[name].Env = []string{"VECHE_LIST=nodes"}
		if t.domain != "" {
			t.hosts[t.byName[name]] = string(name) + "." + t.domain
		}
	}
	return t.byName[name]
}

func (t *team) nodes(names string) (all []*testbed.Member) {
	for _, name := range names {
		all = append(all, t.node(name))
	}
	return all
}

// peers returns the flag for a list. Each host name in it leads to the team's present machine from now on.
func (t *team) peers(list string) string {
	var entries []string
	for _, m := range t.nodes(list) {
		if host := t.hosts[m]; host != "" {
			entries = append(entries, m.Name+"="+m.TakeHostName(host))
		} else {
			entries = append(entries, testbed.List(m))
		}
	}
	return "--peers=" + strings.Join(entries, ",")
}

// launch starts some nodes with a list, after it has stopped those that run. It does not wait for them.
func (t *team) launch(names, list string, flags ...string) {
	t.stop(names)
	peers := t.peers(list)
	if len(t.hosts) > 0 && t.Keys == nil {
		flags = append(slices.Clip(flags), "--insecure-i-understand")
	}
	for _, m := range t.nodes(names) {
		m.Elect(append([]string{peers, "--listen-client=" + m.ClientAddr(), fmt.Sprint("--ttl=", ttl)}, flags...)...)
		t.masters.campaign(m)
		t.machines, t.lists[m] = append(t.machines, m), list
	}
}

// found starts all nodes of a list, and waits for their first master.
func (t *team) found(list string) {
	t.launch(list, list)
	t.masters.awaitTerm()
	t.recovers()
}

// deploy gives a list to one node after the other.
func (t *team) deploy(names, list string) {
	for _, name := range names {
		t.launch(string(name), list)
		t.awaitReady(t.node(name))
	}
}

func (t *team) stop(names string) { t.end(names, (*testbed.Member).Stop) }

func (t *team) kill(names string) { t.end(names, (*testbed.Member).Kill) }

func (t *team) end(names string, how func(*testbed.Member)) {
	for _, m := range t.nodes(names) {
		if at := slices.Index(t.machines, m); at >= 0 {
			how(m)
			t.machines = slices.Delete(t.machines, at, at+1)
		}
	}
}

// wipe kills some nodes with their applications, and removes their directories.
func (t *team) wipe(names string) {
	t.kill(names)
	for _, m := range t.nodes(names) {
		t.masters.endApplications(m)
		m.Wipe()
	}
}

// swap kills some nodes, and exchanges each directory with the one that was put away before, if there is one.
func (t *team) swap(names string) {
	t.kill(names)
	for _, m := range t.nodes(names) {
		t.masters.endApplications(m)
		kept := filepath.Join(t.dirs, m.Name)
		for _, move := range [][2]string{{m.Dir(), kept + "+"}, {kept, m.Dir()}, {kept + "+", kept}} {
			if err := os.Rename(move[0], move[1]); !os.IsNotExist(err) {
				t.must(err)
			}
		}
	}
}

// unready returns why a node is not ready, or "".
func (t *team) unready(m *testbed.Member) string {
	t.Helper()
	m.App().Say("ready 0")
	select {
	case why := <-t.masters.readiness:
		return strings.ReplaceAll(why, "%20", " ")
	case <-time.After(time.Minute):
		t.mustRun()
		t.Fatalf("%s does not say whether it is ready", m)
		return ""
	}
}

func (t *team) awaitReady(nodes ...*testbed.Member) {
	t.Helper()
	for _, m := range nodes {
		t.Await(func(context.Context) error {
			if why := t.unready(m); why != "" {
				return fmt.Errorf("%s is not ready: %s", m, why)
			}
			return nil
		})
	}
}

// members returns the names of the voters and of the learners, as a node sees them.
func (t *team) members(at *testbed.Member) (voters, learners string) {
	names := map[bool][]string{}
	for _, m := range at.Status().Members {
		names[m.Learner] = append(names[m.Learner], m.Name)
	}
	slices.Sort(names[false])
	slices.Sort(names[true])
	return strings.Join(names[false], ""), strings.Join(names[true], "")
}

// mustHaveVoters checks the voters at the node that has started last. It does not wait for them.
func (t *team) mustHaveVoters(want string) {
	t.Helper()
	if got, _ := t.members(t.machines[len(t.machines)-1]); got != want {
		t.Fatalf("the voters are %s, want %s", got, want)
	}
}

// awaitOnly waits until the nodes of a list are the only members, and are ready.
func (t *team) awaitOnly(list string) {
	t.Helper()
	t.awaitReady(t.nodes(list)...)
	t.nodes(list)[0].AwaitVoters(t.nodes(list)...)
}

// edit deploys a list that differs in some names from the present one, in any order and amid faults.
// It may stop after a canary or later, and roll back. It returns the list that then holds.
func (t *team) edit(present string) string {
	next := t.drawList(present)
	order := t.shuffled(union(present, next))
	t.rollOut(order[:1+t.draws.IntN(len(order))], next)
	if oneIn(t.draws, 3) {
		t.saw("a rollback of a list")
		next = present
	}
	t.rollOut(t.shuffled(order), next)
	t.recovers()
	t.mustHaveVoters(next)
	for _, name := range order {
		if !strings.ContainsRune(next, name) {
			pick(t.draws, t.stop, t.kill, t.wipe)(string(name))
		}
	}
	return next
}

// rollOut is deploy for the nodes that need it. After some, a fault strikes before they are ready.
func (t *team) rollOut(names, list string) {
	for _, m := range t.nodes(names) {
		if runs := slices.Contains(t.machines, m); runs && t.lists[m] == list || !runs && !strings.Contains(list, m.Name) {
			continue
		}
		t.launch(m.Name, list)
		if t.Pass(upTo(t.draws, time.Second)); oneIn(t.draws, 2) {
			t.suffer([]fault{pick(t.draws, machineFaults...)}, []*group{&t.group})
		}
		t.awaitReady(m)
	}
}

// drawList draws another list of one to five names, which shares one with the present list.
func (t *team) drawList(present string) (next string) {
	for next = present; next == present; {
		next = union(t.shuffled(present)[:1], t.shuffled("abcdef")[:t.draws.IntN(5)])
	}
	return next
}

// interruptReturn starts a voter with an empty directory, kills it on its way back, and starts it with its own.
func (t *team) interruptReturn(list string) {
	name := t.shuffled(list)[:1]
	t.swap(name)
	t.launch(name, list)
	t.Pass(upTo(t.draws, time.Second))
	t.swap(name)
	t.launch(name, list)
	t.saw("an interrupted return")
}

// replaceLost kills a minority of a list, and deploys new names in their place. It returns the new list.
func (t *team) replaceLost(list string) string {
	order, lost := t.shuffled(list), 1+t.draws.IntN((len(list)-1)/2)
	unused := slices.DeleteFunc([]rune("abcdefg"), func(name rune) bool { return strings.ContainsRune(list, name) })
	staying, fresh := order[lost:], t.shuffled(string(unused))[:lost]
	next := union(staying, fresh)
	pick(t.draws, t.kill, t.wipe)(order[:lost])
	t.deploy(fresh+staying, next)
	t.mustHaveVoters(next)
	t.saw(fmt.Sprint("a replacement of ", lost))
	return next
}

func (t *team) shuffled(names string) string {
	all := []byte(names)
	t.draws.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return string(all)
}

func union(a, b string) string {
	return string(slices.Compact(slices.Sorted(slices.Values([]byte(a + b)))))
}

// playTeam lets a team edit its list between and amid the faults. It must keep its one cluster.
// After that it has mishaps.
func (r *run) playTeam(f features) {
	t, list := r.newTeam(), pick(r.draws, "a", "abc", "abc", "abcde")
	if f.hostNames {
		t.domain = "test"
	}
	t.found(list)
	t.masters.tenure.Store(int64(3 * time.Second))
	for _, round := range r.deal(machineFaults)[:3] {
		list = t.edit(list)
		if len(list) >= 3 && oneIn(r.draws, 2) {
			t.interruptReturn(list)
		}
		t.suffer(round[:min(len(round), len(list))], []*group{&t.group})
		t.recovers()
		if len(list) >= 3 && oneIn(r.draws, 2) {
			list = t.replaceLost(list)
		}
	}
	t.awaitOnly(list)
	t.awaitMore(sawKept)
	if r.count(sawLost) > 0 {
		r.violated("the team has got another cluster")
	}
	t.haveMishaps(list, f)
}
