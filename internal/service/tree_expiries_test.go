package service

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"veche/internal/state/znode"
)

// expiriesOf returns the lines that wait for the log.
func expiriesOf(vs *Visits) string {
	var text strings.Builder
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	vs.expiries.run(ctx, slog.New(slog.NewTextHandler(&text, nil)))
	return text.String()
}

// Goal: the state machine does not wait for a log that takes nothing. 100,000 lines are kept, and those beyond the limit are counted.
func TestExpiries_OutlastABlockedLog(t *testing.T) {
	const all = 150_000
	vs, o := newVisits(), &znode.Outcome{Expired: []znode.Expiry{{Session: 1, Nodes: 1, Paths: []string{"/workers/w-0000000001"}}}}
	for range all {
		vs.applied(nil, o, false)
	}
	kept := len(vs.expiries.waiting)
	for range kept - 1 {
		vs.expiries.take()
	}
	if text := expiriesOf(vs); kept < 100_000 || !strings.HasSuffix(text, fmt.Sprintf("omitted=%d\n", all-kept)) || vs.expiries.bytes != 0 {
		t.Errorf("%d lines were kept, and the last are %q", kept, text)
	}
}

// Goal: a snapshot leaves no visit of a session that has ended or moved, and the log tells of that end, and of an expiry after a restore.
func TestExpiries_AfterASnapshotAndARestore(t *testing.T) {
	const ended, stayed, moved = -1, 2, 3
	vs, tree := newVisits(), znode.New(0)
	for _, id := range []int64{ended, stayed, moved} {
		vs.Add(&Visit{Owner: znode.Owner{Session: id, Attachment: 1}, Address: "here"})
	}
	for _, id := range []int64{stayed, moved, moved} {
		tree.Attach(&znode.Command{Owner: znode.Owner{Session: id}, Hash: [32]byte{1}})
	}
	vs.restored(tree)
	if text := expiriesOf(vs); len(vs.bySession) != 1 || vs.Report(stayed) == nil || !strings.HasSuffix(text, "behind\" session=0xffffffffffffffff client=here\n") {
		t.Errorf("the visits are %v, and the log has %q", vs.bySession, text)
	}
	tree.Raise(1)
	tree.ExpireSession(stayed, 4000)
	vs.applied(tree, tree.TakeOutcome(), false)
	if text := expiriesOf(vs); len(vs.bySession) != 0 || !strings.Contains(text, "after a restore") {
		t.Errorf("the visits are %v, and the log has %q", vs.bySession, text)
	}
}
