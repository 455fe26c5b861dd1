package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
)

// Goal: the status and the metrics show who holds the witness, how much cover is left, and how long a candidate waits.
// The variable stands in for the flag.
func TestWitness_IsShown(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		k, a, b := bed.AddKubernetes(), bed.Add("a"), bed.Add("b")
		metrics := func(m *testbed.Member) string { return fmt.Sprint(m.IP, ":9100") }
		shows := func(m *testbed.Member, lines ...string) {
			bed.Helper()
			bed.Until(fmt.Sprint(m, " shows ", lines), func() bool {
				page := plainPage(bed, metrics(m), "/metrics")
				for _, line := range lines {
					if !strings.Contains(page, "\nveche_witness_"+line) {
						return false
					}
				}
				return true
			})
		}
		start := func(m *testbed.Member) {
			k.AddPod(m, testbed.Pod{})
			m.Env = []string{"VECHE_WITNESS=" + strings.TrimPrefix(k.Witness(), "--witness=")}
			m.Elect("--data-dir="+m.Dir(), "--listen-peer="+m.PeerAddr(), "--listen-metrics="+metrics(m))
		}
		start(a)
		bed.AwaitReady(a)
		shows(a, "held 1", "cover_seconds 10.", "timeout_seconds 12", "wait_seconds 0")
		awaitSaying(bed, a, "status", "a holds the Lease object kubernetes:job", "the last renewal lasts for another")

		k.Cut(a)
		b.Cut(a)
		start(b)
		shows(b, "held 0", "cover_seconds 0", "wait_seconds 11.")
		bed.Pass(11 * time.Second)
		shows(a, "held 0", "cover_seconds 0")
		awaitSaying(bed, a, "status", "the Lease object was not renewed in time, so the cluster does not serve")
		if code, _ := runAt(bed, a, "status"); code != statusNoLeader {
			bed.Errorf("the status of a cluster without cover is %d", code)
		}
	})
}
