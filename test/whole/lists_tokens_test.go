package whole

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a rollback that revives an earlier cluster lowers no token, and begins no term beside one of the later cluster.
// Method: the only witness is the master of the later cluster, which still runs, and may be far away.
func TestTokens_RiseAfterARollback(t *testing.T) {
	for _, delay := range testenv.Rows([]time.Duration{time.Millisecond, 60 * time.Millisecond}) {
		t.Run(fmt.Sprint(delay), func(t *testing.T) { rollBackBesideAMaster(t, delay) })
	}
}

func rollBackBesideAMaster(t *testing.T, delay time.Duration) {
	onTeam(t, func(t *team) {
		for _, m := range t.nodes("abc") { // no candidates, whose leases would delay the first term after the rollback
			m.Elect("--peers=" + testbed.List(t.nodes("abc")...))
		}
		t.Pass(2 * ttl)
		t.StopAll()
		t.swap("abc")
		t.found("abc")
		others := strings.Replace("abc", t.masters.present(), "", 1)
		t.nodes(t.masters.present())[0].Delay(delay, t.nodes(others)...)
		t.swap(others)
		t.launch(others, "abc")
		t.masters.awaitTerm()
		if t.awaitOnly("abc"); t.masters.lastToken() > time.Now().UnixMicro() {
			t.Error("the tokens are ahead of the date, so several voters have raised them")
		}
	})
}

// Goal: the same holds if the nodes had other names in between, and only a file of their machines tells.
// Another release on the machine ends no term.
func TestTokens_RiseAfterARenaming(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		for k, m := range t.nodes("abcxyzo") {
			m.Env = append(m.Env, fmt.Sprint("VECHE_FLOOR_FILE=", t.dirs, "/tokens/", k%3))
		}
		for _, list := range []string{"abc", "xyz", "abc", "xyz"} {
			t.stop("abcxyz")
			began := t.now()
			if t.found(list); t.now()-began > 2*ttl {
				t.Errorf("the old leases have not expired during the wait, since the start took %v", t.now()-began)
			}
		}
		t.deploy("x", "xyz")
		t.masters.awaitWrite()
		other, token := t.node('o'), t.masters.lastToken()
		other.Env = append(other.Env, "VECHE_RELEASE=other")
		other.Elect("--peers=" + testbed.List(other)).Work("job").NextToken()
		t.deploy("x", "xyz")
		t.node('x').MustLog("raised the tokens")
		if t.Pass(2 * ttl); t.masters.lastToken() != token {
			t.Error("the term has ended")
		}
	})
}

// Goal: voters that return from a store pass its tokens, without waiting for a TTL or for a voter that is cut off.
// A rolling deploy raises nothing. Method: the store's last token is the date.
func TestTokens_RiseAfterARestartOfAll(t *testing.T) {
	onTeam(t, func(t *team) {
		t.found("abc")
		for _, names := range []string{"abc", "ab"} {
			t.stop("abc")
			t.Pass(time.Minute)
			t.masters.last.token = time.Now().UnixMicro() - 1
			if names == "ab" {
				t.node('c').Lose(t.nodes(names)...)
			}
			t.launch(names, "abc")
			if t.masters.awaitTerm(); t.masters.lastToken() > time.Now().UnixMicro() {
				t.Error("the tokens are ahead of the date, so several voters have raised them")
			}
			for _, m := range t.nodes(names) {
				if strings.Contains(m.Log(), "waits until those terms have ended") {
					t.Errorf("%s has waited for a TTL", m)
				}
			}
		}
		t.Heal()
		before := t.masters.lastToken()
		t.deploy("cabc", "abc")
		if t.masters.awaitWrite(); t.masters.lastToken() == before || t.masters.lastToken() > before+1000 {
			t.Errorf("a rolling deploy has added %d to the token", t.masters.lastToken()-before)
		}
	})
}

// Goal: if the only voter that knows larger tokens comes late, the master and all candidates queue again.
// Method: the first two are no quorum of their list, so that their restart raises nothing.
func TestTokens_OlderCandidatesQueueAgain(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		t.found("abc")
		t.stop("abc")
		t.swap("abc")
		t.found("abc")
		t.stop("abc")
		largest := t.masters.lastToken()
		t.masters = t.newMasters("revived")
		t.swap("ab")
		t.launch("ab", "abcd")
		if t.masters.awaitTerm(); t.masters.lastToken() > largest {
			t.Fatal("the token has not fallen")
		}
		t.launch("c", "abcd")
		t.node('c').MustLog("tokens than this one")
		t.kill("c") // it then knows only from the files that it has set aside
		t.launch("c", "abcd")
		t.Until("the token is larger again", func() bool { return t.masters.lastToken() > largest })
	})
}

// Goal: a node with the directory of its earlier cluster of one neither serves nor raises that beside the present one.
func TestTokens_AreNotRaisedBesideALivingCluster(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		t.masters.onlyElects = true
		t.found("a")
		t.stop("a")
		t.found("bc")
		t.deploy("a", "abc")
		t.node('a').MustLog("larger tokens than this one")
		t.deploy("bc", "abc")
		t.mustHaveVoters("abc")
	})
}
