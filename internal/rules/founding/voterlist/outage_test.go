package voterlist

import (
	"strings"
	"testing"
)

// facts returns an Outage as "missing, the survivor to recover, flags", or "" for nil.
func facts(o *Outage) string {
	if o == nil {
		return ""
	}
	text := strings.Join(o.Missing, "") + " " + o.Best.Name
	for k, set := range []bool{o.Keys, o.Moved, o.Unlisted, o.Stuck} {
		if set {
			text += []string{" keys", " moved", " unlisted", " stuck"}[k]
		}
	}
	return text
}

// Goal: a node has the facts for a recovery only while no cluster has a leader or could elect one, and all nodes name
// the same survivor.
func TestOutage_IsKnownOnlyWithoutAnyMajority(t *testing.T) {
	a, b := empty("a", "abc"), empty("b", "abc")
	longer := func(n *Node) { n.Last = 9 }
	ofFive := func(name string, changes ...func(*Node)) Node { return member(name, "ab", "abcde", changes...) }
	other := func(name string, changes ...func(*Node)) Node {
		return member(name, "abc", "abc", append(changes, foreign)...)
	}
	for name, x := range map[string]struct {
		survey Survey
		want   string
	}{
		"an ordinary outage":       {surveyOf(member("c", "abc", "abc")), "ab c"},
		"an election":              {surveyOf(member("c", "abc", "abc"), member("b", "abc", "abc")), ""},
		"a shrink":                 {surveyOf(member("c", "c", "abc")), "ab c unlisted stuck"},
		"its new node is down":     {surveyOf(member("c", "cd", "abc")), "ab c unlisted stuck"},
		"one is lost, one is down": {surveyOf(member("c", "abc", "abc"), a), "ab c stuck"},
		"host names have moved":    {surveyOf(member("c", "abc", "abc", hostNames), a, b), "ab c moved stuck"},
		"as a new node sees it":    {surveyOf(a, b, member("c", "abc", "abc", hostNames, keys)), "ab c keys moved stuck"},
		"the survivor is led":      {surveyOf(a, b, member("c", "abc", "abc", hostNames, led)), ""},

		"another cluster leads":    {surveyOf(member("c", "c", "abc"), member("d", "def", "def", leads, foreign)), ""},
		"or is electing":           {surveyOf(member("c", "abc", "abc", keys), other("a"), other("b")), ""},
		"or has the keys":          {surveyOf(member("c", "abc", "abc"), other("a", keys)), "bc a keys stuck"},
		"the first of two":         {surveyOf(ofFive("a"), ofFive("b")), "cde a unlisted stuck"},
		"as the second one sees":   {surveyOf(ofFive("b"), ofFive("a")), "cde a unlisted stuck"},
		"the second has more":      {surveyOf(ofFive("a"), ofFive("b", longer)), "cde b unlisted stuck"},
		"the first has committed":  {surveyOf(ofFive("a", newer), ofFive("b", longer)), "cde a unlisted stuck"},
		"one that leaves has more": {surveyOf(ofFive("a"), ofFive("c", newer)), "bde a"},
	} {
		var s Seeker
		if early := s.Next(1, x.survey).Outage; early != nil && early.Stuck {
			t.Errorf("%s: it is stuck at once", name)
		}
		if got := facts(s.Next(1+SilentAfter, x.survey).Outage); got != x.want {
			t.Errorf("%s: got %q, want %q", name, got, x.want)
		}
	}
}
