//go:build system || record

package compat

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"veche/test/internal/releases"
)

// Today's steward passes the dialogue of the last release.
func TestStdio_AnswersAsReleased(t *testing.T) {
	s := storedSite(t, releases.Last().Commit+"/service-one")
	s.start("serve", s.a)
	s.converse(releases.Last())
}

// converse plays a release's stdio.txt with a steward of server a. Like an application, it ignores
// unknown lines and extra words.
func (s *site) converse(r releases.Release) {
	script := text(s, os.DirFS("testdata"), r.Commit+"/stdio.txt")
	steward := s.Spawn(exec.Command(s.a.Program, "elect", "--stdio", "--ttl=10m", "--value=me", "--endpoints", s.a.ClientAddr()))
	bound := map[string]string{}
	var pending [][]string
	for line := range strings.Lines(script) {
		words := strings.Fields(line)
		for i, w := range words {
			if value, ok := bound[w]; ok {
				words[i] = value
			}
		}
		s.Notef("%s", words)
		switch line[0] {
		case '>':
			steward.Say(strings.Join(words[1:], " "))
		case 'c':
			check(s, steward.In.Close())
		case '<':
			matches := func(got []string) bool { return match(got, words[1:], bound) }
			at := slices.IndexFunc(pending, matches)
			for ; at < 0; at = slices.IndexFunc(pending, matches) {
				pending = append(pending, strings.Fields(steward.Out.Await()))
			}
			pending = slices.Delete(pending, at, at+1)
		}
	}
	answers := []string{"elected", "stop", "ok", "deposed", "unknown", "busy", "got", "error", "fatal"}
	for _, got := range pending {
		if slices.Contains(answers, got[0]) {
			s.Errorf("unexpected line %q", got)
		}
	}
}

// match reports whether a line fits a pattern, and if so binds the pattern's variables.
func match(got, pattern []string, bound map[string]string) bool {
	// These lines end with optional words. Others may get more.
	if !slices.Contains([]string{"members", "value", "got"}, got[0]) {
		got = got[:min(len(got), len(pattern))]
	}
	if !slices.EqualFunc(got, pattern, func(g, p string) bool { return g == p || p[0] == '$' }) {
		return false
	}
	for i, p := range pattern {
		if p[0] == '$' {
			bound[p] = got[i]
		}
	}
	return true
}
