package api

import (
	"cmp"
	"unicode"
	"unicode/utf8"
)

// memberNameShown limits the runes of a member's name that are shown.
const memberNameShown = 128

// CleanName limits the length of a name and replaces unprintable characters, so that it
// can neither break a line of a log nor change the direction of text on a page.
func CleanName(s string) string { return CleanText(s, memberNameShown) }

// CleanText does the same with another limit.
func CleanText(s string, most int) string {
	clean := make([]rune, 0, min(len(s), most))
	for _, r := range s {
		if len(clean) == most {
			break
		}
		if r == utf8.RuneError || !unicode.IsPrint(r) {
			r = '?'
		}
		clean = append(clean, r)
	}
	return string(clean)
}

// ShownVersion returns the version of a program, for display.
func ShownVersion(version string) string { return cmp.Or(version, "of unknown version") }
