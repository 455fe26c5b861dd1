package whole

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"veche/internal/dev/testbed"
)

// A mishap is a step of a team or of its orchestrator that the manual does not foresee, or that has a price.
// It may cost the cluster, but gives no second master and no falling token. It returns the list that then holds.
type mishap func(t *team, list string) (next string)

var mishaps = []mishap{
	(*team).drawRecreation, (*team).drawSecondEnvironment, (*team).drawStartWithoutVolumes,
	(*team).drawRenaming, (*team).drawSwitchOff, (*team).drawReplacementInTurn,
}

// haveMishaps lets different mishaps happen, each to a list of two to five nodes.
func (t *team) haveMishaps(list string, f features) {
	if f.keyless {
		t.stop(list)
		t.wipe(list)
		t.masters.onlyElects, t.masters.stores = true, false
		t.found(list)
	}
	for _, k := range t.draws.Perm(len(mishaps))[:f.mishaps] {
		if size := pick(t.draws, 2, 3, 3, 3, 3, 4, 5); len(list) < size {
			list = union(list, t.unusedNames(size-len(list)))
			t.deploy(t.shuffled(list), list)
		}
		t.awaitOnly(list)
		list = mishaps[k](t, list)
		t.followAdvice(list)
		t.recovers()
		t.masters.awaitTerm()
	}
	t.awaitOnly(list)
}

// unusedNames returns names that no machine of the run has had. The edits use those up to g.
func (t *team) unusedNames(n int) string {
	unused := slices.DeleteFunc([]rune("hijklmnopqrstuvwxyz0123456789"), func(name rune) bool {
		return slices.ContainsFunc(t.Members, func(m *testbed.Member) bool { return m.Name == string(name) })
	})
	return union(string(unused[:n]), "")
}

// cluster returns the id of the cluster that the node which has started last belongs to.
func (t *team) cluster() string { return t.machines[len(t.machines)-1].Status().Cluster }

func (t *team) mustHaveCluster(want string) {
	t.Helper()
	t.recovers()
	for _, m := range t.machines {
		if got := m.Status().Cluster; got != want {
			t.Fatalf("%s belongs to the cluster %s, want %s", m, got, want)
		}
	}
}

// drawRecreation starts some nodes again without their directories. If they have host names, the old ones may run on.
func (t *team) drawRecreation(list string) string {
	names := t.shuffled(list)[:len(list)-pick(t.draws, 1, 1, 1+t.draws.IntN(len(list)-1))]
	if t.hosts[t.nodes(list)[0]] == "" || oneIn(t.draws, 4) {
		t.wipe(names)
		t.launch(names, list)
		t.saw("recreated nodes")
		return list
	}
	old := t.recreateBehindACut(names, list)
	t.Pass(10*time.Second + upTo(t.draws, 10*time.Second))
	t.switchOff(old)
	t.saw("host names that have moved behind a cut")
	return list
}

// recreateBehindACut cuts some nodes off, and gives their names and host names to new machines.
// It returns the old ones, which still run.
func (t *team) recreateBehindACut(names, list string) (old []*testbed.Member) {
	old = t.nodes(names)
	t.machines = slices.DeleteFunc(t.machines, func(m *testbed.Member) bool { return slices.Contains(old, m) })
	for k, name := range names {
		delete(t.byName, name)
		t.hosts[t.node(name)] = t.hosts[old[k]]
	}
	for _, m := range old {
		m.Cut(t.Others(old...)...)
	}
	t.Pass(2 * ttl) // so that the old ones have a leader among them, if they are a majority
	t.launch(names, list)
	return old
}

// switchOff kills machines that were cut off, and heals the network.
func (t *team) switchOff(old []*testbed.Member) {
	for _, m := range old {
		m.Kill()
	}
	t.Heal()
}

// drawSecondEnvironment adds one that has the same keys. One of the two gets a wrong list, which is then corrected.
func (t *team) drawSecondEnvironment(list string) string {
	staging, cluster := t.addStaging(), t.cluster()
	own := t.unusedNames(pick(t.draws, 1, 3))
	switch {
	case len(own) > 1 && oneIn(t.draws, 3):
		staging.merge(own, t, t.shuffled(list)[:1])
		staging.separate(own)
		t.saw("merged environments")
	case oneIn(t.draws, 2):
		staging.found(own)
		staging.mistake(t.shuffled(own)[:1+t.draws.IntN(len(own))], own, t.peers(list))
	default:
		staging.found(own)
		t.mistake(t.shuffled(list)[:1+t.draws.IntN(len(list))], list, staging.peers(own))
	}
	staging.followAdvice(own)
	staging.awaitOnly(own)
	if t.mustHaveCluster(cluster); staging.cluster() == cluster {
		t.violated("the two environments have one cluster")
	}
	staging.stop(own)
	return list
}

// addStaging returns another environment of the same application, whose nodes have yet to start.
func (t *team) addStaging() *team {
	staging := t.newEnvironment("staging")
	staging.domain, staging.hosts = t.domain, t.hosts
	staging.masters.onlyElects, staging.masters.stores = t.masters.onlyElects, t.masters.stores
	return staging
}

// mistake gives some nodes the flag of another environment, and then their own list again. They keep their cluster.
func (t *team) mistake(names, list, wrong string) {
	cluster := t.cluster()
	for _, name := range names {
		t.launch(string(name), list, wrong)
	}
	t.Pass(upTo(t.draws, 12*time.Second))
	t.mustNotAdviseRecovery()
	t.followAdvice(list)
	t.launch(names, list)
	t.mustHaveCluster(cluster)
	t.saw("a wrong list")
}

// merge starts a list for the first time, with a node of another environment in the place of its last one.
// It then corrects that.
func (t *team) merge(list string, other *team, name string) {
	first, m := list[:len(list)-1], other.nodes(name)[0]
	t.launch(first, first, t.peers(first)+","+strings.TrimPrefix(other.peers(name), "--peers="))
	t.recovers()
	t.deploy(list, list)
	if t.cluster() != m.Status().Cluster {
		t.Fatal("the environments have not merged")
	}
}

// separate waits for the advice to an environment that has joined another one, and follows it.
func (t *team) separate(list string) {
	name := rune(list[0])
	t.Until("the node is not ready", func() bool { return t.unready(t.node(name)) != "" })
	t.mustAdvise(name, "stop all nodes of this environment, move their data directories away, and start them 15 s later")
	t.stop(list)
	t.wipe(list)
	t.Pass(15 * time.Second)
	t.launch(list, list)
}

// drawStartWithoutVolumes starts all nodes without their directories, and then returns to those in any order.
func (t *team) drawStartWithoutVolumes(list string) string {
	t.startWithoutVolumes(list)
	t.returnToVolumes(t.shuffled(list), list)
	t.saw("a start without volumes")
	return list
}

// storedKey is put before a mishap that must not lose it.
const storedKey = "app/checkpoint"

func (t *team) startWithoutVolumes(list string) {
	if t.masters.stores {
		t.nodes(list)[0].Put(storedKey, "kept", 0)
	}
	t.stop(list)
	for _, name := range list {
		t.must(os.RemoveAll(filepath.Join(t.dirs, string(name)))) // an interrupted return has left it
	}
	t.swap(list)
	t.found(list)
}

func (t *team) returnToVolumes(order, list string) {
	for k, name := range order {
		if k > 0 {
			t.attend(list)
		}
		t.stop(string(name))
		t.swap(string(name))
		t.launch(string(name), list)
	}
	if t.recovers(); t.masters.stores {
		t.nodes(list)[0].MustHave(storedKey, "kept")
	}
}

// drawRenaming gives all machines new names and directories, with one list or with one deploy for each.
// Their addresses stay, or become host names in a new domain.
func (t *team) drawRenaming(list string) string {
	old, next, cluster := t.shuffled(list), t.unusedNames(len(list)), t.cluster()
	sameAddresses, oneByOne := oneIn(t.draws, 3), len(list) >= 3 && oneIn(t.draws, 3)
	t.prepareNames(old, next, sameAddresses)
	if oneByOne {
		for k := range old {
			t.retire(old[k : k+1])
			t.deploy(next[k:k+1], union(next[:k+1], old[k+1:]))
		}
		t.deploy(next, next)
	} else {
		t.rename(old, next)
	}
	if oneByOne || sameAddresses && len(list) >= 3 {
		t.mustHaveCluster(cluster)
	}
	t.saw("a renaming")
	return next
}

// prepareNames puts the nodes of a new list on the machines of the old one.
func (t *team) prepareNames(old, next string, sameAddresses bool) {
	if !sameAddresses {
		t.domain = "renamed.test"
	}
	for k, m := range t.nodes(next) {
		before := t.nodes(old)[k]
		if m.IP = before.IP; sameAddresses {
			t.hosts[m] = t.hosts[before]
		}
	}
}

// rename restarts one machine after the other under its new name. It waits for each, but not for ever.
func (t *team) rename(old, next string) {
	for k := range old {
		t.retire(old[k : k+1])
		t.launch(next[k:k+1], next)
		for end := t.now() + 8*time.Second; t.now() < end && t.unready(t.node(rune(next[k]))) != ""; {
			t.Pass(ttl / 4)
		}
		if k < len(old)-1 {
			t.attend(next)
		}
	}
}

// retire stops a node with its application.
func (t *team) retire(name string) {
	t.stop(name)
	t.masters.endApplications(t.nodes(name)[0])
}

// drawSwitchOff shrinks in the wrong order: half of the machines or more go, and then the others get a list without
// them. That may also have a new node.
func (t *team) drawSwitchOff(list string) string {
	order, staying := t.shuffled(list), 1+t.draws.IntN(len(list)/2)
	next := union(order[:staying], t.unusedNames(t.draws.IntN(2)))
	pick(t.draws, t.stop, t.kill)(order[staying:])
	t.launch(next, next)
	t.saw("a majority that was switched off")
	return next
}

// drawReplacementInTurn replaces living machines, up to all but one, with one edit.
func (t *team) drawReplacementInTurn(list string) string {
	if len(list) < 3 {
		return list // a pair has no majority for the change once one has stopped
	}
	cluster, leaving := t.cluster(), t.shuffled(list)[:2+t.draws.IntN(len(list)-2)]
	next := t.replaceInTurn(list, leaving, t.unusedNames(len(leaving)))
	t.mustHaveCluster(cluster)
	t.saw("a replacement in turn")
	return next
}

// replaceInTurn deploys the new list to the nodes that stay. It then starts one new machine at a time, and stops an old
// one. It goes on as soon as all that run are ready.
func (t *team) replaceInTurn(list, leaving, fresh string) (next string) {
	staying := string(slices.DeleteFunc([]rune(list), func(name rune) bool { return strings.ContainsRune(leaving, name) }))
	next = union(staying, fresh)
	t.deploy(staying, next)
	for k := range leaving {
		t.deploy(fresh[k:k+1], next)
		t.stop(leaving[k : k+1])
		t.recovers()
	}
	return next
}
