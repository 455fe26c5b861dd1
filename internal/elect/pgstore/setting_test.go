package pgstore

import (
	"strings"
	"testing"
)

// Goal: quotes that are no pair around the URL are named as the cause, and the password is not repeated.
func TestParse_NamesAStrayQuote(t *testing.T) {
	const url = "postgres://app:secret@db/app"
	for _, setting := range []string{`"` + url, ` '` + url + `"`, `"'` + url + `'"`, "“" + url + "”", "‘" + url + "’"} {
		_, err := Parse(setting)
		if err == nil || !strings.Contains(err.Error(), "quote") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s gets %v", setting, err)
		}
	}
}
