package pgstore

import (
	"errors"
	"strings"
	"unicode"
	"unicode/utf8"

	"veche/internal/elect/postgres"
)

// Variable stands in for the flag --store. InVariable is the value of that flag on a command line that all users can
// read, and refers to the variable.
const Variable, InVariable = "VECHE_STORE", "$VECHE_STORE"

// Parse reads the setting. An error repeats no password.
func Parse(setting string) (*postgres.Database, error) {
	switch first, _ := utf8.DecodeRuneInString(strings.TrimSpace(setting)); {
	case postgres.IsURL(setting):
		return postgres.Parse(setting)
	case unicode.Is(unicode.Quotation_Mark, first):
		return nil, errors.New("it must be the URL of PostgreSQL, but begins with a quote; remove the quotes")
	}
	return nil, errors.New("it must be the URL of PostgreSQL, such as postgres://app:password@db/app")
}
