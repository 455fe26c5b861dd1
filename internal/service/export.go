package service

import (
	"bufio"
	"context"
	"io"

	"veche/host"
	"veche/store"
)

// Export is Backup in the format of another system: it passes to send, in pieces, what write
// makes of a store with all that any member has acknowledged before the call.
func (s *Service) Export(ctx context.Context, write func(*store.Store, io.Writer) error, send func([]byte) error) error {
	hold := s.disk.HoldSlowly()
	defer hold.Release()
	var c host.Capture
	err := s.readMachine(ctx, false, func(m *Machine) error {
		if err := rightsIn(ctx, m.store).Administer(); err != nil {
			return err
		}
		clone := m.clone()
		c.Write = func(w io.Writer) error { return write(clone, w) }
		return nil
	})
	if err != nil {
		return err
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
