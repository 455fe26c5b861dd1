//go:build upgrade && !older

package upgrade

import "veche/test/internal/releases"

// origins are the releases from which the tests roll. Release a98f0ad is the latest with a lower feature level than this tree.
var origins = releases.Since("a98f0ad")
