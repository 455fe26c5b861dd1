//go:build upgrade

package upgrade

import (
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"veche/internal/daemon/datadir"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/voterlist"
	"veche/internal/service/api"
)

// beforeLists is the last release in which --peers counts only at the first start.
const beforeLists = "958ec32f"

// firstLists is the next one. In it, a replacement waits until all voters that leave are silent.
const firstLists = "ff59c225"

// Goal: a voter that has joined by --join keeps its vote through an upgrade and back, although no list names it.
// Method: all keep their settings and directories, and must keep their ids. Before and after its own upgrade,
// that voter is down for so long that a listed one would be dropped.
func TestLists_JoinedVoterKeepsItsVote(t *testing.T) {
	e, released := foundBeforeLists(t, "a", "b", "c")
	listed, joined := slices.Clone(e.Members), e.Add("d")
	joined.Flags = voterFlags(joined, "--join", listed[0].PeerAddr(), "--listen-peer", joined.PeerAddr())
	e.stand(joined, released)
	ids := e.awaitVoters(e.Members...)
	mustKeepVotes := func() {
		t.Helper()
		all := listed[0].Status().Members
		for _, x := range all {
			if len(all) != len(ids) || x.ID != ids[x.Name] || x.Learner || x.Leaving {
				t.Fatalf("the members are %+v, want the voters %v", all, ids)
			}
		}
	}
	roll := func(program string, members []*testbed.Member) {
		for _, m := range members {
			e.restart(program, m)
			e.Settle()
			mustKeepVotes()
		}
	}
	roll(current, listed)
	listed[2].MustLog("leaves out further voters: d")
	const dropped = time.Duration(voterlist.SilentAfter+voterlist.DropAfter) * time.Millisecond
	for range 2 {
		e.withdraw(joined)
		e.Settle(listed...)
		since := time.Now()
		e.Until("d has long been down", func() bool { mustKeepVotes(); return time.Since(since) > dropped })
		e.stand(joined, current)
		e.rotate()
	}
	roll(released, e.Members)
	e.finish()
}

// Goal: a cluster whose list has grown from one to three under the release gets three voters by the upgrade alone.
// Method: the release refuses the newcomers. They are upgraded before the founder or after it, with what they have
// left in their directories. The cluster then has to outlive its founder.
func TestLists_GrownListTakesEffect(t *testing.T) {
	t.Parallel()
	for name, order := range map[string][]int{"founder first": {0, 1, 2}, "founder last": {2, 1, 0}} {
		t.Run(name, func(t *testing.T) {
			e, released := foundBeforeLists(t, "a")
			a, b, c := e.Members[0], e.Add("b"), e.Add("c")
			setList(a, b, c)
			e.restart(released, a)
			e.Settle(a)
			e.mustBeRefused(released, b, c)
			a.AwaitVoters(a)
			for _, k := range order {
				e.restart(current, e.Members[k])
				e.Members[k].MustHave("cursor", "kept")
			}
			e.awaitVoters(a, b, c)
			e.mustOutlive(a, b)
			e.finish()
		})
	}
}

// Goal: if a lost machine was replaced under another name and under the release, the upgrade gives the new one its
// vote. Method: upgrade the refused newcomer last. The lost voter has to go, and the cluster to outlive another one.
func TestLists_CorrectedListTakesEffect(t *testing.T) {
	e, released := foundBeforeLists(t, "a", "b", "c")
	a, b, c, d := e.Members[0], e.Members[1], e.Members[2], e.Add("d")
	e.withdraw(c)
	setList(a, b, d)
	e.restart(released, a, b)
	e.Settle(a, b)
	e.mustBeRefused(released, d)
	a.AwaitVoters(a, b, c)
	for _, m := range e.Others(c) {
		e.restart(current, m)
		m.MustHave("cursor", "kept")
	}
	e.awaitVoters(a, b, d)
	e.mustOutlive(a, d)
	e.finish(c)
}

// Goal: a new member proposes the change if the leader is of the release. Method: only the replacement of a lost
// machine runs this tree, and it cannot lead before it votes.
func TestLists_NewMemberProposesToAnOldLeader(t *testing.T) {
	e, _ := foundBeforeLists(t, "a", "b", "c")
	a, b, c, d := e.Members[0], e.Members[1], e.Members[2], e.Add("d")
	e.withdraw(c)
	if e.Settle(a, b).Status().List != nil {
		t.Fatal("the leader tells a list")
	}
	d.Flags = voterFlags(d, "--peers", testbed.List(a, b, d))
	e.stand(d, current)
	d.MustLog("d is taking the seat of c")
	e.awaitVoters(a, b, d)
	e.mustOutlive(a, d)
	e.finish(c)
}

// Goal: the release runs a cluster that this tree has changed, and its voters still return by themselves.
// Method: this tree grows a cluster, and replaces a member whose disk was lost. After the rollback, that machine
// gets the directory of its earlier member, and another one loses its own. Then the cluster is upgraded again.
func TestLists_ChangedClusterRollsBack(t *testing.T) {
	e, released := foundBeforeLists(t, "a")
	a, b, c := e.Members[0], e.Add("b"), e.Add("c")
	setList(a, b, c)
	e.restart(current, a, b, c)
	ids := e.awaitVoters(a, b, c)
	outdated := c.Dir() + ".old"
	comeBack := func(m *testbed.Member, was string, change func()) {
		e.withdraw(m)
		change()
		m.Start()
		m.MustLog("directory was " + was + ", so it takes its seat again")
		e.Settle()
		old := ids[m.Name]
		if ids = e.awaitVoters(a, b, c); ids[m.Name] == old {
			t.Fatalf("%s has kept its id", m)
		}
	}
	roll := func(program string) {
		for _, m := range e.Members {
			e.restart(program, m)
			e.Settle()
		}
		if now := e.awaitVoters(a, b, c); !maps.Equal(now, ids) {
			t.Fatalf("the voters are %v, want %v", now, ids)
		}
		e.rotate()
		e.Settle()
	}
	restore := func() { c.Wipe(); testenv.Check(t, os.CopyFS(c.Dir(), os.DirFS(outdated))) }
	comeBack(c, "empty", func() { testenv.Check(t, os.Rename(c.Dir(), outdated)) })
	comeBack(c, "outdated", restore)
	if !datadir.Exists(outdated, datadir.AddressName) || !datadir.Exists(c.Dir(), datadir.AddressName) ||
		datadir.FloorAside(c.Dir()) == 0 {
		t.Fatal("the directories lack files that the release does not know")
	}
	roll(released)
	comeBack(c, "outdated", restore)
	comeBack(b, "empty", b.Wipe)
	roll(current)
	e.finish()
}

// Goal: voters roll over and back in the middle of an edit, which either program then goes on with.
// Method: d and x replace b and c with one list. Only this tree gives d the seat of b while c still runs.
func TestLists_EditOutlastsARollback(t *testing.T) {
	e, released := foundUnder(t, firstLists, "a", "b", "c")
	a, b, c, d, x := e.Members[0], e.Members[1], e.Members[2], e.Add("d"), e.Add("x")
	roll := func(program string, voters []*testbed.Member, learners ...*testbed.Member) {
		all := slices.Concat(learners, voters)
		for _, m := range all {
			e.restart(program, m)
			e.Settle(voters...)
			e.AwaitReady(all...)
			m.MustHave("cursor", "kept")
		}
	}
	setList(a, d, x)
	e.restart(released, a, d)
	d.MustLog("is not in effect")
	roll(current, []*testbed.Member{a, b, c}, d)
	e.withdraw(b)
	e.awaitVoters(a, c, d)
	roll(released, []*testbed.Member{a, c, d})
	e.stand(x, released)
	e.Settle(a, d, x)
	e.AwaitReady(a, d, x)
	e.withdraw(c)
	e.awaitVoters(a, d, x)
	roll(current, []*testbed.Member{a, d, x})
	e.finish(b, c)
}

func foundBeforeLists(t *testing.T, names ...string) (e *election, released string) {
	return foundUnder(t, beforeLists, names...)
}

// foundUnder returns a cluster of a release that has a master and a stored key, and the program of that release.
func foundUnder(t *testing.T, release string, names ...string) (e *election, released string) {
	t.Parallel()
	released = programs[release]
	e = newElection(t, released, 0)
	for _, name := range names {
		e.Add(name)
	}
	setList(e.Members...)
	e.restart(released, e.Members...)
	e.Settle().Put("cursor", "kept", 0)
	e.awaitTerm(0)
	return e, released
}

// setList gives members the list of themselves, from their next restart on.
func setList(members ...*testbed.Member) {
	for _, m := range members {
		m.Flags = voterFlags(m, "--peers", testbed.List(members...))
	}
}

func voterFlags(m *testbed.Member, flags ...string) []string {
	return append(flags, "--data-dir", m.Dir(), "--listen-client", m.ClientAddr(), "--ttl=4s", "--log-level=info")
}

// restart runs a program on some members, after it has stopped those that run.
func (e *election) restart(program string, members ...*testbed.Member) {
	e.Helper()
	for _, m := range members {
		if m.Runs() {
			e.withdraw(m)
		}
		e.stand(m, program)
	}
}

// mustBeRefused starts newcomers with the release, and waits until they have given up.
func (e *election) mustBeRefused(released string, newcomers ...*testbed.Member) {
	e.Helper()
	e.restart(released, newcomers...)
	for _, m := range newcomers {
		m.MustExitWith(69)
	}
}

// awaitVoters waits until some members agree that they are all of them and vote, and returns their ids.
func (e *election) awaitVoters(voters ...*testbed.Member) (ids map[string]api.ID) {
	e.Helper()
	e.Settle(voters...)
	for _, m := range voters {
		ids = m.AwaitVoters(voters...)
	}
	return ids
}

// mustOutlive checks that a member can write while another one is down.
func (e *election) mustOutlive(down, writer *testbed.Member) {
	e.Helper()
	e.withdraw(down)
	writer.Put("without", down.Name, 0)
	down.Start()
}

// finish checks that all but the lost members can be the master and have the first cluster's key, and stops them.
func (e *election) finish(lost ...*testbed.Member) {
	e.Helper()
	e.rotate(lost...)
	for _, m := range e.Others(lost...) {
		m.MustHave("cursor", "kept")
	}
	e.withdraw(e.Others(lost...)...)
}
