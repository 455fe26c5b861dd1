package library

import (
	"log/slog"
	"strings"
	"testing"

	"veche"
)

// A new member that was first opened without its invitation is told to empty its directory, and
// then joins.
func TestOpen_InvitationAfterAMistakenStart(t *testing.T) {
	virtual(t, func(t *testing.T, w *trio) {
		w.all(t)
		invitation, err := w.n["a"].Add(t.Context(), "d", "d:1")
		if err != nil {
			t.Fatal(err)
		}
		w.open(t, "d", map[string]string{"a": "a:1", "d": "d:1"}, &register{})
		_ = w.n["d"].Close(t.Context())
		cfg := veche.Config{Invitation: invitation, Test: w.Member("d"), Logger: slog.New(slog.DiscardHandler)}
		if _, err := veche.Open("data", "d", nil, &register{}, cfg); err == nil || !strings.Contains(err.Error(), "empty directory") {
			t.Fatalf("Open returns %v", err)
		}
		if w.n["d"], err = veche.Open("empty", "d", nil, &register{}, cfg); err != nil {
			t.Fatal(err)
		}
		if _, err := w.n["d"].Propose(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
	})
}
