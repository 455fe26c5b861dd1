package daemon

import (
	"math"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
)

// The log gets no more than its share, whatever was set, and snapshots come early enough for that.
func TestLimitLog_KeepsToItsShare(t *testing.T) {
	for _, c := range []struct {
		share         int64
		args          string
		log, snapshot cli.ByteSize
	}{
		{math.MaxInt64, "", 2 << 30, 64 << 20},
		{1 << 30, "", 1 << 30, 64 << 20},
		{80 << 20, "", 80 << 20, 30 << 20},
		{1 << 20, "", leastLogBytes, leastLogBytes / 8 * 3},
		{80 << 20, "--max-log-bytes 3GiB --snapshot-bytes 1GiB", 80 << 20, 30 << 20},
		{80 << 20, "--max-log-bytes 2MiB --snapshot-bytes 1MiB", 2 << 20, 1 << 20},
	} {
		cfg, err := configure(t, append([]string{"--name", "n1"}, strings.Fields(c.args)...), nil, "")
		if err != nil {
			t.Fatal(err)
		}
		if cfg.limitLog(c.share); cfg.MaxLogBytes != c.log || cfg.SnapshotBytes != c.snapshot {
			t.Errorf("with a share of %d and %q: %d and %d", c.share, c.args, cfg.MaxLogBytes, cfg.SnapshotBytes)
		}
	}
}

// Goal: the ballast gives way to much history, and returns when little is left. One for benchmarks stays.
func TestBallast_GivesWayToHistory(t *testing.T) {
	b, used := newBallast(1<<20*64, 0), newBallast(0, 4096)
	for _, step := range []struct {
		history, want int64
		dropped       bool // each time costs a collection
	}{
		{0, 1 << 20, false}, {ballastBytes + 1, 0, true}, {ballastBytes + 2, 0, false}, {ballastBytes / 2, 0, false},
		{0, 1 << 20, false},
	} {
		if dropped := b.fit(step.history); dropped != step.dropped {
			t.Errorf("with %d bytes of history, the ballast is reported as dropped: %v", step.history, dropped)
		}
		if used.fit(step.history); int64(len(b.bytes)) != step.want || len(used.bytes) != 4096 {
			t.Errorf("with %d bytes of history, the ballasts have %d and %d", step.history, len(b.bytes), len(used.bytes))
		}
	}
}
