package main

import (
	"fmt"
	"slices"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/service/api"
)

// certificateDue reports whether a member warns of one of its certificates.
func (s *statusSurvey) certificateDue() bool {
	return slices.ContainsFunc(s.members, func(v view.Member) bool {
		return v.Report != nil && slices.ContainsFunc(v.Report.Certificates, func(c api.CertificateReport) bool { return c.Due })
	})
}

// certificateFact returns a sentence on the next certificate to expire, or "" if there is none.
func (s *statusSurvey) certificateFact(now time.Time) (text string) {
	var next time.Time
	for _, v := range s.members {
		if v.Report == nil {
			continue
		}
		for _, c := range v.Report.Certificates {
			if c.Expiry.After(now) && (text == "" || c.Expiry.Before(next)) {
				next = c.Expiry
				text = fmt.Sprintf("the next certificate expires in %s, at %s: %s of %s", spanText(next.Sub(now)), next.Format(time.RFC3339), cli.Printable(c.File), v.Label())
			}
		}
	}
	return text
}

// spanText spells a time that may be years long, rounded down.
func spanText(d time.Duration) string {
	switch hours := int(d.Hours()); {
	case hours >= 48:
		return fmt.Sprintf("%d days", hours/24)
	case hours >= 2:
		return fmt.Sprintf("%d hours", hours)
	}
	return d.Truncate(time.Second).String()
}
