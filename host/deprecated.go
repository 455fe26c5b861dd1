package host

import (
	"io"

	"veche/internal/consensus/replica"
	"veche/raft"
	"veche/wal"
)

// The parts of a Host, which release 0ad6395 exported for programs that take the turns
// themselves.
//
// Deprecated: Use [Start], or package vechetest for virtual time.
type (
	Applied      = replica.Applied
	Applier      = replica.Applier
	ApplyBatch   = replica.ApplyBatch
	Completion   = replica.Completion
	Effects      = replica.Effects
	Group        = replica.Group
	GroupConfig  = replica.GroupConfig
	Keeper       = replica.Keeper
	Request      = replica.Request
	SnapshotWork = replica.SnapshotWork
	Waiter       = replica.Waiter

	LoopResult  = replica.Result  // what a Waiter receives; it has the fields of Result
	LoopCapture = replica.Capture // the type of Applied.Capture; it has the fields of Capture
)

// Save saves the captured state as a snapshot file.
//
// Deprecated: A Host saves its snapshots itself.
func (c *Capture) Save(log *wal.Log) error {
	return (&replica.Capture{Group: c.Group, Base: c.Base, Write: c.Write}).Save(log)
}

// NewKeeper returns a Keeper of the snapshot files of log.
//
// Deprecated: Use [Start].
func NewKeeper(log *wal.Log) *Keeper { return replica.NewKeeper(log) }

// Loop drives the cores of groups, one turn at a time.
//
// Deprecated: Use [Start].
type Loop struct{ turns }

type turns = replica.Loop

// NewLoop returns a Loop without groups.
//
// Deprecated: Use [Start].
func NewLoop() *Loop { return &Loop{*replica.NewLoop()} }

// Add adds a group that starts from disk and its snapshot, which may be nil.
func (l *Loop) Add(cfg GroupConfig, disk raft.Restored, snapshot io.Reader, sm StateMachine, now raft.Time) (*Group, error) {
	var inner replica.StateMachine
	if sm != nil {
		inner = machine{sm}
	}
	return l.turns.Add(cfg, disk, snapshot, inner, now)
}

// Held reports whether batches wait for the Applier, so that a Turn must follow Applied.
func (l *Loop) Held() bool { return l.Blocked() }

// PeerDown reports that all connections with that boot of a peer have closed.
func (l *Loop) PeerDown(peer raft.NodeID, boot raft.Boot) { l.turns.PeerDown(peer, boot, false) }

// Snapshotted reports that the Capture at index was saved, or that it failed if index is 0.
func (l *Loop) Snapshotted(g raft.GroupID, index raft.Index) { l.turns.Snapshotted(g, index, 0) }
