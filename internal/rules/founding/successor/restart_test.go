package successor

import "testing"

// Goal: only a restart of all voters raises the tokens, and one wrong clock does not choose the date.
func TestRestartDate_IsThatOfAQuorum(t *testing.T) {
	for _, c := range []struct {
		name   string
		began  []Date
		listed int
		want   Date
	}{
		{"all have started", []Date{12, 10, 11}, 3, 11},
		{"a clock is ahead", []Date{9999, 10, 11}, 3, 11},
		{"it is ahead, and a voter is down", []Date{9999, 10}, 3, 10},
		{"a clock is behind", []Date{1, 10, 11}, 3, 10},
		{"two of five are ahead", []Date{9999, 10, 9999, 11}, 5, 11},
		{"a rolling deploy", []Date{10, 11, 0}, 3, 0},
		{"an old cluster that its list has outgrown", []Date{10}, 3, 0},
		{"a lone voter", []Date{10}, 1, 10},
	} {
		if got := RestartDate(c.began, c.listed); got != c.want {
			t.Errorf("%s: the date is %d, want %d", c.name, got, c.want)
		}
	}
}
