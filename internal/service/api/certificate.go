package api

import "time"

// CertificateReport is a certificate that a member depends on.
type CertificateReport struct {
	File    string    `json:"file"`
	Kind    string    `json:"kind"` // own, self-signed, chain or authority
	Subject string    `json:"subject"`
	Start   time.Time `json:"start"`
	Expiry  time.Time `json:"expiry"`
	// Due means that it is not valid, or near its end, by the member's clock. The member then has a warning.
	Due bool `json:"due,omitempty"`
}
