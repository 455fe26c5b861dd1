package daemon

import (
	"context"
	"slices"

	"veche/host"
	"veche/internal/daemon/datadir"
	"veche/internal/service"
	"veche/internal/sys/recent"
)

// Node is the host as the server of a member sees it.
type Node struct {
	service.LiveNode
	m   *Member
	age *clusterAge

	// The status has these from the data directory, and must not wait for it.
	keepsHistory bool
	unadopted    *recent.Value[string]
}

func (m *Member) newNode() *Node {
	return &Node{
		LiveNode: service.FromHost(m.Host), m: m, age: loadAge(m.cfg.DataDir, m.Host.Status().Cluster),
		keepsHistory: datadir.KeepsHistory(m.cfg.DataDir), unadopted: recent.New(m.unadoptedWarning(), m.unadoptedWarning),
	}
}

// Propose is that of the host, and has the cluster's age saved when that is due.
func (n *Node) Propose(ctx context.Context, command []byte) (host.Result, error) {
	n.age.noteCommand()
	return n.LiveNode.Propose(ctx, command)
}

// Brief counts the wait for restored data as a replay, so that no request is answered from an empty store.
func (n *Node) Brief() host.Brief {
	b := n.LiveNode.Brief()
	b.Replaying = n.m.awaitsRestored() || b.Replaying
	return b
}

// Examine has the members test their disks, for veche status.
func (n *Node) Examine(ctx context.Context) error { return n.m.Host.Examine(ctx) }

// BackupStale is that of the host, which a service.LiveNode need not have.
func (n *Node) BackupStale(ctx context.Context) (*host.Capture, error) {
	return n.m.Host.BackupStale(ctx)
}

// TryRead is that of the host, which a service.LiveNode need not have.
func (n *Node) TryRead(f func(host.StateMachine)) bool { return n.m.Host.TryRead(f) }

// Warnings returns what an operator should correct, for the status of the member.
func (n *Node) Warnings() []string { return n.WarningsWith("") }

// WarningsWith is Warnings with one more, which may be "".
func (n *Node) WarningsWith(more string) []string {
	unadopted, _ := n.unadopted.Get()
	all := []string{n.m.MissingFounders(), more, unadopted}
	if n.m.volume.warned.Load() {
		all = append(all, fullDiskText)
	}
	return append(slices.DeleteFunc(all, func(text string) bool { return text == "" }), n.m.Guard.Warnings()...)
}
