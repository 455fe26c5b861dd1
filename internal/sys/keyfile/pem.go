package keyfile

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The kinds of PEM blocks.
const (
	Certificate = "CERTIFICATE"
	Revocations = "X509 CRL"
	Key         = "PRIVATE KEY" // also RSA PRIVATE KEY and EC PRIVATE KEY
)

const dashes = "-----"

var (
	boundary = regexp.MustCompile(`-----(BEGIN|END) ([A-Z0-9 ]+)-----`)
	// Outside of blocks, these are remains of one.
	brokenBoundary = regexp.MustCompile(`(^|[^\pL\pN\s])\p{Pd}\s*(BEGIN|END)\b|^-----[A-Za-z]`)
	base64Run      = regexp.MustCompile(`[A-Za-z0-9+/]{60,}`)
	control        = regexp.MustCompile(`[\x00-\x08\x0e-\x1f]`)
)

// Blocks returns all blocks of a PEM file, which must be of the given kinds. Comments may be
// between them, as RFC 7468 allows and openssl writes them, but nothing that looks like a part
// of a block.
func Blocks(file []byte, kinds ...string) ([]*pem.Block, error) {
	return (&scanner{kinds: kinds}).read(file)
}

// Pick is Blocks for a bundle, whose blocks of other kinds are meant for another reader.
func Pick(file []byte, kind string) ([]*pem.Block, error) {
	return (&scanner{kinds: []string{kind}, picks: true}).read(file)
}

func (s *scanner) read(file []byte) ([]*pem.Block, error) {
	for line := range strings.Lines(string(Text(file))) {
		s.line++
		if err := s.scan(strings.TrimSpace(line)); err != nil {
			return nil, err
		}
	}
	if s.label != "" {
		return nil, s.unfinished()
	}
	return s.blocks, nil
}

// Encode returns the blocks of one kind as a PEM file.
func Encode(blocks []*pem.Block, kind string) (file []byte) {
	for _, b := range blocks {
		if kindOf(b.Type) == kind {
			file = append(file, pem.EncodeToMemory(b)...)
		}
	}
	return file
}

func kindOf(label string) string {
	if label == "RSA "+Key || label == "EC "+Key {
		return Key
	}
	return label
}

// scanner collects the blocks of a file.
type scanner struct {
	kinds  []string
	picks  bool // blocks of other kinds are passed over
	line   int
	blocks []*pem.Block

	label string // of the open block; "" between blocks
	began int    // its first line
	body  []byte
}

// scan reads a line. A boundary may be anywhere in it, as after cat of a file without a final
// newline.
func (s *scanner) scan(line string) error {
	if control.MatchString(line) {
		return fmt.Errorf("line %d has binary data: save the file as UTF-8, convert DER with openssl's -inform DER, or export the contents of a key store as PEM", s.line)
	}
	if s.label == "" && strings.HasPrefix(line, "#") {
		return nil
	}
	for {
		m := boundary.FindStringSubmatch(line)
		if m == nil {
			return s.text(line)
		}
		before, after, _ := strings.Cut(line, m[0])
		if err := s.text(before); err != nil {
			return err
		}
		handle := s.end
		if m[1] == "BEGIN" {
			handle = s.begin
		}
		if err := handle(m[2]); err != nil {
			return err
		}
		line = after
	}
}

func (s *scanner) text(text string) error {
	switch {
	case s.label != "" && !s.picks && strings.HasPrefix(text, "Proc-Type:"):
		return s.encrypted()
	case s.label != "":
		s.body = append(s.body, strings.Join(strings.Fields(text), "")...)
	case brokenBoundary.MatchString(text), strings.Trim(base64Run.FindString(text), "0123456789abcdefABCDEF") != "": // not a fingerprint
		return s.stray()
	}
	return nil
}

func (s *scanner) begin(label string) error {
	if s.label != "" {
		return s.unfinished()
	}
	s.label, s.began, s.body = label, s.line, s.body[:0]
	return nil
}

func (s *scanner) end(label string) error {
	der, err := base64.StdEncoding.AppendDecode(nil, s.body)
	switch {
	case s.label == "":
		return s.stray()
	case s.label != label:
		return s.unfinished()
	case s.picks && !slices.Contains(s.kinds, label):
	case err != nil || len(der) == 0:
		return fmt.Errorf("the %s in lines %d to %d is damaged: copy it again", label, s.began, s.line)
	case label == "ENCRYPTED "+Key:
		return s.encrypted()
	case label == "EC PARAMETERS" && slices.Contains(s.kinds, Key): // the key names its curve too
	case !slices.Contains(s.kinds, kindOf(label)):
		return fmt.Errorf("the %s at line %d has no effect in this file, which is for %s: move it to its own file", label, s.began, s.kinds[0])
	case kindOf(label) == Key && Encode(s.blocks, Key) != nil:
		return fmt.Errorf("line %d begins a second key: keep only one", s.began)
	default:
		s.blocks = append(s.blocks, &pem.Block{Type: label, Bytes: der})
	}
	s.label = ""
	return nil
}

func (s *scanner) unfinished() error {
	return fmt.Errorf("the %s at line %d has no END line: copy it again", s.label, s.began)
}

func (s *scanner) stray() error {
	return fmt.Errorf("line %d is part of a block whose BEGIN line is missing or damaged: copy the block again", s.line)
}

func (s *scanner) encrypted() error {
	return fmt.Errorf("the key at line %d has a passphrase: remove that with openssl pkey", s.began)
}
