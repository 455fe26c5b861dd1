//go:build upgrade

package upgrade

import (
	"slices"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/service/api"
)

// Goal: voters roll over and back in the middle of an edit, which either program then goes on with.
// Method: d and x replace b and c with one list.
func TestLists_EditOutlastsARollback(t *testing.T) {
	e := foundReleased(t, "a", "b", "c")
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

// foundReleased returns a cluster of the last release that has a master and a stored key.
func foundReleased(t *testing.T, names ...string) *election {
	t.Parallel()
	e := newElection(t, released, 0)
	for _, name := range names {
		e.Add(name)
	}
	setList(e.Members...)
	e.restart(released, e.Members...)
	e.Settle().Put("cursor", "kept", 0)
	e.awaitTerm(0)
	return e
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

// awaitVoters waits until some members agree that they are all of them and vote, and returns their ids.
func (e *election) awaitVoters(voters ...*testbed.Member) (ids map[string]api.ID) {
	e.Helper()
	e.Settle(voters...)
	for _, m := range voters {
		ids = m.AwaitVoters(voters...)
	}
	return ids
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
