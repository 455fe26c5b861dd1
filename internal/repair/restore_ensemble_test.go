package repair

import (
	"strings"
	"testing"

	"veche/internal/zkfile"
)

// Goal: an import speaks only for its own member unless it has compared a majority, and warns if the servers cannot make up for that.
func TestCoverage(t *testing.T) {
	for name, c := range map[string]struct {
		source, others, ensemble string // a character for each myid
		epoch                    int64
		voters                   int
		myID, warns              string
	}{
		"one for one":               {"1", "", "123", 1, 3, "1", ""},
		"compared":                  {"1", "2", "123", 1, 1, "", ""},
		"compared with too few":     {"1", "2", "12345", 1, 3, "1", "had 5 voters, and the new cluster has 3"},
		"compared with an observer": {"1", "4", "123", 1, 1, "1", "at least 1 more"},
		"an observer":               {"4", "", "123", 1, 3, "4", "was no voter"},
		"without myid":              {"", "", "123", 1, 3, "", "no file myid"},
		"an ensemble of one":        {"1", "", "1", 1, 3, "", ""},
		"no ensemble":               {"1", "", "", 0, 3, "", ""},
		"ZooKeeper 3.4":             {"1", "", "", 1, 3, "1", ""},
		"ZooKeeper 3.4, compared":   {"1", "2", "", 1, 3, "", ""},
	} {
		var others []*zkfile.Member
		for _, id := range c.others {
			others = append(others, &zkfile.Member{ID: string(id)})
		}
		contents := &zkfile.Contents{Voters: strings.Split(c.ensemble, ""), Position: zkfile.Position{Epoch: c.epoch}}
		myID, warning := coverage(&zkfile.Member{ID: c.source}, others, contents, c.voters)
		if myID != c.myID || !strings.Contains(warning, c.warns) || (warning == "") != (c.warns == "") {
			t.Errorf("%s gives %q and %q", name, myID, warning)
		}
	}
}
