package main

import (
	"strings"
	"testing"

	"veche/internal/daemon/cli/view"
	"veche/internal/service/api"
)

// Goal: status names the settings that differ, and passes over members that are silent or report none.
func TestStatus_WarnsOfDifferentZooKeeperSettings(t *testing.T) {
	s := statusSurvey{members: []view.Member{{Name: "silent"}}}
	for i, settings := range []map[string]string{{"x": "1", "y": "1"}, {"x": "2", "y": "1"}, {"x": "1"}, nil} {
		s.members = append(s.members, view.Member{Name: "abcd"[i : i+1], Report: &api.StatusReport{ZooKeeper: &api.ZooKeeperReport{Settings: settings}}})
	}
	const want = "warning: --x is 1 on a, c but 2 on b; give all members the same value"
	if got := strings.Join(s.zooKeeperFacts(), "\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
