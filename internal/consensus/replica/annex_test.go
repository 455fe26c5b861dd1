package replica

import (
	"errors"
	"io"
	"io/fs"
	"testing"

	"veche/raft"
)

// refusingAnnex is the Annex of a member that cannot keep what a file refers to.
type refusingAnnex struct{}

var errNoAnnex = errors.New("there is no annex")

func (refusingAnnex) Checkpoint(raft.Level) func(io.Writer) error   { return new(tally).Snapshot() }
func (refusingAnnex) Due(raft.Level) bool                           { return false }
func (refusingAnnex) Lacking(io.Reader, Outgoing) (Borrower, error) { return nil, errNoAnnex }
func (refusingAnnex) Lend() Lender                                  { return nil }

// Goal: a file that the Annex refuses does not become a snapshot, so the member can still start.
// Method: a laggard with such an Annex tries several times, and then restarts without it.
func TestFetch_RefusedByTheAnnex(t *testing.T) {
	w, f, gap := behind(t, short)
	f.keeper.Annex, *gap = refusingAnnex{}, false
	refusals := 0
	w.kept = func(_ *node, k *SnapshotWork) {
		if errors.Is(k.err, errNoAnnex) {
			refusals++
		}
	}
	if !w.run(60*raft.Second, func() bool { return refusals == 3 }) {
		t.Fatalf("%d refusals", refusals)
	}
	if _, err := f.log.OpenSnapshot(1, f.group.fetch.want.Index); !errors.Is(err, fs.ErrNotExist) || f.group.core.Status().Snapshot != 0 {
		t.Errorf("the member has a snapshot, or %v", err)
	}
	w.crash(f)
	w.boot(f)
	w.caughtUp(f)
}

// roundsAnnex lacks 3 rounds of 10 bytes, and lends any.
type roundsAnnex struct {
	refusingAnnex
	written, finished int
}

func (a *roundsAnnex) Lacking(io.Reader, Outgoing) (Borrower, error) {
	return round{a, a.finished < 2}, nil
}
func (a *roundsAnnex) Lend() Lender { return round{} }

type round struct {
	a       *roundsAnnex
	partial bool
}

func (round) Size() uint64                              { return 10 }
func (round) Request(uint64, uint32) []byte             { return []byte{0} }
func (r round) Write(data []byte) error                 { r.a.written += len(data); return nil }
func (r round) Finish() error                           { r.a.finished++; return nil }
func (r round) Partial() bool                           { return r.partial }
func (round) Read(_ []byte, length int) ([]byte, error) { return make([]byte, length), nil }
func (round) Release()                                  {}

// Goal: a file becomes a snapshot only after the last round of its Annex. Method: count.
func TestFetch_AnnexInRounds(t *testing.T) {
	w, f, gap := behind(t, short)
	a := &roundsAnnex{}
	f.keeper.Annex, w.leader().keeper.Annex, *gap = a, a, false
	if w.caughtUp(f); a.written != 30 || a.finished != 3 {
		t.Errorf("%d bytes in %d rounds", a.written, a.finished)
	}
}
