package manual

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var quoted = regexp.MustCompile(`"([^"]+)"`)

// Goal: a user who searches the manual for a message finds it. Method: each text between double
// quotes in the prose of these pages must be part of a string of the program; … stands for what varies.
func TestPages_QuoteRealMessages(t *testing.T) {
	var messages []string
	inProgram := func(file string) bool {
		tools := []string{"examples/", "test/", "internal/dev/", "internal/local/", "internal/sim/", "internal/service/page/"}
		return !slices.ContainsFunc(tools, func(dir string) bool { return strings.HasPrefix(file, dir) })
	}
	eachString(t, inProgram, func(text string, _ ast.Expr, _ []ast.Node) { messages = append(messages, text) })
	for _, name := range []string{
		"docs/operate/troubleshooting.md", "docs/operate/recovery.md",
		"docs/elect/kubernetes.md", "docs/elect/voters.md",
	} {
		found := 0
		for _, line := range Parse(name, Read(t, name)).Prose {
			for _, m := range quoted.FindAllStringSubmatch(span.ReplaceAllString(line.Text, ""), -1) {
				found++
				message := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(m[1]), "…", ".*"))
				if !slices.ContainsFunc(messages, message.MatchString) {
					t.Errorf("%s:%d quotes %q, which the program does not print", name, line.Line, m[1])
				}
			}
		}
		if found == 0 {
			t.Errorf("%s quotes no message", name)
		}
	}
}
