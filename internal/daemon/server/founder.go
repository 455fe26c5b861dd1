package server

import (
	"crypto/sha256"
	"encoding/binary"

	"veche/raft"
)

// FounderID returns a founder's id: the first 64 bits of SHA-256 over its name. All
// founders compute it alike. It is never 0.
func FounderID(name string) raft.NodeID { return raft.NodeID(max(1, digest64("member", name))) }

// TokenID returns the number that represents a cluster's token in connections.
func TokenID(token string) uint64 { return digest64("token", token) }

// digest64 returns 64 bits of SHA-256 over a text of some kind.
func digest64(kind, text string) uint64 {
	sum := sha256.Sum256([]byte("veche " + kind + " " + text))
	return binary.BigEndian.Uint64(sum[:8])
}
