package compat

import (
	"encoding/json"
	"testing"

	"veche/internal/rules/termhistory"
	"veche/test/internal/releases"
)

// Goal: today's members read each key of a release's history, and write one that the release reads.
// Method: writing the term again must give the same key and value.
func TestHistory_IsReadAndWrittenAsReleased(t *testing.T) {
	for _, r := range releases.Since("ff59c225") {
		var records map[string]string
		check(t, json.Unmarshal([]byte(text(t, fixture(t, r.Commit+"/voters-edited"), "records.json")), &records))
		reasons := map[termhistory.Reason]bool{}
		for key, value := range records {
			term, ok := termhistory.ParseRecord([]byte(key), []byte(value))
			if k, v := term.Record(); !ok || string(k) != key || string(v) != value {
				t.Errorf("%s=%q is read as %+v, and written as %s=%q", key, value, term, k, v)
			}
			reasons[term.Reason] = true
		}
		for _, want := range []termhistory.Reason{"", termhistory.Finished, termhistory.Failed, termhistory.Died} {
			if !reasons[want] {
				t.Errorf("%s has no term with the reason %q", r.Commit, want)
			}
		}
	}
}
