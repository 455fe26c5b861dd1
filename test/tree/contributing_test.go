package tree

import (
	"strings"
	"testing"
)

// Goal: the exercise of CONTRIBUTING.md fits the tree. Method: each file that it edits has the text that it quotes.
func TestContributing_QuotesTheTree(t *testing.T) {
	page := read(t, "CONTRIBUTING.md")
	for file, quote := range map[string]string{
		"internal/rules/election/succession.go":                "opens := now + drift.Wait(s.cfg.TTL) - age",
		"internal/rules/election/succession_test.go":           "2500 * ms",
		"test/mutants/rules/succession_without_a_margin.patch": "drift.Wait(s.cfg.TTL) - age",
		"docs/start/guarantees.md":                             "1.25 times",
		"test/elect/succession_linux_test.go":                  "beginning no term yet",
	} {
		if !strings.Contains(page, file) || !strings.Contains(page, quote) || !strings.Contains(read(t, file), quote) {
			t.Errorf("CONTRIBUTING.md must name %s, and both must have %q", file, quote)
		}
	}
}
