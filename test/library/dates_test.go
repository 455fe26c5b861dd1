package library

import (
	"log/slog"
	"testing"
	"time"

	"veche"
)

// Members start on any date. The low 32 bits of the time in milliseconds wrap on 2027-01-10,
// and every 49.7 days.
func TestOpen_AfterDaysAndMonths(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		for _, day := range []int{9, 11, 12, 45, 46, 400, 401, 12 * 366} {
			<-time.After(time.Until(time.Date(2027, time.January, day, 12, 0, 0, 0, time.UTC)))
			for name := range w.Peers() {
				n, err := veche.Open("data", name, w.Peers(), &register{}, veche.Config{Test: w.Member(name), Logger: slog.New(slog.DiscardHandler)})
				if err != nil {
					t.Fatalf("on day %d of 2027: %v", day, err)
				}
				w.n[name] = n
			}
			if _, err := w.n["a"].Propose(t.Context(), []byte("x")); err != nil {
				t.Fatal(err)
			}
			for _, n := range w.n {
				if err := n.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}
