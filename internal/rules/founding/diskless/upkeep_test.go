package diskless

import (
	"fmt"
	"strings"
	"testing"

	"veche/raft"
)

// Goal: upkeep replaces a voter by way of a learner, and shrinks a cluster only if it must. Method: a table. Each word is a
// member, numbered from 1: v is a voter, l a learner and c one that has caught up; ? is silent, r retires, x leaves and ! is overdue. Spares are numbered from 11.
func TestUpkeep(t *testing.T) {
	for _, c := range []struct {
		name, members string
		spares, size  int
		mayShrink     bool
		want          string
	}{
		{"whole", "v v v", 2, 3, true, ""},
		{"growing", "v", 3, 3, true, "add 11 add 12"},
		{"one does not grow to two", "v", 1, 3, true, ""},
		{"nor by a learner that is left", "v c", 0, 3, true, "remove 2"},
		{"a successor for the only one", "vr", 1, 3, true, "add 11"},
		{"one change replaces the only one", "vr c", 0, 3, true, "promote 2 remove 1"},
		{"growing to five", "v v v l", 3, 5, true, "add 11"},
		{"a learner catches up", "v v l", 1, 3, true, ""},
		{"it has caught up", "v v c", 0, 3, false, "promote 3"},
		{"a successor for the silent", "v? v v", 2, 3, true, "add 11"},
		{"a successor for the retiring", "v vr v", 2, 3, true, "add 11"},
		{"one change replaces", "v vr v c", 0, 3, false, "promote 4 remove 2"},
		{"the most urgent goes first", "vr vx v? c c", 0, 3, false, "promote 4 promote 5 remove 3 remove 2"},
		{"a silent learner may be slow", "v? v v l?", 1, 3, true, "add 11"},
		{"the first to catch up votes", "v? v v l? c", 0, 3, true, "promote 5 remove 1"},
		{"the other is not needed", "v v v l?", 1, 3, true, "remove 4"},
		{"a learner that stays silent", "v? v v l?!", 1, 3, true, "remove 4"},
		{"a learner that ends", "v v cr", 0, 3, true, "remove 3"},
		{"a learner that is not needed", "v v v c", 0, 3, true, "remove 4"},
		{"too many voters", "v v v v", 0, 3, false, "remove 1"},
		{"retiring without a successor", "vr v v", 0, 3, true, ""},
		{"leaving without a successor", "v vx v", 0, 3, true, "remove 2"},
		{"leaving under a new leader", "v vx v", 0, 3, false, ""},
		{"leaving while a successor learns", "v vx v l", 0, 3, true, ""},
		{"leaving when the successor takes too long", "v vx! v l", 0, 3, true, "remove 2"},
		{"leaving beside a silent successor", "v vx v l?", 0, 3, true, "remove 2"},
		{"the silent goes before the leaving", "vx v? v", 0, 3, true, "remove 2"},
		{"the last one stays", "vx", 0, 3, true, ""},
		{"one of three is silent", "v? v v", 0, 3, true, ""},
		{"one of five is silent", "v v? v v v", 0, 5, true, "remove 2"},
	} {
		var members []sitter
		for k, word := range strings.Fields(c.members) {
			word, overdue := strings.CutSuffix(word, "!")
			desiredRole := map[string]DesiredRole{"r": Retire, "x": Leave}[word[1:]]
			members = append(members, sitter{id: raft.NodeID(k + 1), votes: word[0] == 'v', caughtUp: word[0] == 'c',
				silent: word[1:] == "?", desiredRole: desiredRole, overdue: overdue})
		}
		var got []string
		verbs := map[raft.ChangeKind]string{raft.ChangeAddLearner: "add", raft.ChangePromote: "promote", raft.ChangeRemove: "remove"}
		for _, x := range upkeep(members, []raft.Member{{ID: 11}, {ID: 12}, {ID: 13}}[:c.spares], c.size, c.mayShrink) {
			got = append(got, fmt.Sprint(verbs[x.Kind], " ", uint64(x.Member.ID)))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
