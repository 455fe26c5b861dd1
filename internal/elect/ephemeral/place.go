package ephemeral

import (
	"crypto/sha256"
	"encoding/hex"

	"veche/internal/rules/founding/diskless"
)

// machine returns a name that all candidates on this machine have, or "". It is a hash, since the others only compare it.
func (n *Node) machine() string {
	id := n.cfg.Platform.MachineID()
	if id == "" {
		return ""
	}
	sum := sha256.Sum256([]byte("veche machine " + id))
	return hex.EncodeToString(sum[:8])
}

// logHuddle warns once if the loss of one machine would end the cluster.
func (n *Node) logHuddle(now diskless.Time) {
	if voters := n.rules.Huddled(now); voters != nil && !n.huddleLogged {
		n.huddleLogged = true
		n.log.Warn("a quorum of the voters runs on one machine, whose loss would end the cluster; run candidates "+
			"that can vote on at least three machines",
			"voters", names(&n.rules.View().Config, voters))
	}
}
