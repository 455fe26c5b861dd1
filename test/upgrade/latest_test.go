//go:build upgrade && !older

package upgrade

import "veche/test/internal/releases"

// origins are the releases from which the tests roll. Besides the latest, they are those from which an upgrade
// brings the features of levels 5 and 6, since tests of these features name a98f0ad and 70d586e7.
var origins = releases.Since("a98f0ad")
