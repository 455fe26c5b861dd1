package host

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"veche/internal/consensus/replica"
)

// Goal: both members log a long transfer now and then, but no short one, and none to a peer that has gone.
// Method: statuses at chosen times.
func TestLogTransfers_OnlyLongOnesThatProgress(t *testing.T) {
	var log strings.Builder
	var clock time.Duration
	h := &Host{log: slog.New(slog.NewTextHandler(&log, nil)), clocks: newClocks(false, func() time.Duration { return clock }), published: &published{}}
	began := h.Now()
	var l transferLog
	for _, x := range []struct {
		at    time.Duration
		bytes uint64
		want  string
	}{
		{time.Second / 2, 1, ""},
		{2 * time.Second, 2, "receiving loading sending"},
		{3 * time.Second, 3, ""},
		{8 * time.Second, 3, "receiving loading sending"},
		{14 * time.Second, 3, "receiving loading"},
	} {
		clock = x.at
		log.Reset()
		p := SnapshotProgress{Peer: 2, Bytes: x.bytes, Total: 9, Began: began}
		h.logTransfers(&l, &Status{Receiving: &p, Loading: &p, Serving: []SnapshotProgress{p}})
		var got []string
		for line := range strings.Lines(log.String()) {
			_, text, _ := strings.Cut(line, `msg="`)
			got = append(got, strings.Fields(text)[0])
		}
		if strings.Join(got, " ") != x.want {
			t.Errorf("after %v: want %q, got\n%s", x.at, x.want, &log)
		}
	}
}

// Goal: loading a snapshot counts as progress, and Stop ends it only for a state machine with an annex.
func TestLoading_ShowsProgressAndEndsWithStop(t *testing.T) {
	for annex, want := range map[replica.Annex]error{nil: nil, struct{ replica.Annex }{}: ErrStopped} {
		h := &Host{annex: annex, stop: make(chan struct{})}
		l := &loading{strings.NewReader("snapshot"), h, SnapshotProgress{Index: 7}}
		if _, err := l.Read(make([]byte, 4)); err != nil || h.loading.Load().Bytes != 4 || h.stall.loaded.Load() != 4 {
			t.Errorf("%v, %+v", err, h.loading.Load())
		}
		close(h.stop)
		if _, err := io.ReadAll(l); !errors.Is(err, want) {
			t.Errorf("after Stop: %v, want %v", err, want)
		}
	}
}
