package jaas

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A token is a word, a quoted text, or one of the marks {};=.
type token struct {
	kind byte // the mark, word or end
	text string
	line int
}

const (
	word = 'w'
	end  = 0
)

func errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("line %d: %s", line, fmt.Sprintf(format, args...))
}

// scan returns the tokens of a text, of which the last is its end.
func scan(text string) (all []token, err error) {
	marked := 0 // the line of the latest token
	for line := 1; text != ""; {
		n := len(text) - len(strings.TrimLeftFunc(text, inWord))
		switch c := text[0]; {
		case n > 0:
			all = append(all, token{word, text[:n], line})
		case strings.IndexByte(" \t\n\f\v", c) >= 0:
			n = 1
		case strings.IndexByte("{};=", c) >= 0:
			all, n = append(all, token{kind: c, line: line}), 1
		case strings.HasPrefix(text, "//"), c == '#' && line > marked: // after a token, # could be a part of a password
			comment, _, _ := strings.Cut(text, "\n")
			n = len(comment)
		case strings.HasPrefix(text, "/*"):
			comment, _, closed := strings.Cut(text[2:], "*/")
			if n = len(comment) + 4; !closed {
				return nil, errorAt(line, "the comment has no end")
			}
		case c == '"' || c == '\'':
			t := token{kind: word, line: line}
			if t.text, n = unquote(text); n == 0 {
				return nil, errorAt(line, `a quote is not closed on this line; within quotes, write \" for a quote and \\ for a backslash`)
			}
			all = append(all, t)
		default:
			return nil, errorAt(line, "%s", advice(text))
		}
		if len(all) > 0 {
			marked = all[len(all)-1].line
		}
		line, text = line+strings.Count(text[:n], "\n"), text[n:]
	}
	return append(all, token{kind: end, line: marked}), nil
}

func inWord(r rune) bool {
	return unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mark) || strings.ContainsRune("._-$*", r)
}

// advice returns the error message for the first character of text. It omits the character, which may be part of a password.
func advice(text string) string {
	switch r, _ := utf8.DecodeRuneInString(text); {
	case r == '#':
		return "a comment within a line begins with //, and a name or value with special characters needs quotes"
	case r == utf8.RuneError || r == 0:
		return "this is not UTF-8; save the file in that encoding"
	case unicode.In(r, unicode.Pi, unicode.Pf) || r == '„':
		return `there is a typographic quote; replace it by "`
	case unicode.IsSpace(r) || !unicode.IsGraphic(r):
		return "there is an invisible character, such as a non-breaking space; replace it by a space"
	}
	return "a name or value with special characters needs quotes"
}

// unquote returns the value of the quoted text with which a text begins, and the length of that; 0 if it is not closed.
func unquote(text string) (value string, n int) {
	var b []byte
	for i := 1; i < len(text) && text[i] != '\n'; i++ {
		switch c := text[i]; {
		case c == text[0]:
			return string(b), i + 1
		case c == '\\' && i+1 < len(text):
			b, n = unescape(b, text[i+1:])
			i += n
		default:
			b = append(b, c)
		}
	}
	return "", 0
}

// unescape appends what the text after a backslash stands for, and returns how many of its bytes that takes.
// As in Java's StreamTokenizer, there are octal numbers and no \u, and any other character stands for itself.
func unescape(b []byte, text string) (_ []byte, n int) {
	var r rune
	for ; n < min(len(text), 3) && '0' <= text[n] && text[n] <= '7' && r < 0o40; n++ {
		r = r<<3 | rune(text[n]-'0')
	}
	if n > 0 {
		return utf8.AppendRune(b, r), n
	}
	if k := strings.IndexByte("abfnrtv", text[0]); k >= 0 {
		return append(b, "\a\b\f\n\r\t\v"[k]), 1
	}
	return append(b, text[0]), 1
}
