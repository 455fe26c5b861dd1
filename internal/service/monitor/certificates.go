package monitor

import (
	"slices"
	"time"

	"veche/internal/service/api"
	"veche/internal/sys/keyfile"
)

// validities returns the certificates of all ports.
func (s *Monitor) validities() []keyfile.Validity {
	return keyfile.ByExpiry(append(s.cfg.Keys.Validities(), s.cfg.PeerKeys.Validities()...))
}

// addCertificates adds the certificates and their warnings to a report.
func (s *Monitor) addCertificates(r *api.StatusReport) {
	for _, v := range s.validities() {
		warning := v.Warning(time.Now())
		if warning != "" {
			r.Warnings = append(slices.Clip(r.Warnings), warning)
		}
		r.Certificates = append(r.Certificates, api.CertificateReport{
			File: v.File, Kind: string(v.Place), Subject: v.Subject, Start: v.Start, Expiry: v.Expiry, Due: warning != "",
		})
	}
}

func (g gatherer) certificates(all []keyfile.Validity) {
	for _, v := range all {
		g.gauge("veche_certificate_expiry_timestamp_seconds", "When a certificate that this member depends on expires, in seconds since 1970.",
			float64(v.Expiry.Unix()), "file", v.File, "kind", string(v.Place), "subject", v.Subject)
		g.gauge("veche_certificate_start_timestamp_seconds", "When a certificate that this member depends on became valid, in seconds since 1970.",
			float64(v.Start.Unix()), "file", v.File, "kind", string(v.Place), "subject", v.Subject)
	}
}
