package etcdapi

import (
	"slices"
	"testing"
	"time"
)

// Goal: a client that keeps coming back to a useless member is soon sent away again, but a crowd causes only a hundred
// handshakes a second. A watch stays in the end for long enough to learn that there is no other member.
func TestKeptFor_PacesHangUps(t *testing.T) {
	for _, x := range []struct {
		crowd   int
		watches bool
		want    []float64
	}{
		{1, false, []float64{0, 0.25, 0.5, 0.75, 1}},
		{1000, false, []float64{0, 10, 20}},
		{1, true, []float64{0, 0.25, 1.25, 6.25, 11.25}},
		{1000, true, []float64{0, 10, 20}},
	} {
		var got []float64
		for now, connected := time.Duration(0), -time.Hour; len(got) < len(x.want); now += 50 * time.Millisecond {
			if now-connected >= keptFor(x.crowd, x.watches, connected) {
				got, connected = append(got, now.Seconds()), now
			}
		}
		if !slices.Equal(got, x.want) {
			t.Errorf("in %+v, connections end after %v s", x, got)
		}
	}
}
