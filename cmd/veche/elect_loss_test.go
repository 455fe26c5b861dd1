package main

import (
	"testing"
	"time"

	"veche/internal/dev/testbed"
)

// Goal: a waiting candidate learns whether the master has released its term, or was lost.
func TestLoss_IsToldApartFromARelease(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		at, watcher := endpointsFlag(bed.Members...), bed.Add("watcher")
		watcher.Env = []string{"VECHE_LOSS=1"}
		waiting := watcher.Elect(at)
		for _, end := range []string{"released", "lost"} {
			master := bed.Add(end)
			token := master.Elect(at).Win(end)
			waiting.Say("campaign %s", end)
			for range 10 {
				waiting.Say("ask 0")
				master.App().Say("ask 0")
				bed.Pass(100 * time.Millisecond)
			}
			if end == "lost" {
				master.Cut(bed.Members...)
			} else {
				master.App().Say("withdraw %s", end)
				master.App().Say("done %s %d", end, token)
			}
			waiting.MustHear("vacant " + end)
			waiting.MustHear(end + " " + end)
		}
	})
}
