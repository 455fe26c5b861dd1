package main

import (
	"fmt"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/service/api"
)

// witness returns the report of the member with the most cover, or nil.
func (s *statusSurvey) witness() (w *api.WitnessReport) {
	for _, v := range s.members {
		if r := v.Report; r != nil && r.Witness != nil && (w == nil || r.Witness.Cover > w.Cover) {
			w = r.Witness
		}
	}
	return w
}

// uncovered reports whether the cluster holds a witness, and has no cover.
func (s *statusSurvey) uncovered() bool {
	w := s.witness()
	return w != nil && w.Holder != "" && w.Cover == 0
}

// witnessFacts are sentences about the witness of a cluster that has one.
func (s *statusSurvey) witnessFacts() []string {
	w := s.witness()
	if w == nil {
		return nil
	}
	span := func(ms int64) time.Duration { return (time.Duration(ms) * time.Millisecond).Round(time.Second / 10) }
	name, holder := cli.Printable(w.Name), cli.Printable(w.Holder)
	switch {
	case holder == "":
		return []string{fmt.Sprintf("nobody renews the Lease object %s, since some members run without --witness",
			name)}
	case w.Cover > 0:
		const format = "%s holds the Lease object %s; the last renewal lasts for another %v, and the timeout is %v"
		return []string{fmt.Sprintf(format, holder, name, span(w.Cover), span(w.Timeout))}
	}
	text := fmt.Sprintf("the Lease object was not renewed in time, so the cluster does not serve; %s should "+
		"renew %s", holder, name)
	if w.Founds > 0 {
		text += fmt.Sprintf("; unless it does, a new cluster is bootstrapped in %v", span(w.Founds))
	}
	if w.Failure != "" {
		return []string{text, "the latest request to it has failed: " + cli.Printable(w.Failure)}
	}
	return []string{text}
}
