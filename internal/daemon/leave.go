package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/state/values/engine"
	"veche/raft"
)

// drainMax bounds how long a server takes to leave, HandOverMax the first part
// of it: a target that is up takes one round trip and one write.
const (
	DrainMax    = 5 * time.Second
	HandOverMax = time.Second
)

// Leave hands over, drains and closes everything, within DrainMax and what a
// sync of the disk takes. The error is why the server had to stop, if it had.
func (m *Member) Leave() error { return m.LeaveWithin(DrainMax) }

// LeaveWithin is Leave with another limit.
func (m *Member) LeaveWithin(limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	failure := m.Host.Err()
	m.values.engine.Abandon()
	m.endTasks()
	// Requests find the new leader while they are drained.
	if s := m.Host.Status(); s.Role == raft.Leader && len(s.Config.Voters)+len(s.Config.Outgoing) > 1 {
		handOver, cancel := context.WithTimeout(ctx, max(HandOverMax, time.Duration(s.ElectionMax)))
		if err := m.Host.Transfer(handOver, 0); err != nil {
			m.Log.Warn("could not hand over before leaving", "err", err)
		}
		cancel()
	}
	err := m.close(ctx)
	abandoned := errors.Is(m.values.Err(), engine.ErrGone)
	if abandoned {
		err = failure
	}
	if m.cfg.isListed() && Refuses(err) {
		return err // it joins as a new member
	}
	blank := m.Host.Status().LastIndex == 0
	if blank && (errors.Is(err, host.ErrRemoved) || errors.Is(err, host.ErrNotMember)) {
		if lost := m.lostAsSuccessor(); lost != nil {
			return lost
		}
	}
	switch {
	case m.values.Err() != nil && !abandoned:
		return m.valuesError(m.values.Err(), new(m.Host.Status().Config))
	case err == nil:
		m.Log.Info("left")
	case errors.Is(err, host.ErrRemoved) && m.cfg.CleanExit && !m.removed && !datadir.Released(m.cfg.DataDir): // the next start may replace it
		return &cli.Error{Code: cli.OK, Text: removedError(m.cfg.Name, m.cfg.DataDir).Error()}
	case errors.Is(err, host.ErrRemoved) && (!m.made || !blank):
		return removedError(m.cfg.Name, m.cfg.DataDir)
	case errors.Is(err, host.ErrRemoved), errors.Is(err, host.ErrOtherDisk), errors.Is(err, host.ErrNotMember), errors.Is(err, errSought):
		return m.refused(err)
	case cli.IsFull(err):
		return m.cfg.fullError()
	}
	return err
}

// Halt ends the member at once, and drains its server until ctx ends. It returns the member's error.
func (m *Member) Halt(ctx context.Context) error {
	_ = m.Host.Stop(ctx) // close returns its error
	m.endTasks()
	return m.close(ctx)
}

// Refuses reports whether an error of a host says that a cluster does not take its directory.
func Refuses(err error) bool {
	return errors.Is(err, host.ErrRemoved) || errors.Is(err, host.ErrOtherDisk) || errors.Is(err, host.ErrNotMember) ||
		errors.Is(err, errSought)
}

// endTasks ends what startTasks and announce have begun.
func (m *Member) endTasks() {
	m.announced.Close()
	m.unsettle()
	m.settled.Wait()
}

// close drains the server until ctx ends, and closes all parts.
func (m *Member) close(ctx context.Context) error {
	defer m.extension.Closing()()
	m.Server.Stop(ctx)
	err := errors.Join(<-m.Served, m.Host.Stop(ctx), m.Guard.Close())
	if e := m.values.Close(); err == nil && e != nil {
		err = e
	}
	if e := m.wal.Close(); err == nil && e != nil {
		err = fmt.Errorf("close the log: %w", e)
	}
	return err
}
