package election

import "testing"

// Goal: only an application that ends itself gets a respite. It is short unless the kernel would end a frozen one, and
// many terms are lost. Method: terms are stopping at 1 s, and one may be released at 3 s.
func TestRespite_OnlyForAnApplicationThatEndsItself(t *testing.T) {
	for name, c := range map[string]struct {
		endsItself string
		terms      int
		releases   bool
		want       Time
	}{
		"cannot end itself":    {"", 100, true, 0},
		"has fallen silent":    {"1", 100, false, 1100 * ms},
		"releases":             {"1", 100, true, 3100 * ms},
		"timer and one term":   {EndsByTimer, 1, false, 1707 * ms},
		"timer and many terms": {EndsByTimer, 100, false, 2400 * ms},
		"timer at the limit":   {EndsByTimer, 10_000, true, 5200 * ms},
	} {
		r := Respite{TTL: 7000 * ms, Grace: 700 * ms, EndsItself: c.endsItself}
		for range c.terms {
			r.Stopping(1000 * ms)
		}
		if c.releases {
			r.Released(3000 * ms)
		}
		if got := r.Until(); got != c.want {
			t.Errorf("%s: the respite ends at %d ms, want %d", name, got/ms, c.want/ms)
		}
	}
}
