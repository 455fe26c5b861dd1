//go:build faults && linux

package volumes

import (
	"strings"
	"testing"

	"veche/internal/dev/testbed"
)

// electAll starts a listed voter of veche elect on each volume.
func (w *world) electAll() {
	var peers []string
	for _, m := range w.Members {
		peers = append(peers, m.Name+"="+m.PeerAddr())
	}
	for _, m := range w.Members {
		m.Flags = nil
		m.Elect("--peers="+strings.Join(peers, ","), "--listen-client="+m.ClientAddr())
	}
}

// holdTerms lets a member win some terms, each of which adds 30 KB to the history.
func holdTerms(m *testbed.Member, terms int) {
	for range terms {
		token := m.App().Win("job", strings.Repeat("x", 30_000))
		m.App().Say("withdraw job")
		m.App().Say("done job %d", token)
	}
}

// Goal: voters on the smallest volumes restart and elect while other files keep all of those full.
func TestVoters_ElectOnFullVolumes(t *testing.T) {
	for _, d := range []disk{{"tmpfs", 64}, {"ext4", 64}} {
		t.Run(d.kind, func(t *testing.T) {
			w := newWorld(t, testbed.Options{}, d, d, d)
			w.electAll()
			for _, m := range w.Members {
				holdTerms(m, 1)
				w.Until("it has its reserve", func() bool { return m.DiskUsed() >= 14<<20 })
			}
			for i := range 9 {
				m := w.Members[i%3]
				m.Kill()
				for _, m := range w.Members {
					w.check(w.fillVolume(m))
				}
				m.Start()
				holdTerms(m, 50)
			}
		})
	}
}
