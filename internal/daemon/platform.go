package daemon

import (
	"time"

	"veche/internal/sys/network"
)

// Platform returns the dial function and the clock for the server. Each is nil on the real machine.
func (n *Node) Platform() (network.DialFunc, func() time.Duration) {
	return n.m.cfg.Platform.Dial(), n.m.cfg.Platform.Clock
}
