package ephemeral

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"veche/internal/elect/voter"
	"veche/internal/rules/founding/diskless"
	"veche/raft"
)

// seat is the server of a candidate, and its data.
type seat struct {
	home    *home
	taken   *diskless.Seat // whose data are in home; may be nil
	server  *voter.Seated
	cramped bool       // the latest server has lacked disk space
	stopped chan error // of a server that has outlasted stopMax; else nil
}

// hangs reports whether a server that serves no more still waits for its disk or its state machine.
func (s *seat) hangs() bool { return s.stopped != nil && len(s.stopped) == 0 }

func (s *seat) dir() string {
	return filepath.Join(s.home.dir, fmt.Sprintf("%x", uint64(s.taken.ID)))
}

// observe gives the rules the state of the server.
func (n *Node) observe() {
	server := n.seat.server
	if server == nil {
		return
	}
	select {
	case <-server.Done():
		n.rules.Ended(n.now(), n.stopServer())
	default:
		n.rules.Observe(n.now(), server.State())
	}
}

// ailment returns why the candidate would be a poor voter, or "".
func (n *Node) ailment() string {
	if server := n.seat.server; server != nil {
		n.seat.cramped = server.FillsDisk()
	}
	if server := n.seat.server; server != nil && server.LacksRoom() {
		return "the voter of this candidate lacks memory or disk space, and has paused"
	} else if server != nil && n.seat.cramped {
		return "the disk of this candidate's voter is full, so the cluster can store nothing"
	} else if server != nil {
		return server.Lag("the voter of this candidate")
	} else if n.seat.hangs() {
		return "the former voter of this candidate is stuck, and has not ended"
	}
	least := int64(roomMin)
	if n.seat.cramped {
		least = roomAgain
	}
	if free, total := n.cfg.Platform.Space(n.seat.home.dir); total != 0 && free < least {
		return fmt.Sprintf("the file system of %s has %d MiB free, and a voter needs %d MiB",
			n.seat.home.dir, free>>20, least>>20)
	}
	return ""
}

// reconcile starts and stops the server as the rules say, and reports whether it has done either.
func (n *Node) reconcile() bool {
	s, before := &n.seat, n.seat
	duty := n.rules.Seat
	if n.ctx.Err() != nil {
		duty = nil
	}
	if s.server != nil && duty != s.taken {
		n.stopServer()
	}
	if s.hangs() { // so might any use of the disk
		if duty != nil {
			n.rules.Ended(n.now(), true)
		}
		return s.server != before.server
	}
	if s.taken != nil && duty != s.taken {
		n.log.Info("this candidate is no longer a voter, and can still be the master; no action is needed")
		if err := os.RemoveAll(s.dir()); err != nil {
			n.log.Warn("the data of the voter were not removed; delete them to free the space", "err", err)
		}
		s.taken = nil
	}
	if duty != nil && s.server == nil {
		if s.taken == nil && duty.Cluster == (raft.ClusterID{}) {
			n.log.Info("bootstrapping a cluster", "voters", names(&duty.Config, duty.Config.Voters),
				"replaces_another", n.rules.View().Term != 0)
		}
		if s.taken = duty; !n.startServer() {
			n.rules.Ended(n.now(), true)
		}
	}
	return s.server != before.server || s.taken != before.taken
}

func (n *Node) startServer() bool {
	s := &n.seat
	self, _ := s.taken.Config.Member(s.taken.ID)
	given := voter.Seat{Seat: *s.taken, Dir: s.dir(), Addr: self.PeerAddr, Keys: n.keys, Changed: n.wake}
	given.RecordTTL, given.Witness = n.worker.recordTTL, n.worker.newCover()
	n.ports.openOutlets(&given)
	server, err := voter.TakeSeat(n.ctx, n.cfg, given, voter.Lower(n.log, isRoutine))
	if err != nil {
		n.ports.closeOutlets()
		n.log.Error("this candidate cannot run a voter, so it takes part without a vote; remove the cause", "err", err)
		return false
	}
	s.server = server
	n.serving.Store(server)
	n.tasks.Go(func() { <-server.Done(); n.wakeUp() })
	return true
}

// stopServer stops the server, and reports whether it had failed.
func (n *Node) stopServer() (failed bool) {
	n.serving.Store(nil)
	n.ports.closeOutlets()
	server, stopped := n.seat.server, make(chan error, 1)
	n.tasks.Go(func() { stopped <- server.Stop() })
	var err error
	select {
	case err = <-stopped:
	case <-time.After(stopMax):
		n.seat.stopped = stopped
	}
	if n.seat.server = nil; err != nil {
		n.log.Error("the voter of this candidate has failed; another one takes its place", "err", err)
	}
	return err != nil
}

// change changes the members in a term, and reports whether that has succeeded.
func (n *Node) change(
	ctx context.Context, server *voter.Seated, term raft.Term, before *raft.Configuration, changes []raft.Change,
) bool {
	ctx, cancel := context.WithTimeout(ctx, changeMax)
	defer cancel()
	if err := server.Change(ctx, term, changes); err != nil {
		n.log.Debug("the members were not changed", "err", err)
		return false
	}
	if after, err := before.With(changes); err == nil && !slices.Equal(before.Voters, after.Voters) {
		n.log.Info("changed the voters", "from", names(before, before.Voters), "to", names(&after, after.Voters))
	}
	return true
}

// names returns the names of some members, for the log.
func names(c *raft.Configuration, ids []raft.NodeID) string {
	var all []string
	for _, id := range ids {
		m, _ := c.Member(id)
		all = append(all, m.Name)
	}
	slices.Sort(all)
	return strings.Join(all, ",")
}
