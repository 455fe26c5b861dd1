//go:build lab

package sim

import "veche/raft"

// LabBuild reports whether this program can leave rules out.
const LabBuild = true

func (l Lab) leaveOut(c *raft.Config) { c.Lab = raft.Lab(l) }
