package repair

import (
	"strings"
	"testing"

	"veche/internal/protocols/zkfile"
)

// Goal: an import speaks only for its own member unless it has compared a majority, and warns if the servers cannot make up for that.
func TestCoverage(t *testing.T) {
	for name, c := range map[string]struct {
		source, others, ensemble string // a character for each myid; ? is none
		epoch                    int64
		voters                   int
		myID, warns              string
	}{
		"one for one":               {"1", "", "123", 1, 3, "1", ""},
		"compared":                  {"1", "2", "123", 1, 1, "", ""},
		"compared with too few":     {"1", "2", "12345", 1, 3, "1", "had 5 voters, and the new cluster has 3"},
		"compared with an observer": {"1", "4", "123", 1, 1, "1", "at least 1 more"},
		"an observer":               {"4", "", "123", 1, 3, "4", "was no voter"},
		"without myid":              {"", "", "123", 1, 3, "?", "no file myid"},
		"the advice without myid":   {"", "", "123", 1, 3, "?", "at least 2 more"},
		"the advice is followed":    {"", "23", "123", 1, 3, "", ""},
		"an ensemble of one":        {"1", "", "1", 1, 3, "", ""},
		"no ensemble":               {"1", "", "", 0, 3, "", ""},
		"a copy without myid":       {"1", "?", "123", 1, 1, "1", "LOST: a directory has no file myid"},
		"all without myid":          {"", "??", "123", 1, 3, "?", "LOST: a directory has no file myid"},
		"enough with myid":          {"1", "2?", "123", 1, 1, "", ""},
		"no list":                   {"1", "", "", 1, 5, "1", "5 are assumed"},
		"no list, compared":         {"1", "2", "", 1, 3, "", "3 are assumed"},
		"no list, into one":         {"1", "", "", 1, 1, "1", "LOST: ZooKeeper may have had 3 voters"},
		"only logs":                 {"", "", "", 1, 3, "?", "LOST: the directory has no file myid"},
	} {
		var others []*zkfile.Member
		for _, id := range c.others {
			others = append(others, &zkfile.Member{ID: strings.Trim(string(id), "?")})
		}
		contents := &zkfile.Contents{Voters: strings.Split(c.ensemble, ""), Position: zkfile.Position{Epoch: c.epoch}}
		myID, warning := coverage(&zkfile.Member{ID: c.source}, others, contents, c.voters)
		if myID != c.myID || !strings.Contains(warning, c.warns) || (warning == "") != (c.warns == "") ||
			strings.Contains(c.warns, "assumed") && strings.Contains(warning, "LOST") {
			t.Errorf("%s gives %q and %q", name, myID, warning)
		}
	}
}
