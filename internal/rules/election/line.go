package election

import (
	"bytes"
	"encoding/hex"
	"errors"
)

// ErrEscape means that a line has a percent sign that is not followed by two hexadecimal digits.
var ErrEscape = errors.New("a % must be followed by two hexadecimal digits, or be a word of its own")

// AppendLine appends the line that consists of words, with its newline.
func AppendLine(line []byte, words ...string) []byte {
	const digits = "0123456789ABCDEF"
	for i, w := range words {
		if i > 0 {
			line = append(line, ' ')
		}
		if w == "" {
			line = append(line, '%')
		}
		for _, c := range []byte(w) {
			if c <= ' ' || c > '~' || c == '%' {
				line = append(line, '%', digits[c>>4], digits[c&15])
			} else {
				line = append(line, c)
			}
		}
	}
	return append(line, '\n')
}

// Words returns the words of a line. It accepts bytes that are not escaped, and a carriage return
// before the newline. With an error it returns the words before the malformed one.
func Words(line []byte) ([]string, error) {
	var words []string
	for field := range bytes.SplitSeq(bytes.TrimRight(line, "\r\n"), []byte(" ")) {
		if len(field) == 0 {
			continue
		}
		w, err := unescape(field)
		if err != nil {
			return words, err
		}
		words = append(words, w)
	}
	return words, nil
}

func unescape(field []byte) (string, error) {
	if string(field) == "%" {
		return "", nil
	}
	word := make([]byte, 0, len(field))
	for {
		plain, rest, escaped := bytes.Cut(field, []byte("%"))
		word = append(word, plain...)
		if !escaped {
			return string(word), nil
		}
		if len(rest) < 2 {
			return "", ErrEscape
		}
		var err error
		if word, err = hex.AppendDecode(word, rest[:2]); err != nil {
			return "", ErrEscape
		}
		field = rest[2:]
	}
}
