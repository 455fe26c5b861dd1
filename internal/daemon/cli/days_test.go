package cli

import (
	"strings"
	"testing"
	"time"
)

// Goal: a period or a wait may have days and weeks besides Go's units. Any other text gets an example.
func TestLongDuration_TakesDaysAndWeeks(t *testing.T) {
	const day, refused = 24 * time.Hour, 0
	for text, want := range map[string]time.Duration{
		"1d": day, "1w": 7 * day, "2w3d": 17 * day, "1d12h": 36 * time.Hour, "0.5d": 12 * time.Hour, "0.1d": day / 10,
		"24h": day, "90s": 90 * time.Second, "-1d": -day,
		"1": refused, "d": refused, "1day": refused, "1.2.3d": refused, "1 d": refused, "1y": refused, "": refused,
		"99999999w": refused, strings.Repeat("9", 400) + "d": refused,
	} {
		var p LongDuration
		if err := p.Set(text); time.Duration(p) != want || (err != nil) != (want == refused) {
			t.Errorf("%q is %v, want %v: %v", text, time.Duration(p), want, err)
		} else if err != nil && !strings.Contains(err.Error(), "like 10m, 1d or 1w") {
			t.Errorf("%q gets %v", text, err)
		}
	}
}
