package library

import (
	"testing"
	"time"
)

// Members start on any date. The low 32 bits of the time in milliseconds wrap on 2027-01-10,
// and every 49.7 days.
func TestOpen_AfterDaysAndMonths(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		for _, day := range []int{9, 11, 12, 45, 46, 400, 401, 12 * 366} {
			<-time.After(time.Until(time.Date(2027, time.January, day, 12, 0, 0, 0, time.UTC)))
			t.Logf("day %d of 2027", day)
			found(w)
			for _, n := range w.Nodes {
				if err := n.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}
