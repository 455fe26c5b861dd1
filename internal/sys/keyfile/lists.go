package keyfile

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"
)

// NoLists is a file that has no list on purpose. A failed copy leaves an empty one.
const NoLists = "# No certificate is revoked.\n"

// Lists returns all revocation lists of a file in PEM or DER. Only an empty file and NoLists have none.
func Lists(file []byte) ([]*x509.RevocationList, error) {
	encoded, err := splitLists(file)
	if err != nil {
		return nil, err
	}
	lists := make([]*x509.RevocationList, len(encoded))
	for k, der := range encoded {
		if lists[k], err = x509.ParseRevocationList(der); err != nil {
			return nil, fmt.Errorf("list %d: %w", k+1, err)
		}
	}
	return lists, nil
}

// RevokedNumbers returns the serial numbers in all lists of a file in PEM or DER, which must have
// at least one list. It also reads version 1, which openssl writes by default and package x509 refuses.
func RevokedNumbers(file []byte) ([]*big.Int, error) {
	encoded, err := splitLists(file)
	if err != nil {
		return nil, err
	}
	if len(encoded) == 0 {
		return nil, errors.New("it is empty, which would make revoked certificates valid again: copy it again")
	}
	var numbers []*big.Int
	for k, der := range encoded {
		var list certificateList
		if _, err := asn1.Unmarshal(der, &list); err != nil {
			return nil, fmt.Errorf("list %d is damaged, or no revocation list: copy it again", k+1)
		}
		for _, r := range list.Signed.Revoked {
			numbers = append(numbers, r.Number)
		}
	}
	return numbers, nil
}

// certificateList is the beginning of each part of a list (RFC 5280 §5.1).
type certificateList struct {
	Signed struct {
		Version    int `asn1:"optional"`
		Algorithm  pkix.AlgorithmIdentifier
		Issuer     asn1.RawValue
		ThisUpdate time.Time
		NextUpdate time.Time                   `asn1:"optional"`
		Revoked    []struct{ Number *big.Int } `asn1:"optional"`
	}
	Algorithm pkix.AlgorithmIdentifier
	Signature asn1.BitString
}

// splitLists returns the DER of each list in a file. Several may follow each other, also within one
// PEM block; package x509 would ignore all but the first.
func splitLists(file []byte) (lists [][]byte, err error) {
	runs := [][]byte{file}
	if !isDER(file) {
		blocks, err := Blocks(file, Revocations)
		if err != nil {
			return nil, err
		}
		if len(blocks) == 0 && len(file) > 0 && strings.TrimSpace(string(Text(file)))+"\n" != NoLists {
			return nil, errors.New("there is no list in PEM form")
		}
		runs = nil
		for _, b := range blocks {
			runs = append(runs, b.Bytes)
		}
	}
	for _, rest := range runs {
		for len(bytes.TrimSpace(rest)) > 0 {
			var list asn1.RawValue
			if rest, err = asn1.Unmarshal(rest, &list); err != nil {
				return nil, fmt.Errorf("list %d is damaged: copy it again", len(lists)+1)
			}
			lists = append(lists, list.FullBytes)
		}
	}
	return lists, nil
}

// isDER reports whether a file begins with a sequence of at least 128 bytes, which is not valid
// UTF-8. Every signed list is that long.
func isDER(file []byte) bool {
	return len(file) > 1 && file[0] == 0x30 && file[1] >= 0x81 && file[1] <= 0x84
}
