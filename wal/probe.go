package wal

// Probe tests the disk with a write and a sync, and does not make the log longer. Only the writer may call it.
// After an error the log is dead.
func (l *Log) Probe() error {
	if err := l.Sync(); err != nil {
		return err
	}
	_ = l.mark() // the same mark stands there, and a full disk that copies on write may refuse another
	if err := l.file.Sync(); err != nil {
		return l.die(wrap("a failed sync of "+l.current(), err))
	}
	return nil
}
