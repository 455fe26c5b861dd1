package service

import (
	"context"
	"errors"
	"fmt"
	"time"

	"veche/host"
	"veche/internal/service/api"
	"veche/internal/sys/sleep"
	"veche/raft"
)

// The leader decides on changes of the configuration, since it alone knows how far the
// others are. Any member accepts them and forwards them as JSON to the leader's peer port,
// where it needs no client certificate and no password. A leader before level 4 is asked
// at its client address.
//
// A change can be repeated without harm: an id is drawn before the first attempt, and a
// change that is already in effect is recognized. So an attempt with an unknown outcome
// is repeated until it succeeds. If the request ends otherwise, its outcome is unknown,
// whatever refused a later attempt: the earlier one may yet be committed.

// Errors after which the request is repeated; clients do not see them.
var (
	errNotLeader  = errors.New("another member leads")
	errDeposed    = fmt.Errorf("%w since the request was forwarded", errNotLeader)
	errLeaderBusy = errors.New("the leader is busy with another change")
)

// Change changes the configuration, through any member, and returns the new one.
func (s *Service) Change(caller context.Context, q *api.ChangeRequest) (*api.ChangeReport, error) {
	var r *api.ChangeReport
	request, unknown := *q, false
	err := s.runRequest(caller, false, func(ctx context.Context) error {
		if err := s.permitOperation(ctx); err != nil {
			return err
		}
		return s.retry(ctx, func() (err error) {
			st := s.State()
			switch {
			case request.Cluster != "" && request.Cluster != st.ClusterHex():
				return errOtherCluster
			case st.Role == raft.Leader:
				r, err = s.changeAsLeader(ctx, &request)
			case request.Forwarded:
				return ErrFollower
			default:
				r = &api.ChangeReport{}
				forwarded := request
				forwarded.Forwarded = true
				err = s.forward(ctx, &st, api.ChangePath, &forwarded, r)
			}
			unknown = unknown || outcomeUnknown(err)
			request.Again = request.Again || unknown || errors.Is(err, errDeposed)
			return err
		})
	})
	switch {
	case err == nil:
		return r, nil
	case unknown && err != ErrCanceled && err != ErrTimeout:
		return nil, host.ErrUnknown
	}
	return nil, err
}

// retry calls try until it succeeds or fails with an error that is not retryable, or
// ctx ends.
func (s *Service) retry(ctx context.Context, try func() error) error {
	t := time.NewTicker(changeRetryPause)
	defer t.Stop()
	for {
		err := try()
		if !retryable(err) {
			return err
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			if s.leaderless() {
				return host.ErrNoLeader
			}
			return ctx.Err()
		}
	}
}

// forward sends a request to the leader.
func (s *Service) forward(ctx context.Context, st *State, path string, request, into any) error {
	leader, _ := st.Config.Member(st.KnownLeader())
	addr := s.cfg.Protocol.AddressOf(&leader)
	if addr == "" {
		return errNotLeader // no leader, or its address is not known yet
	}
	err := s.cfg.Protocol.Forward(ctx, addr, path, request, into)
	if err == ErrFollower {
		return errDeposed
	}
	return err
}

// outcomeUnknown reports whether the change may have been made despite err.
func outcomeUnknown(err error) bool {
	return errors.Is(err, host.ErrUnknown) || errors.Is(err, ErrNoReply)
}

// retryable reports whether another attempt may succeed.
func retryable(err error) bool {
	return outcomeUnknown(err) || errors.Is(err, errNotLeader) || errors.Is(err, errLeaderBusy)
}

// changeAsLeader changes the configuration; this member leads.
func (s *Service) changeAsLeader(ctx context.Context, q *api.ChangeRequest) (*api.ChangeReport, error) {
	changes, err := changesOf(q)
	if err != nil {
		return nil, err
	}
	st := s.State()
	switch {
	case st.ChangePending():
		return nil, errLeaderBusy // the configuration to check against might be rolled back
	case q.Again && allApplied(&st.Config, changes):
		if err := s.cfg.Node.Read(ctx, func(host.StateMachine) {}); err != nil { // confirms that this member still leads
			return nil, err
		}
		return s.changeReport(&st), nil
	}
	if err := checkChanges(&st.Config, changes, q); err != nil {
		return nil, err
	}
	if s.cfg.FixedNames && renames(&st.Config, changes) {
		return nil, errRenamed
	}
	if needsPaused(&st.Config, changes, s.Space()) {
		return nil, ErrUnhealthy
	}
	if err := s.checkLastCopies(q); err != nil {
		return nil, err
	}
	keepPriorities(&st.Config, q, changes)
	index, err := s.cfg.Node.Change(ctx, changes)
	if err != nil {
		return nil, s.refusalError(err, changes, q)
	}
	before := st
	st = s.statusAt(ctx, index)
	if st.ConfigIndex < index { // time is up, or this member has removed itself and its status is no longer updated
		if next, err := before.Config.With(changes); err == nil {
			st.Config = next
		}
	}
	return s.changeReport(&st), nil
}

// refusalError returns the error for a refusal by the core.
func (s *Service) refusalError(err error, changes []raft.Change, q *api.ChangeRequest) error {
	refused, ok := errors.AsType[*host.RefusedError](err)
	if !ok {
		return err
	}
	st := s.State()
	switch refused.Reason {
	case raft.ReasonNotLeader, raft.ReasonNoLeader, raft.ReasonStaleTerm:
		return errNotLeader
	case raft.ReasonChangePending, raft.ReasonNotReady, raft.ReasonTransferring, raft.ReasonOverloaded, raft.ReasonDiskStalled:
		return errLeaderBusy
	case raft.ReasonNotCaughtUp:
		return ErrLearnerNotReady
	case raft.ReasonTooFewHealthy, raft.ReasonNewcomer:
		if refused.Reason == raft.ReasonNewcomer && promotes(changes) {
			return ErrLearnerNotReady
		}
		if enoughStarted(&st.Config, changes) {
			return ErrUnhealthy
		}
		return ErrNotEnoughStarted
	case raft.ReasonNotMember, raft.ReasonRemoved:
		return ErrMemberNotFound
	case raft.ReasonLevel:
		return ErrJointLevel
	case raft.ReasonBadChange:
		if err := checkChanges(&st.Config, changes, q); err != nil {
			return err // another change came first
		}
	}
	return RefusedError("the configuration was not changed: " + refused.Reason.String())
}

var errRenamed = RefusedError("a member that has started keeps the name in its certificate; to change it, replace the member")

var errOtherCluster = RefusedError("this server belongs to another cluster; veche status shows which servers belong together")

// statusAt waits until the status, which is updated about once in a millisecond, shows
// the committed configuration at index, or ctx ends.
func (s *Service) statusAt(ctx context.Context, index raft.Index) State {
	t := time.NewTicker(time.Millisecond)
	defer t.Stop()
	for {
		st := s.State()
		if st.ConfigIndex >= index && st.Commit >= index || st.HaltReason() != "" {
			return st
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return st
		}
	}
}

// Transfer transfers leadership to a member, or to the best one if to is 0, through any
// member.
func (s *Service) Transfer(caller context.Context, q *api.TransferRequest) (*api.TransferReport, error) {
	var r *api.TransferReport
	err := s.runRequest(caller, false, func(ctx context.Context) error {
		if err := s.permitOperation(ctx); err != nil {
			return err
		}
		return s.retry(ctx, func() (err error) {
			st := s.State()
			switch {
			case st.Role == raft.Leader:
				r, err = s.transferAsLeader(ctx, q)
			case q.Forwarded:
				return ErrFollower
			default:
				r = &api.TransferReport{}
				err = s.forward(ctx, &st, api.TransferPath, &api.TransferRequest{To: q.To, Forwarded: true}, r)
			}
			if errors.Is(err, ErrNoReply) {
				// The transfer may have happened, and a repetition would cause a second
				// one.
				return ErrConnectionLost
			}
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

func (s *Service) transferAsLeader(ctx context.Context, q *api.TransferRequest) (*api.TransferReport, error) {
	st := s.State()
	to := raft.NodeID(q.To)
	r := &api.TransferReport{From: st.Named(s.cfg.Self)}
	if to != 0 {
		if _, ok := st.Config.Member(to); !ok || st.IsLearner(to) {
			return nil, ErrBadTransferee
		}
	}
	if to == 0 {
		s.Examine(ctx) // for a named successor, the host does that
	}
	if to != s.cfg.Self {
		if err := s.cfg.Node.Transfer(ctx, to); err != nil {
			if ctx.Err() != nil {
				return nil, ErrTimeout
			}
			if errors.Is(err, host.ErrStopped) { // the target may have been told to take over
				return nil, ErrConnectionLost
			}
			// Leadership may have moved by itself while the disks were tested.
			for st = s.State(); st.KnownLeader() == 0 && st.Role != raft.Leader; st = s.State() {
				if sleep.For(ctx, changeRetryPause); ctx.Err() != nil {
					return nil, ErrTimeout
				}
			}
			if st.Role == raft.Leader || to != 0 && st.KnownLeader() != to {
				return nil, RefusedError(err.Error())
			}
		}
	}
	st = s.State()
	r.To, r.Term = st.Named(st.KnownLeader()), uint64(st.Term)
	return r, nil
}
