package service

import (
	"context"

	"veche/host"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/state/znode"
)

// A TreeFollower learns what happens to ZooKeeper's tree, while nobody can read the store. Its methods must not block.
type TreeFollower interface {
	// Applying is called before each command of the store, and Applied after one that has done something to the tree.
	Applying(t *znode.Tree, command []byte)
	Applied(*znode.Outcome)
	// Skipped is called before a snapshot replaces the store.
	Skipped()
}

// FollowTree sets the one follower of the tree.
func (s *Service) FollowTree(f TreeFollower) {
	s.cfg.Node.View(func(sm host.StateMachine) { sm.(*Machine).follower.Store(&f) })
}

// ChangeTree replicates a command for the tree, and returns its outcome, which is nil if nothing has happened. The tree has ACLs of its own, so the
// command names no user.
func (s *Service) ChangeTree(ctx context.Context, c *znode.Command) (*znode.Outcome, error) {
	res, _, err := s.replicate(ctx, store.EncodeTree(nil, c), s.growthOf(store.Command{Tree: c}))
	if err != nil {
		return nil, err
	}
	return res.Tree, nil
}

// Tree describes the tree as this member has it. It does not wait for the state machine.
func (s *Service) Tree() api.TreeReport {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	return s.room.tree
}

// HasTree reports whether a ZooKeeper client has ever had a session, as far as this member knows.
func (s *Service) HasTree() bool { return s.Tree().Nodes > 0 }

// treeReport is zero if the store has no tree.
func treeReport(st *store.Store) api.TreeReport {
	t := st.Tree()
	return api.TreeReport{Nodes: t.Nodes(), Sessions: t.Sessions(), Zxid: t.Zxid(), Size: t.Size(), Ephemerals: t.Ephemerals(), DataSize: t.DataSize()}
}

// ReadNoted is a linearizable read with a note for the leader; see package leases. The Node must be a LiveNode.
func (s *Service) ReadNoted(ctx context.Context, note string, f func(*store.Store)) error {
	return s.runRequest(ctx, false, func(ctx context.Context) error {
		return s.live.ReadNoted(ctx, note, func(sm host.StateMachine, _ string) { f(StoreOf(sm)) })
	})
}

// ViewTreeClone calls f with a clone of the store's tree, while that cannot change. The clone may outlast the call,
// but must not be held while waiting for a client.
func (s *Service) ViewTreeClone(f func(*znode.Tree)) {
	s.cfg.Node.View(func(sm host.StateMachine) { f(sm.(*Machine).clone().Tree()) })
}
