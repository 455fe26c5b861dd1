package library

import (
	"strings"
	"testing"

	"veche"
)

// A new member that was first opened without its invitation is told to empty its directory, and
// then joins.
func TestOpen_InvitationAfterAMistakenStart(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		found(w)
		invitation, err := w.Nodes["a"].Add(t.Context(), "d", "d:1")
		if err != nil {
			t.Fatal(err)
		}
		w.OpenIn("data", "d", map[string]string{"a": "a:1", "d": "d:1"}, &register{}, veche.Config{})
		cfg := veche.Config{Invitation: invitation}
		if _, err := w.TryOpen("data", "d", nil, &register{}, cfg); err == nil || !strings.Contains(err.Error(), "empty directory") {
			t.Fatalf("Open returns %v", err)
		}
		propose(t, w.OpenIn("empty", "d", nil, &register{}, cfg), "")
	})
}
