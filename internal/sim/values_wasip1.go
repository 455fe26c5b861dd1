package sim

import "veche/internal/consensus/replica"

// The browser runs no seeds, and must not link what package values imports.

type (
	spill      struct{ on bool }
	nodeValues struct{}
)

func (*spill) value(id uint64) []byte               { return valueBytes(id) }
func (nodeValues) clone() nodeValues                { return nodeValues{} }
func (*World) spillValues(*Rand) bool               { return false }
func (*World) keepOnDisk(int, *replica.GroupConfig) {}
func (*World) valuesTurn()                          {}
func (*World) checkValue(int, []byte)               {}
func (*World) garbageEnds()                         {}
