package veche

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"veche/raft"
)

// A backup or a request of a later release is refused, and its command stops the member.
func TestNode_MeetsALaterRelease(t *testing.T) {
	bed.Virtual(t, "a", func(t *testing.T, w *cluster) {
		n := w.Open("a", nil, Config{Found: true})
		if err := n.Restore(t.Context(), strings.NewReader("veche backup 2\n"+strings.Repeat("x", 100))); !errors.Is(err, raft.ErrNewer) {
			t.Errorf("the backup: %v", err)
		}
		first, err := n.host.Propose(t.Context(), []byte{entryEnd})
		if err != nil {
			t.Fatal(err)
		}
		answers := make(chan answer, 1)
		n.machine.waiting.Store(uint64(5), answers)
		if _, err := n.host.Propose(t.Context(), fmt.Appendf([]byte{entryRequest}, `{"ID":5,"Term":%d,"Demote":1}`, first.Term)); err != nil {
			t.Fatal(err)
		}
		if a := <-answers; !strings.Contains(a.Error, "newer release of Veche; upgrade a") {
			t.Errorf("the request: %q", a.Error)
		}
		if _, err := n.host.Propose(t.Context(), []byte{99}); err == nil || !errors.Is(n.host.Err(), raft.ErrNewer) {
			t.Errorf("the command: %v; the member: %v", err, n.host.Err())
		}
	})
}
