package main

import (
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/service/api"
)

// Goal: status names a release only if the cluster runs it and it can open the data.
// Method: members report their formats, on either side of the day on which a1b0932 fails.
func TestStatus_NamesOnlyAReleaseThatCanComeBack(t *testing.T) {
	const old, silent = 0, -1
	const unused = "data format 3: no feature of level 4 is in use"
	before, wrap := time.Date(2027, 1, 9, 23, 0, 0, 0, time.UTC), time.UnixMilli(419<<32)
	const late = unused + "\nupgrade c, and do not go back: from 2027-01-10 on, the old program refuses intact data directories"
	for name, c := range map[string]struct {
		formats [3]int
		now     time.Time
		want    string
	}{
		"new cluster":         {[3]int{3, 3, 3}, before, unused},
		"new cluster, later":  {[3]int{3, 3, 3}, wrap, unused},
		"mixed":               {[3]int{3, 3, old}, before, unused + "\nrelease a1b0932 runs on c; going back to it is possible only before 2027-01-10"},
		"mixed, at the wrap":  {[3]int{3, 3, old}, wrap, late},
		"mixed, a year later": {[3]int{3, 3, old}, wrap.AddDate(1, 0, 0), late},
		"one is silent":       {[3]int{3, silent, old}, before, unused + " on the members that answer; unknown for b"},
		"raised":              {[3]int{3, 4, old}, before, "data format 4: features of level 4 are in use"},
	} {
		s := statusSurvey{leader: -1}
		for i, format := range c.formats {
			var m view.Member
			if m.Name = "abc"[i : i+1]; format != silent {
				m.Report = &api.StatusReport{Format: format}
			}
			s.members = append(s.members, m)
		}
		if got := strings.Join(s.upgradeFacts(c.now), "\n"); got != c.want {
			t.Errorf("%s:\n%s\nwant:\n%s", name, got, c.want)
		}
	}
}
