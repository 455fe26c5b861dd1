package cli

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// MSText spells a time in milliseconds, with a decimal below 10 ms.
func MSText(d time.Duration) string {
	ms := float64(d) / float64(time.Millisecond)
	switch {
	case ms < 10:
		return fmt.Sprintf("%.1f ms", ms)
	default:
		return fmt.Sprintf("%.0f ms", ms)
	}
}

// LeaderlessText spells milliseconds without a leader; 0 means that there always was one.
func LeaderlessText(ms float64) string {
	switch {
	case ms == 0:
		return "0 ms"
	case ms < 10:
		return fmt.Sprintf("%.1f ms", ms)
	}
	return fmt.Sprintf("%.0f ms", ms)
}

// Printable replaces the characters of a member's text that would steer a terminal.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r >= 0x80 && r < 0xa0 || r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069 {
			return '?'
		}
		return r
	}, s)
}

// SizeText spells bytes in a unit that fits.
func SizeText(n uint64) string {
	for _, u := range byteUnits {
		if n >= uint64(u.factor) {
			return strconv.FormatFloat(float64(n)/float64(u.factor), 'f', 1, 64) + " " + u.name
		}
	}
	return strconv.FormatUint(n, 10) + " bytes"
}

// FlagText is a flag as a shell takes it.
func FlagText(name, value string) string {
	if value == "true" {
		return "--" + name
	}
	return "--" + name + "=" + Word(value)
}

// Word returns a text as one word for a shell.
func Word(text string) string {
	if strings.Trim(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.,:=/_-%") != "" || text == "" {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	return text
}

// Grouped spells a number in groups of three digits: 1 234 567.
func Grouped(n uint64) string {
	s := strconv.FormatUint(n, 10)
	for k := len(s) - 3; k > 0; k -= 3 {
		s = s[:k] + "_" + s[k:]
	}
	return s
}
