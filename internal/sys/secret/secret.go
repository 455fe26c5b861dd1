package secret

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"veche/internal/sys/keyfile"
)

const (
	// newBytes is the length of the secrets that New makes.
	newBytes = 32
	// bitsMin is the length below which a secret could be guessed.
	bitsMin = 128
	// countMax is how many secrets may be in use at once: the old one and the new one.
	countMax = 2

	// Random text of bitsMin bits fails each of these tests less than once in a million times.
	distinctMin = 8 // different characters
	repeatMax   = 7 // characters of a part that occurs twice
	stepsMax    = 7 // characters in a row that each follow the previous one, as in 1234

	// In base64, more than half of the characters are of another kind than the previous one: digit, small letter or
	// capital. In words, few are. Of random secrets of the least length, about one in 2,000 falls below this share.
	changesMin = 0.2
	// A path has a slash about this often, and base64 in one of 64 characters. About as few random secrets pass for paths.
	pathPartMax = 8
)

var (
	hexadecimal = regexp.MustCompile(`^[0-9a-fA-F]+$`)
	base64      = regexp.MustCompile(`^[0-9a-zA-Z+/_-]+={0,2}$`)

	errTyped = errors.New("does not look random, so it could be guessed")
)

// New returns a new secret.
func New() string {
	for b := make([]byte, newBytes); ; {
		rand.Read(b) // never fails
		// A rare one looks typed, and Parse would refuse it.
		if text := hex.EncodeToString(b); check(text) == nil {
			return text
		}
	}
}

// Parse returns the secrets in a variable or a file. They are separated by commas or white space,
// and may be in quotes. A # begins a comment.
func Parse(text []byte) ([]string, error) {
	var secrets []string
	if text = keyfile.Text(text); isWrapped(string(text)) {
		return nil, errors.New("it may be one secret that is wrapped onto several lines; put a secret on one line, and a comma between two")
	}
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		secrets = append(secrets, strings.FieldsFunc(line, separates)...)
	}
	if len(secrets) == 0 {
		return nil, errors.New("it has no secret; the command veche secret makes one")
	}
	for n, s := range secrets {
		if err := check(s); err != nil {
			return nil, fmt.Errorf("%s %w; the command veche secret makes a good one", nameOf(n, len(secrets)), err)
		}
	}
	if secrets = slices.Compact(secrets); len(secrets) > countMax {
		return nil, fmt.Errorf("it has %d secrets; keep one, or %d while you change the secret", len(secrets), countMax)
	}
	return secrets, nil
}

// isWrapped reports whether a line that others follow is as long as openssl, base64 or xxd make their lines. Each part of such
// a secret would pass for a secret of its own.
func isWrapped(text string) bool {
	parts := strings.Fields(strings.Trim(text, " \t\n\"'")) // a shell may have turned line breaks into spaces
	if len(parts) < 2 || !base64.MatchString(parts[0]) || !base64.MatchString(parts[1]) || strings.HasSuffix(parts[0], "=") {
		return false
	}
	if hexadecimal.MatchString(parts[0]) {
		return len(parts[0]) == 60
	}
	return len(parts[0]) == 64 || len(parts[0]) == 76
}

func separates(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,"'`, r) }

func nameOf(n, count int) string {
	if count == 1 {
		return "the secret"
	}
	return fmt.Sprintf("secret %d of %d", n+1, count)
}

// check refuses a secret that is too short, or that a person seems to have typed. It cannot prove that one is random.
func check(s string) error {
	if slashes := strings.Count(s, "/"); s[0] == '/' && slashes >= max(3, len(s)/pathPartMax) {
		return fmt.Errorf("looks like the name of a file, which belongs in %s", FileVariable)
	}
	bits := 4 * len(s)
	if !hexadecimal.MatchString(s) {
		if !base64.MatchString(s) {
			return errors.New("is neither hexadecimal nor base64")
		}
		s = strings.TrimRight(s, "=")
		if bits = 6 * len(s); bits >= bitsMin && !isMixed(s) {
			return errTyped
		}
	}
	if bits < bitsMin {
		return fmt.Errorf("has at most %d bits, and needs %d", bits, bitsMin)
	}
	if hasPattern(s) {
		return errTyped
	}
	return nil
}

// isMixed reports whether s has capitals and small letters, and changes between kinds of characters often.
func isMixed(s string) bool {
	changes := 0
	for k := 1; k < len(s); k++ {
		if a, b := kindOf(s[k-1]), kindOf(s[k]); a != b && a != 0 && b != 0 {
			changes++
		}
	}
	return s != strings.ToLower(s) && s != strings.ToUpper(s) && float64(changes) >= changesMin*float64(len(s)-1)
}

// kindOf returns 0 for the signs that can separate words, and otherwise a number for digits, capitals and small letters each.
func kindOf(c byte) byte {
	if strings.IndexByte("+/_-", c) >= 0 {
		return 0
	}
	return c >> 5 // in ASCII
}

// hasPattern reports whether the first characters of s are too few different ones, repeat a part, or count up.
// It looks no further, since a long random text would at last do so too.
func hasPattern(s string) bool {
	s = s[:min(len(s), bitsMin/4)]
	steps := 0
	for k := 1; k < len(s); k++ {
		if steps++; s[k] != s[k-1]+1 {
			steps = 0
		}
		if steps >= stepsMax || k+repeatMax < len(s) && strings.Contains(s[k:], s[k-1:k+repeatMax]) {
			return true
		}
	}
	return len(slices.Compact(slices.Sorted(slices.Values([]byte(s))))) < distinctMin
}
