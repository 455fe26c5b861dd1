package service

import (
	"bufio"
	"context"
	"io"

	"veche/host"
	"veche/internal/state/store"
)

// An Exporter writes a store in the format of another system. A stale one may lack acknowledged writes.
type Exporter func(st *store.Store, stale bool, w io.Writer) error

// Export is Backup in the format of another system: it passes to send, in pieces, what write
// makes of the store.
func (s *Service) Export(ctx context.Context, write Exporter, allowStale bool, send func([]byte) error) error {
	hold := s.disk.HoldSlowly()
	defer hold.Release()
	var c host.Capture
	capture := func(m *Machine) error {
		if err := rightsIn(ctx, m.store).Administer(); err != nil {
			return err
		}
		clone := m.clone()
		c.Write = func(w io.Writer) error { return write(clone, c.Stale, w) }
		return nil
	}
	current := func(ctx context.Context) error { return s.readMachine(ctx, false, capture) }
	stale, err := s.captureCurrent(ctx, allowStale, current)
	if stale {
		err = s.readMachine(ctx, true, capture)
	}
	if err != nil {
		return err
	}
	if c.Stale = stale; stale {
		s.warnStale()
	}
	if s.HasTree() { // etcd's protocol has no way to tell the client
		s.cfg.Log.Warn("a backup in etcd's format leaves out ZooKeeper's nodes and sessions; veche backup keeps them")
	}
	out := bufio.NewWriterSize(pieces(send), backupPiece)
	if err := s.writeReleasing(out, &c, hold); err != nil {
		return s.readError(err)
	}
	return out.Flush()
}
