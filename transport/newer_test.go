//go:build system

package transport

import (
	"strings"
	"testing"
)

// A message of a later version closes the connection, and is logged once with its cause.
func TestBytes_NewerMessageIsLogged(t *testing.T) {
	var log journal
	n := startNode(t, 1, "", func(c *Config) { c.Logger = log.warnings() })
	n.SetPeer(9, n.addr) // a member, since all strangers share one line
	hello := appendHello(nil, &Hello{Cluster: testCluster, From: 9, To: 1, Boot: 5, Incarnation: 900, Lane: LaneControl})
	payload := frameOf(heartbeat(9, 1, 1))[frameHeader:]
	payload[messageHeader] = 9 // the version
	for range 2 {
		awaitClosed(t, rawDial(t, n, hello, frameAround(payload)))
	}
	if text := strings.Join(log.take(), ""); strings.Count(text, "newer release") != 1 || n.Stats().Malformed != 2 {
		t.Errorf("%d malformed; logged %q", n.Stats().Malformed, text)
	}
}
