package repair

import (
	"strings"
	"testing"
	"time"
)

// A clock that is behind the data gets a warning, unless the operator has chosen the bump.
func TestRevisionBump_Check(t *testing.T) {
	for _, c := range []struct {
		bump           RevisionBump
		age            time.Duration
		warns, refused bool
	}{{0, time.Hour, false, false}, {0, -time.Hour, true, false}, {5e9, -time.Hour, false, false}, {-1, 0, false, true}, {1 << 60, 0, false, true}} {
		var out strings.Builder
		err := c.bump.check(&out, time.Now().Add(-c.age))
		if (err != nil) != c.refused || strings.Contains(out.String(), "--bump-revision") != c.warns {
			t.Errorf("%+v: %v, %q", c, err, out.String())
		}
	}
}
