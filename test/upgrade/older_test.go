//go:build upgrade && older

package upgrade

import (
	"strings"
	"time"

	"veche/internal/dev/testbed"
	"veche/test/internal/releases"
)

// origins are the releases from which the tests roll. Release 0ad6395 needs a full stop.
var origins = releases.Since("a1b0932")

// statusLeadsBack checks that the data have format 3, and that status names release a1b0932 exactly
// if a member runs it and its last day is not over.
func (s *servers) statusLeadsBack(runs bool) {
	s.Helper()
	usable := func() bool { return runs && time.Now().Before(time.Date(2027, time.January, 10, 0, 0, 0, 0, time.UTC)) }
	before := usable()
	out := s.run(current, "status", "--endpoints", testbed.Endpoints(s.Members...))
	if named := strings.Contains(out, "a1b0932"); !strings.Contains(out, "data format 3:") || named != before && named != usable() {
		s.Fatalf("veche status says:\n%s", out)
	}
}
