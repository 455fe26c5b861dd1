package zkauth

import (
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"unicode/utf16"
)

// keywords are the names of attributes in RFC 2253 §2.3. Java prints all others as numbers, also that of an e-mail address.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

type attributeSET []attribute // package asn1 reads the end of the name

var errSubject = errors.New("the subject of its certificate cannot be read")

// Subject returns a name in DER as Java's X500Principal.getName does. That is its identity in ZooKeeper's ACLs.
// Package pkix has other keywords and other escapes.
func Subject(der []byte) (string, error) {
	var sets []attributeSET
	if rest, err := asn1.Unmarshal(der, &sets); err != nil || len(rest) > 0 {
		return "", errSubject
	}
	var parts []string
	for _, set := range slices.Backward(sets) {
		var all []string
		for _, a := range set {
			all = append(all, a.String())
		}
		parts = append(parts, strings.Join(all, "+"))
	}
	return strings.Join(parts, ","), nil
}

func (a *attribute) String() string {
	keyword, known := keywords[a.Type.String()]
	if !known {
		keyword = a.Type.String()
	}
	if text, isText := a.text(); known && isText {
		return keyword + "=" + escape(text)
	}
	return keyword + "=#" + hex.EncodeToString(a.Value.FullBytes)
}

// text returns the value, and whether Java takes it for a text.
func (a *attribute) text() (string, bool) {
	b := a.Value.Bytes
	switch int(a.Value.FullBytes[0]) {
	case asn1.TagPrintableString, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagUTF8String:
		return string(b), true
	case asn1.TagT61String:
		return latin1(b), true
	case asn1.TagBMPString:
		var units []uint16
		for ; len(b) >= 2; b = b[2:] {
			units = append(units, uint16(b[0])<<8|uint16(b[1]))
		}
		return string(utf16.Decode(units)), len(b) == 0
	}
	return "", false
}

func escape(text string) string {
	const blank = " \r"
	var b strings.Builder
	first, end := len(text)-len(strings.TrimLeft(text, blank)), len(strings.TrimRight(text, blank))
	for i := range len(text) {
		switch c := text[i]; {
		case c == 0:
			b.WriteString(`\00`)
		case i < first || i >= end || strings.IndexByte(`,=+<>#;"\`, c) >= 0:
			b.Write([]byte{'\\', c})
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}
