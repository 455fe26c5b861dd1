package whole

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// Goal: a survivor does not take two voters for lost whose host names have moved while they were only cut off.
// Once they are stopped, its advice leads to a master.
func TestList_WaitsIfHostNamesMayHaveMoved(t *testing.T) {
	for _, name := range testenv.Rows([]string{"without keys", "with keys"}) {
		t.Run(name, func(t *testing.T) {
			onTeam(t, func(t *team) {
				t.domain, t.masters.onlyElects = "test", name == "without keys"
				if t.found("abc"); !t.masters.onlyElects {
					t.node('c').Put(storedKey, "kept", 0)
				}
				old := t.recreateBehindACut("ab", "abc")
				for _, name := range "ac" {
					t.mustAdvise(name, "answer at their host names", "first make sure that each missing voter (a, b) is stopped")
				}
				if t.Leader(old...); t.masters.present() == "" {
					t.Fatal("the old majority has no master")
				}
				t.switchOff(old)
				if t.followAdvice("abc"); t.masters.onlyElects {
					t.mustHaveSeen("the advice to move directories away")
				} else {
					t.node('c').MustHave(storedKey, "kept")
				}
				t.awaitOnly("abc")
			})
		})
	}
}

// Goal: containers with host names and without volumes still roll as a pair, and grow from one node.
func TestList_FoundsAnewAtHostNames(t *testing.T) {
	testenv.Long(t)
	for _, first := range []string{"ab", "a"} {
		t.Run(first, func(t *testing.T) {
			onTeam(t, func(t *team) {
				t.domain, t.masters.onlyElects = "test", true
				t.found(first)
				t.deploy("b", "ab")
				t.wipe("a")
				t.deploy("a", "ab")
				t.node('b').MustLog("so a new cluster is bootstrapped")
				t.awaitOnly("ab")
			})
		})
	}
}

// Goal: the real directories are not set aside for the cluster that a start without volumes has founded.
func TestList_RollingReturnKeepsTheKeys(t *testing.T) {
	onTeam(t, func(t *team) {
		t.found("abc")
		t.startWithoutVolumes("abc")
		t.swap("a")
		t.launch("a", "abc")
		t.mustAdvise('a', "another cluster runs on b, c", "do not wait until this voter is ready")
		t.returnToVolumes("bc", "abc")
	})
}

// Goal: a node keeps its cluster although it has run with the list of another environment, and says what to do at all
// of its ports.
func TestList_WrongListCanBeCorrected(t *testing.T) {
	onTeam(t, func(t *team) {
		t.masters.onlyElects = true
		staging := t.addStaging()
		t.found("abc")
		staging.found("s")
		cluster, s := staging.cluster(), staging.node('s')
		staging.launch("s", "s", t.peers("abc"), "--listen-http="+s.HTTPAddr())
		if why, probed := staging.mustAdvise('s', "Correct the list"), t.readyz(s.HTTPAddr()); probed != why {
			t.Errorf("/readyz says %q, want %q", probed, why)
		}
		staging.launch("s", "s")
		staging.mustHaveCluster(cluster)
		staging.mustHaveMaster()
		t.awaitOnly("abc")
	})
}

// readyz returns the text of a probe that fails.
func (t *team) readyz(addr string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/readyz", nil)
	t.must(err)
	res, err := (&http.Transport{DialContext: network.Dial, DisableKeepAlives: true}).RoundTrip(req)
	t.must(err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if t.must(err); res.StatusCode != http.StatusServiceUnavailable {
		t.Fatalf("/readyz answers %s: %s", res.Status, body)
	}
	return strings.TrimSpace(string(body))
}

// Goal: an environment that has joined another one at its first start takes no seat there, and says how to part.
func TestList_MergedEnvironmentsCanPart(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		staging := t.addStaging()
		t.found("abc")
		cluster := t.cluster()
		staging.merge("xyz", t, "a")
		t.stop("b")
		t.Pass(8 * time.Second)
		t.deploy("b", "abc")
		t.mustHaveVoters("abc")
		staging.separate("xyz")
		staging.awaitOnly("xyz")
		if t.awaitOnly("abc"); staging.cluster() == cluster {
			t.Error("the environments still have one cluster")
		}
		t.mustHaveCluster(cluster)
	})
}

// Goal: the nodes say so too if the two environments have a name in common.
func TestList_MergeIsNoticedDespiteANamesake(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		staging := t.addStaging()
		t.found("abc")
		staging.launch("de", "de", staging.peers("de")+","+testbed.List(t.node('c')))
		staging.recovers()
		staging.deploy("de", "cde")
		staging.launch("c", "cde")
		staging.node('c').MustExit("in another environment, leave it running", "has merged the two")
		staging.end("c", func(*testbed.Member) {})
		staging.separate("dec")
		staging.awaitOnly("cde")
		t.awaitOnly("abc")
	})
}

// Goal: a node that runs on after it has left suspects no merge, even if its list has no voter any more.
func TestList_FormerVoterSuspectsNoMerge(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		t.found("a")
		t.deploy("ba", "ab")
		t.deploy("cb", "bc")
		t.deploy("c", "c")
		t.mustHaveVoters("c")
		t.Pass(40 * time.Second)
		t.awaitReady(t.node('a'))
	})
}

// Goal: a voter whose list has its own name beside another environment is told to correct that first.
func TestList_WrongAddressesCanBeCorrected(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		staging := t.addStaging()
		t.found("abc")
		staging.found("abc")
		cluster := staging.cluster()
		staging.launch("a", "abc", staging.peers("a")+","+testbed.List(t.nodes("bc")...))
		staging.mustAdvise('a', "a second cluster runs there", "If that is another environment, correct the list")
		staging.deploy("a", "abc")
		staging.mustHaveCluster(cluster)
	})
}

// Goal: a voter whose own entry leads elsewhere says so, and no general advice follows that in its log.
func TestList_NamesAnAddressThatLeadsElsewhere(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		t.domain = "test"
		t.found("abc")
		list := t.peers("abc")
		t.stop("abc")
		t.hosts[t.node('d')] = t.hosts[t.node('c')]
		t.launch("abc", "abd", list)
		why := t.mustAdvise('c', "does not reach it at c.test")
		t.Pass(time.Minute)
		if _, later, _ := strings.Cut(t.node('c').Log(), why); strings.Contains(later, "this server knows no leader") {
			t.Error("the log goes on with advice for an ordinary outage")
		}
	})
}

// Goal: a rolling deploy that renames all nodes at other addresses ends with a master.
func TestList_RenamingAllMakesANewCluster(t *testing.T) {
	for _, before := range testenv.Rows([]string{"", "short"}) {
		t.Run("from the domain "+before, func(t *testing.T) {
			onTeam(t, func(t *team) {
				t.domain = before
				t.found("abc")
				t.prepareNames("abc", "xyz", false)
				t.rename("abc", "xyz")
				if !strings.Contains(t.node('x').Log(), "To rename all nodes, go on with the deploy") {
					t.Error("x has not said what to do")
				}
				t.awaitOnly("xyz")
				t.mustHaveMaster()
			})
		})
	}
}

// Goal: two of three living machines are replaced in turn with one edit, if each step waits until all are ready.
func TestList_ReplacesLivingMachinesInTurn(t *testing.T) {
	onTeam(t, func(t *team) {
		t.found("abc")
		t.replaceInTurn("abc", "bc", "de")
		t.mustHaveVoters("ade")
		t.mustHaveKeptItsCluster()
		for _, m := range t.Members {
			if strings.Contains(m.Logs(), "environment") {
				t.Errorf("%s suspects another environment", m)
			}
		}
	})
}

// Goal: if a team has switched a majority off to shrink, just one survivor prints its line of veche recover.
func TestList_AdvisesARecoveryAfterASwitchOff(t *testing.T) {
	for _, lists := range testenv.Rows([][2]string{{"abc", "a"}, {"abcde", "ab"}}) {
		t.Run(lists[0], func(t *testing.T) {
			onTeam(t, func(t *team) {
				before, after := lists[0], lists[1]
				t.found(before)
				t.masters.awaitWrite()
				t.stop(before[len(after):])
				t.launch(after, after)
				why := t.mustAdvise('a', "has no quorum without", "first make sure", "veche recover")
				if probed := t.readyz(t.node('a').ClientAddr()); !strings.Contains(probed, why) {
					t.Errorf("/readyz says %q, want %q", probed, why)
				}
				t.followAdvice(after)
				t.mustHaveSeen("the advice to recover")
				t.awaitOnly(after)
				t.mustHaveKeptItsCluster()
			})
		})
	}
}

// Goal: that advice also works if the only survivor has never had a vote.
func TestList_AdvisesALearnerToRecover(t *testing.T) {
	testenv.Long(t)
	onTeam(t, func(t *team) {
		t.found("a")
		t.deploy("b", "ab")
		t.masters.awaitWrite()
		t.stop("a")
		t.launch("b", "b")
		t.followAdvice("b")
		t.mustHaveSeen("the advice to recover")
		t.mustHaveKeptItsCluster()
	})
}

// Goal: a rolling deploy of another secret, as a new cookie gives it, keeps the cluster.
func TestList_OutlivesAChangeOfTheSecret(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		t := newRun(c, 1).newTeam()
		t.found("abc")
		for _, m := range t.nodes("abc") {
			m.Flags, m.Env = nil, append(m.Env, "VECHE_SECRET=7c1f0e9ab35d48c6a2e90b7d64f1835c")
		}
		t.launch("a", "abc")
		t.mustStayUnready('a', "does not answer")
		t.deploy("bc", "abc")
		t.recovers()
		t.mustHaveKeptItsCluster()
	})
}
