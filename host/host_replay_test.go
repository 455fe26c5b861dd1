package host

import (
	"testing"
	"testing/synctest"

	"veche/wal"
)

// The replay needs no quorum, includes the command just before a stop, and ends before an entry
// that crashes the process. No virtual time passes between that command and the stop.
func TestReplayed_WithoutOtherMembers(t *testing.T) {
	for _, c := range []struct {
		members, applied int
		held             bool
	}{{1, 1, false}, {3, 1, false}, {1, 0, true}, {3, 0, true}} {
		synctest.Test(t, func(t *testing.T) {
			v := newTown(t, c.members, nil)
			v.startAll()
			s := v.leader(t.Context())
			r, err := s.h.Propose(t.Context(), []byte("last"))
			if err == nil && c.held {
				err = s.log.NoteAttempt(wal.Attempt{First: r.Index, Last: r.Index})
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range v.seats {
				v.stop(s)
			}
			v.start(s)
			<-s.h.Replayed()
			if n, b := times(s.h, "last"), s.h.Brief(); n != c.applied || b.Replaying != c.held {
				t.Errorf("%+v: applied %d times, and %+v", c, n, b)
			}
		})
	}
}
