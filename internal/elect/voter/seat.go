package voter

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/consensus/progress"
	"veche/internal/daemon"
	"veche/internal/daemon/config"
	"veche/internal/rules/founding/diskless"
	"veche/internal/service"
	"veche/internal/sys/secure"
	"veche/raft"
)

const (
	// seatDrainMax is how long the requests at a seat's server may take to end. Their clients move to another voter.
	seatDrainMax = 100 * time.Millisecond
)

// A Seat holds the identity and listeners of a server that an ephemeral candidate runs. That server neither
// joins nor opens ports by itself.
type Seat struct {
	diskless.Seat
	Dir  string
	Addr string // for peers and clients
	Keys *secure.Keys
	// The server closes these listeners. HTTP may be nil.
	Peer, Client, HTTP net.Listener
	// Changed gets a value, if it has room, after Raft has decided something.
	Changed chan<- struct{}
	// RecordTTL waits until the roster allows a lease with a TTL.
	RecordTTL func(context.Context, time.Duration) error
	// Witness limits how long the server may serve after the last renewal of its record.
	Witness Witness

	opens  time.Time    // when Wait has passed
	fenced *atomic.Bool // the member gets no messages
}

// wake signals Changed. s may be nil.
func (s *Seat) wake() {
	if s == nil {
		return
	}
	select {
	case s.Changed <- struct{}{}:
	default:
	}
}

// LeaseMax returns the longest TTL that this server grants, or 0 for no limit. A cluster that begins again waits for no longer.
func (n *node) LeaseMax() time.Duration {
	if n.m.cfg.seat == nil {
		return 0
	}
	return time.Duration(diskless.TTLMax) * time.Millisecond
}

// Seated is the server of a Seat.
type Seated struct {
	m       *member
	machine *service.Machine
}

// TakeSeat starts a server. settings must have Ephemeral set and be checked.
func TakeSeat(ctx context.Context, settings *config.Config, seat Seat, log *slog.Logger) (*Seated, error) {
	own := *settings
	own.DataDir, own.AdvertisePeer, own.AdvertiseClient = seat.Dir, seat.Addr, seat.Addr
	own.InitialCluster, own.Peers, own.Join, own.Seeds = "", nil, "", nil
	own.Found = seat.Cluster == raft.ClusterID{} && len(seat.Config.Voters) == 1
	cfg := newSetup(&own)
	cfg.Assigned = &daemon.Assignment{
		ID: seat.ID, Cluster: seat.Cluster, Config: seat.Config, Addr: seat.Addr, Keys: seat.Keys,
		Peer: seat.Peer, Client: seat.Client, HTTP: seat.HTTP,
		// The leader of two outlasts any pause that a term can. An election after it would take too long.
		PairTimeout: own.Ephemeral.Witness.TTL,
	}
	seat.fenced = new(atomic.Bool)
	cfg.seat, seat.opens = &seat, time.Now().Add(time.Duration(seat.Wait)*time.Millisecond)
	m, err := startMember(ctx, cfg, Lower(log, isRoutine))
	if err != nil {
		return nil, err
	}
	s := &Seated{m: m}
	m.Host.View(func(sm host.StateMachine) { s.machine = sm.(*service.Machine) })
	return s, nil
}

// State returns the state of the member. It does not wait for the state machine.
func (s *Seated) State() diskless.Local {
	status := s.m.Host.Status()
	l := diskless.Local{Status: status.Status, At: status.At, Applied: status.Applied}
	select {
	case <-s.m.opened:
		l.Opened = true
	default:
	}
	l.Blocks = status.Verdict.Blocked && status.Verdict.Own.Cause != progress.None && len(status.Verdict.Findings) == 1
	l.Revision = service.RevisionOf(s.machine)
	return l
}

// LacksRoom reports whether the member has paused, since the store is too large for its memory or disk.
func (s *Seated) LacksRoom() bool { return s.m.Host.Brief().NoRoom }

// Lag returns why work waits at this voter while others do better, or "". A learner may take its time to catch up.
func (s *Seated) Lag(name string) string {
	if brief := s.m.Host.Brief(); brief.Relieved && !brief.Learner && !brief.Joining {
		if v := s.m.Host.Status().Verdict; v.Relieved {
			return v.Own.Text(name)
		}
	}
	return ""
}

// Change changes the members, if this one leads in a term. 0 stands for any.
func (s *Seated) Change(ctx context.Context, term raft.Term, changes []raft.Change) error {
	_, err := s.m.Host.ChangeInTerm(ctx, term, changes)
	return err
}

// Done returns a channel that is closed when the member has stopped.
func (s *Seated) Done() <-chan struct{} { return s.m.Host.Done() }

// Stop ends the member at once, and then its server. It returns an error if the member had failed. A removal is no failure.
func (s *Seated) Stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), seatDrainMax)
	defer cancel()
	err := s.m.Halt(ctx)
	if errors.Is(err, host.ErrRemoved) || errors.Is(err, host.ErrNotMember) {
		return nil
	}
	return err
}
