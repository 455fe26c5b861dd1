package whole

import (
	"testing"
	"time"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// Goal: founders meet over a line on which a question takes longer than the TTL.
func TestList_FoundsOverASlowLine(t *testing.T) {
	testenv.Long(t)
	testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		t := newRun(c, 1).newTeam()
		t.node('c').Delay(300*time.Millisecond, t.nodes("ab")...)
		t.launch("abc", "abc")
		t.masters.awaitTerm()
	})
}

// Goal: the voters follow the list although users are enabled, and no steward is root.
func TestList_GrowsWithUsers(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		for _, m := range t.nodes("ab") {
			m.Flags = append(m.Flags, "--user=app:a")
		}
		t.found("a")
		(&service{group: t.group}).enableUsers()
		t.deploy("ba", "ab")
		t.mustHaveVoters("ab")
		t.mustHaveKeptItsCluster()
	})
}

// Goal: a lone founder that is killed while it listens takes part in a founding with a longer list.
func TestList_GrowsBeforeItsFounding(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		t.launch("a", "a")
		t.node('a').MustLog("records the list of all founders")
		t.kill("a")
		t.found("ab")
	})
}

// Goal: a voter without a list takes back the vote that it has lost while it was down.
func TestList_JoinedVoterTakesItsVoteBack(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		t.found("ab")
		a, j := t.node('a'), t.Add("j")
		j.Elect("--join="+a.ClientAddr(), "--listen-peer="+j.PeerAddr())
		id := a.AwaitVoters(a, t.node('b'), j)["j"]
		j.Stop()
		t.change("demote", id)
		j.Start()
		a.AwaitVoters(a, t.node('b'), j)
	})
}

// Goal: a removed voter stays out, also if its disk is too slow to store the removal before it stops.
func TestList_RemovalOutlastsASlowDisk(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		t.found("abc")
		t.Pass(2 * ttl)
		m := t.Follower()
		m.SlowDisk(500 * time.Millisecond)
		t.change("remove", m.Status().ID)
		m.MustExit("stays out")
		m.HealDisk()
		m.Start()
		m.MustExit("stays out")
		t.end(m.Name, func(*testbed.Member) {})
	})
}

// change makes a change of the members, as an operator does.
func (t *team) change(kind string, id api.ID) {
	t.Helper()
	request := &server.ChangeRequest{Changes: []server.MemberChange{{Kind: kind, ID: id}}}
	t.must(errorOf(server.Change(t.Context(), t.Leader(t.machines...).ClientAddr(), request)))
}
