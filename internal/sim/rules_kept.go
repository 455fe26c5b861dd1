//go:build !lab

package sim

import "veche/raft"

// LabBuild reports whether this program can leave rules out.
const LabBuild = false

func (Lab) leaveOut(*raft.Config) {}
