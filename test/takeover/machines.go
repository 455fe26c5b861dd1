package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"veche/internal/sys/sleep"
)

// A place is where Raft's leader is at a fault. Unless it is anywhere, each candidate shares a machine with
// one voter or server, which its faults strike too.
type place int

const (
	anywhere place = iota
	elsewhere
	withMaster
)

// transferMax is how long the voter of a master may take to transfer leadership.
const transferMax = 10 * time.Second

var errOtherCase = errors.New("the sample is of another case, since Raft's leadership has moved or has failed to")

// raftStatus is what a member says about Raft.
type raftStatus struct {
	Header struct {
		ID string `json:"member_id"`
	}
	Leader string
	Term   uint64 `json:"raftTerm,string"`
}

func (s raftStatus) leads() bool { return s.Leader == s.Header.ID }

func (f *field) status(ctx context.Context, node int) (s raftStatus, err error) {
	err = post(ctx, f.cluster.Nodes[node].Client, "/v3/maintenance/status", "{}", &s)
	return s, err
}

// placeLeader moves Raft's leadership to its place. Veche must take it off the master's machine by itself.
func (f *field) placeLeader(ctx context.Context, master int) error {
	if f.leader == anywhere {
		return nil
	}
	all := make([]raftStatus, f.nodes)
	for began := time.Now(); time.Since(began) < transferMax; sleep.For(ctx, settle) {
		for node := range all {
			var err error
			if all[node], err = f.status(ctx, node); err != nil {
				return err
			}
		}
		leader, to := slices.IndexFunc(all, raftStatus.leads), master
		switch {
		case leader < 0, leader == master && f.peers:
			continue
		case (leader == master) == (f.leader == withMaster):
			return nil
		case leader == master:
			to = (master + 1) % f.nodes
		}
		body := fmt.Sprintf(`{"targetID": %q}`, all[to].Header.ID)
		if post(ctx, f.cluster.Nodes[leader].Client, "/v3/maintenance/transfer-leadership", body, &struct{}{}) == nil {
			return nil
		}
	}
	return nil // the proof fails
}

// beginProof is called just before a fault. The function that it returns is called afterwards, and
// returns errOtherCase unless Raft's leader was in its place, and has survived or was replaced accordingly.
func (f *field) beginProof(ctx context.Context, master int) func() error {
	if f.leader == anywhere {
		return func() error { return nil }
	}
	before, failed := f.status(ctx, master)
	return func() error {
		after, err := f.status(ctx, (master+1)%f.nodes)
		if err := errors.Join(failed, err); err != nil {
			return err
		}
		if lost := f.leader == withMaster; before.leads() != lost || (after.Term > before.Term) != lost {
			return errOtherCase
		}
		return nil
	}
}

// besideServers reports whether each machine has a server that is no process of its candidate.
func (f *field) besideServers() bool { return f.leader != anywhere && !f.peers }

// signalMachine signals all processes of a machine.
func (f *field) signalMachine(node int, sig syscall.Signal) {
	if f.candidates[node].SignalAll(sig); f.besideServers() {
		f.cluster.Signal(node, sig)
	}
}

// clearAway ends a former master, so that fill starts it again.
func (f *field) clearAway(ctx context.Context, node int) error {
	if f.kind == erlang || f.kind == command {
		return f.end(node, release)
	}
	sleep.For(ctx, settle) // in which an old job that still runs shows itself
	if !f.besideServers() {
		return f.end(node, 0)
	}
	// The others may have lost their leases too, and etcdctl does not act on that.
	f.cluster.Kill(node)
	return errors.Join(f.endAll(), f.cluster.Start(node), f.awaitQueue(ctx, 0))
}
