package diskless

import (
	"strings"
	"testing"

	"veche/raft"
)

// spell describes changes by the addresses of configOf.
func spell(all []raft.Change) string {
	verbs := map[raft.ChangeKind]string{raft.ChangeAddLearner: "add", raft.ChangePromote: "promote", raft.ChangeRemove: "remove"}
	var words []string
	for _, c := range all {
		words = append(words, verbs[c.Kind], string(rune('a'+c.Member.ID/10-1)))
	}
	return strings.Join(words, " ")
}

// placeIn reads a word whose capital is the zone, and whose digit is the machine.
func placeIn(word string) Place {
	return Place{strings.Trim(word, "12345-sx"), strings.Trim(word, "ABC-sx")}
}

// placed returns a leader that has heard of one candidate for each word, from a on. A word is a Place, and
// s backs off, x leaves, and ? has not reported.
func placed(members string, learners int, words string) *Node {
	n := presides(presides(voterAt("a", 11), present-GatherTime, members, learners), present, members, learners)
	for k, word := range strings.Fields(words) {
		c := statusAt(string(rune('a'+k)), map[bool]DesiredRole{true: Leave}[strings.Contains(word, "x")])
		c.Able, c.Place, c.BackingOff = true, placeIn(word), strings.Contains(word, "s")
		if k == 0 {
			n.Zone = c.Place.Zone
			n.RunsOn(c.Place.Machine)
		} else if word != "?" {
			n.hear(present-1, c)
		}
	}
	return n
}

// Goal: votes go where they overlap least, and move only for a known gain.
// Method: a table; each leader is new, and knows only the Statuses.
func TestSpread(t *testing.T) {
	for _, c := range []struct {
		name, members string
		learners      int
		places, want  string
	}{
		{"apart", "abc", 0, "1 2 3 4", ""},
		{"one machine", "abc", 0, "1 1 1 1", ""},
		{"two machines", "abc", 0, "1 1 2 2", ""},
		{"a better spare", "abc", 0, "1 2 2 1 3", "add e"},
		{"it has caught up", "abcd", 1, "1 2 1 3", "promote d remove c"},
		{"a learner that is no better", "abcd", 1, "1 2 1 2 3", "remove d"},
		{"zones come first", "abc", 0, "A1 A1 B2 A3 C2", "add e"},
		{"machines within a zone", "abc", 0, "A1 A1 B2 A3", "add d"},
		{"a voter names no zone", "abc", 0, "1 A2 B3 A2", ""},
		{"a spare names no place", "abc", 0, "1 1 2 -", ""},
		{"a voter names no place", "abc", 0, "1 - 2 3", ""},
		{"beside such a voter", "abc", 0, "1 - 1 3", "add d"},
		{"a voter has not reported", "abc", 0, "1 ? 1 3", ""},
		{"a spare that backs off", "abc", 0, "1 1 2 3s", ""},
		{"a successor", "abc", 0, "1 2 3x 1 2 3s", "add f"},
		{"two successors", "a", 0, "1 1 2 2 3", "add c add e"},
		{"too many voters", "abcd", 0, "1 2 3 3", "remove c"},
	} {
		if got := spell(placed(c.members, c.learners, c.places).Upkeep(present)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// Goal: a move is neither completed nor undone on too little knowledge. Method: a voter may have been killed, or the leader has just begun.
func TestSpread_WaitsForEveryVoter(t *testing.T) {
	killed := placed("abcd", 1, "1 2 1 3")
	killed.Member.Peers[0].LastContact -= raft.Time(100 * raft.Millisecond)
	for _, n := range []*Node{killed, presides(voterAt("a", 11), present, "abcd", 1)} {
		if got := n.Upkeep(present); got != nil {
			t.Errorf("it does %q", spell(got))
		}
	}
}

// Goal: no series of moves returns to the same voters. Method: each move among any Places must lower the sum of all overlaps.
func TestGain_LowersTheSum(t *testing.T) {
	words := strings.Fields("- 1 2 A1 A2 B2 B3 C4")
	sum := func(a, b, c Place) overlap {
		x, y := a.among([]Place{b, c}), b.among([]Place{c})
		return overlap{x.zone + y.zone, x.machine + y.machine}
	}
	for k := range 1 << 12 {
		a, b, from, to := placeIn(words[k&7]), placeIn(words[k>>3&7]), placeIn(words[k>>6&7]), placeIn(words[k>>9])
		if gain(from, to, []Place{a, b}) != (overlap{}) && sum(a, b, to).compare(sum(a, b, from)) >= 0 {
			t.Fatalf("beside %v and %v, a vote moves from %v to %v", a, b, from, to)
		}
	}
}

// Goal: a candidate that keeps losing its Seat backs off for longer each time.
func TestVoteBackoff_Grows(t *testing.T) {
	n, now := voterAt("a", 11), present
	for _, span := range []Time{backoffMin, 4 * backoffMin, 16 * backoffMin} {
		n.Ended(now, false)
		n.hear(now, leaderOf(5, configOf(abc...)))
		if now += span; !n.Status(now-1).BackingOff || n.Status(now).BackingOff {
			t.Errorf("it is not Shy for %d ms: %+v", span, n.voteBackoff)
		}
	}
}

// Goal: only a lasting majority on one of several machines is reported.
func TestHuddled(t *testing.T) {
	for words, want := range map[string]int{"1 2 2": 2, "1 1 1 2": 3, "1 1 1 -": 0, "1 2 3": 0, "1 - - 2": 0} {
		n, later := placed("abc", 0, words), present+huddleMax
		if first, got := n.Huddled(present), n.Huddled(later); first != nil || len(got) != want {
			t.Errorf("on %q it reports %v, and later %v", words, first, got)
		}
	}
}
