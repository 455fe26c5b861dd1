package postgres

import (
	"errors"
	"net/url"
	"regexp"
	"strings"
)

var (
	// keywordsBegin matches the beginning of libpq's other form, such as host=db dbname=app.
	keywordsBegin = regexp.MustCompile(`^\w+\s*=`)
	// keywordPair matches its first pair. The value is in quotes, or ends at a space.
	keywordPair = regexp.MustCompile(`(?s)^(\w+)\s*=\s*(?:'((?:\\.|[^\\'])*)'|((?:\\.|[^\\'\s])(?:\\.|[^\\\s])*)|$)\s*`)
	// backslashed matches an escaped character.
	backslashed = regexp.MustCompile(`(?s)\\(.)`)
)

// urlOfKeywords returns the URL that means the same as libpq's keywords and values.
func urlOfKeywords(text string) (string, error) {
	var pairs []string
	for text != "" {
		m := keywordPair.FindStringSubmatch(text)
		if m == nil {
			return "", errors.New("the settings must have the form host=db dbname=app; " +
				"put a value with spaces in single quotes, and a backslash before a quote or backslash in it")
		}
		value := url.QueryEscape(backslashed.ReplaceAllString(m[2]+m[3], "$1"))
		pairs, text = append(pairs, m[1]+"="+strings.ReplaceAll(value, "+", "%20")), text[len(m[0]):]
	}
	return "postgres://?" + strings.Join(pairs, "&"), nil
}
