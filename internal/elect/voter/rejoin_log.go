package voter

import (
	"log/slog"
	"regexp"
	"strings"

	"veche/host"
)

// rejoinErrors matches the errors in the lines of ofRejoin. A member that was replaced is known only by its id.
var rejoinErrors = regexp.MustCompile(strings.Join([]string{
	regexp.QuoteMeta(host.ErrOtherDisk.Error()), regexp.QuoteMeta(host.ErrRemoved.Error()),
	regexp.QuoteMeta(host.ErrNotMember.Error()),
	"expected while one (of the two )?replaces the other", "asked for member [0-9a-f]{12,16} at an address",
}, "|"))

// ofRejoin reports whether a listed voter logs a line at each return of a voter. It says by itself what it does
// then, and ends with an error if it cannot return.
func ofRejoin(r slog.Record) (is bool) {
	r.Attrs(func(a slog.Attr) bool {
		is = a.Key == "err" && rejoinErrors.MatchString(a.Value.String())
		return !is
	})
	return is
}

// isOutdone reports whether a line has the host's general advice for an outage, while the voter has better.
func (c *setup) isOutdone(r slog.Record) bool {
	return c.listed.advised.Load() && strings.HasPrefix(r.Message, "this server knows no leader")
}
