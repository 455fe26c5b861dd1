package veche

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"veche/host"
)

// grow founds a cluster at the member a, which then invites others.
func grow(w *cluster, others []string) {
	a := w.Open("a", nil, Config{Found: true})
	for _, name := range others {
		invitation, err := a.Add(w.T.Context(), name, name+":1")
		succeed(w.T, err)
		w.Open(name, nil, Config{Invitation: invitation})
	}
}

// Goal: Found, left in a program, begins no second cluster after a lost directory, whether the
// first has a leader or not. Method: a cluster grows from one member, which returns empty, twice.
func TestFound_NotBesideAnEarlierCluster(t *testing.T) {
	for _, others := range [][]string{{"b", "c"}, {"b"}} {
		bed.Virtual(t, "a", func(t *testing.T, w *cluster) {
			grow(w, others)
			<-time.After(5 * time.Second)
			w.Member("a").Crash()
			w.Close("a")
			<-time.After(10 * time.Second)
			for range 2 {
				a := w.OpenIn("empty", "a", w.Peers, nil, Config{Found: true})
				err := a.Lead(t.Context(), func(context.Context, Term) error { return errors.New("a job runs") })
				if !errors.Is(err, host.ErrOtherDisk) || !strings.Contains(err.Error(), "add it again") {
					t.Errorf("beside %v: %v", others, err)
				}
			}
		})
	}
}
