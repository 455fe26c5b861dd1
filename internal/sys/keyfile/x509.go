package keyfile

import (
	"crypto/x509"
	"errors"
	"fmt"
)

// Certificates returns the certificates of a PEM file, which must have at least one, and no other
// blocks.
func Certificates(file []byte) ([]*x509.Certificate, error) {
	blocks, err := Blocks(file, Certificate)
	if err != nil {
		return nil, err
	}
	if len(blocks) == 0 {
		return nil, errors.New("there is no certificate in PEM form")
	}
	certs := make([]*x509.Certificate, len(blocks))
	for k, b := range blocks {
		if certs[k], err = x509.ParseCertificate(b.Bytes); err != nil {
			return nil, fmt.Errorf("certificate %d: %w", k+1, err)
		}
	}
	return certs, nil
}
