package voterlist

import "testing"

// Goal: a node joins no cluster from which a corrected list or a returning volume would not bring it back.
// Method: the verdict counts after the same survey has lasted for a while.
func TestJoin_WaitsWhereItCannotKnow(t *testing.T) {
	withKeys, seated := member("c", "abc", "abc", keys), member("a", "abc", "abc", leads, foreign)
	ahead := func(v Survey) Survey { v.Revision = 9; return v }
	lone, renamed := member("a", "a", "a", leads, foreign), empty("x", "xyz")
	for name, x := range map[string]struct {
		survey Survey
		want   Reason // Agreed means that it joins
	}{
		"it has a seat there":           {surveyOf(member("c", "abc", "abc"), seated), Agreed},
		"and stored keys":               {surveyOf(withKeys, seated), OtherCluster},
		"and alone knows larger tokens": {ahead(surveyOf(withKeys, seated)), Agreed},
		"which the leader knows too": {
			ahead(surveyOf(withKeys, member("a", "abc", "abc", leads, foreign, func(n *Node) { n.Highest = 9 }))), OtherCluster,
		},
		"or it has no seat":     {ahead(surveyOf(withKeys, lone)), OtherCluster},
		"it leaves with keys":   {surveyOf(member("d", "a", "ade", keys), lone), OtherCluster},
		"and would be a master": {surveyOf(member("d", "a", "ade", keys, led), lone), Agreed},
		"a is only a namesake": {
			surveyOf(member("d", "a", "ade", led), lone, member("a", "ade", "ade", led, elsewhere)), MayLive,
		},

		"its list is another's":    {surveyOf(member("d", "a", "d"), lone), NoNameShared},
		"or that of a recovery":    {surveyOf(member("d", "a", "d"), member("a", "a", "a", leads, restored)), Agreed},
		"or its cluster has moved": {surveyOf(member("d", "a", "d"), member("a", "a", "a", leads)), Agreed},
		"or has only its addresses": {
			surveyOf(member("c", "x", "abc"), member("a", "abc", "abc", leads, at("x"))), NoNameShared,
		},
		"all are being renamed":     {surveyOf(renamed, member("b", "abc", "abc", leads, at("y"))), Renamed},
		"and the majority has gone": {surveyOf(renamed, member("c", "abc", "abc", at("z"))), Renamed},
		"one is being renamed":      {surveyOf(empty("x", "bcx"), member("b", "abc", "abc", leads)), Agreed},
		"all are, at their addresses": {
			surveyOf(empty("x", "xyz", at("a")), member("b", "abc", "abc", leads, at("y"))), Agreed,
		},
	} {
		var s Seeker
		s.Next(1, x.survey)
		if got := s.Next(1+SilentAfter, x.survey); got.Reason != x.want || (got.Action == Join) != (x.want == Agreed) {
			t.Errorf("%s: the verdict is %+v, want the reason %d", name, got, x.want)
		}
	}
}

// Goal: of several leaders, a node prefers that of its own cluster, in whatever order they answer.
func TestJoin_PrefersItsOwnCluster(t *testing.T) {
	own, other := member("b", "abc", "abc", leads), member("a", "abc", "abc", leads, foreign)
	for _, leaders := range [][]Node{{own, other}, {other, own}} {
		var s Seeker
		if got := s.Next(1, surveyOf(member("c", "abc", "abc"), leaders...)); got.Action != Join || got.Leader.Name != "b" {
			t.Errorf("the verdict is %+v", got)
		}
	}
}
