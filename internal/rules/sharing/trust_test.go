package sharing

import (
	"testing"

	"veche/raft"
)

var own = []Setting{{"name", "a"}, {"join", ""}}

func report(cluster byte, revision int64) Report {
	return Report{Settings: own, Cluster: raft.ClusterID{cluster}, Revision: revision, Voters: []Voter{{Peer: "a:1"}}}
}

// Goal: only the same candidate chooses the cluster, and only an ephemeral one exchanges it, for a later one.
// Method: judge a report after one of the cluster 1 at revision 10.
func TestJudge_FollowsOnlyItsOwnCandidate(t *testing.T) {
	with := func(settings ...Setting) Report { r := report(2, 20); r.Settings = settings; return r }
	leaving := func(r Report) Report { r.Leaving = true; return r }
	for name, c := range map[string]struct {
		ephemeral bool
		r         Report
		want      Verdict
		cluster   byte
	}{
		"the same cluster":           {false, report(1, 5), Follow, 1},
		"the same, while it leaves":  {true, leaving(report(1, 10)), Follow, 1},
		"another name":               {true, with(Setting{"name", "b"}), Stranger, 1},
		"a further flag":             {true, with(own[0], Setting{"join", "b:1"}), Stranger, 1},
		"no settings":                {true, with(), Stranger, 1},
		"a flag of a later release":  {true, with(own[0], Setting{"new", "1"}), Follow, 2},
		"no cluster yet":             {false, report(0, 0), Keep, 1},
		"another cluster with disks": {false, report(2, 20), Replaced, 1},
		"begun again":                {true, report(2, 20), Follow, 2},
		"another, while it leaves":   {true, leaving(report(2, 20)), Keep, 1},
		"an earlier cluster":         {true, report(2, 9), Keep, 1},
	} {
		trust := Trust{Settings: own, Ephemeral: c.ephemeral}
		trust.Judge(new(report(1, 10)))
		if got, why := trust.Judge(&c.r); got != c.want || trust.Cluster()[0] != c.cluster || (why != "") != (got < Keep) {
			t.Errorf("%s: verdict %d (%s) and cluster %d, want %d and %d", name, got, why, trust.Cluster()[0], c.want, c.cluster)
		}
	}
}

// Goal: a process that has used a cluster with disks starts no voter on an empty directory.
func TestMayHold_NeedsTheDirectory(t *testing.T) {
	for _, ephemeral := range []bool{false, true} {
		trust := Trust{Settings: own, Ephemeral: ephemeral}
		before := trust.MayHold(false)
		if trust.Judge(new(report(1, 10))); !before || !trust.MayHold(true) || trust.MayHold(false) != ephemeral {
			t.Errorf("ephemeral %v: %v before a cluster, then %v with a member and %v without", ephemeral, before, trust.MayHold(true), trust.MayHold(false))
		}
	}
}
