package server

import (
	"cmp"
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"veche/host"
	"veche/internal/service"
	"veche/internal/sys/longlock"
	"veche/internal/sys/network"
	"veche/raft"
)

// fakeNode is a member that commits by itself. It has a real state machine, and the
// status and errors that a test sets.
type fakeNode struct {
	dial  network.DialFunc // nil outside a rig
	began time.Time

	mu      sync.Mutex // guards all below
	machine *Machine
	stuck   longlock.Mutex // held while the machine is busy; locked before mu
	index   raft.Index
	last    []byte // command that was applied
	status  Status
	fail    error             // returned by Propose and Read
	held    chan struct{}     // if not nil, Propose and Read wait for it, or for ctx
	asked   chan struct{}     // if not nil, receives a value for every Propose and Read
	panics  bool              // View panics
	seen    []context.Context // of Propose and Read
	refuse  []error           // errors of the next calls of Change
	changed [][]raft.Change
	level   raft.Level    // of the oldest member; 0 if all are new
	frozen  bool          // Change leaves the status as it is and halts the member
	moved   []raft.NodeID // the targets of Transfer
}

var testCluster = raft.ClusterID{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}

const testMember = raft.NodeID(0xa1)

func newFakeNode() *fakeNode {
	n := &fakeNode{machine: NewMachine(), began: time.Now()}
	service.UseClock(n.machine, n.clock)
	n.status.Status = host.Status{Status: raft.Status{
		Group: 1, Self: testMember, Role: raft.Leader, Standing: raft.Admitted, Cluster: testCluster, Term: 7,
		Leader: testMember, Confirmed: true, Commit: 11, LastIndex: 12, Persisted: 12,
		Config: raft.Configuration{
			Members: []raft.Member{
				{ID: testMember, Name: "n1", PeerAddr: "127.0.0.1:7001", ClientAddr: "127.0.0.1:2379"},
				{ID: 0xa2, Name: "n2", PeerAddr: "127.0.0.1:7002", ClientAddr: "127.0.0.1:2479"},
				{ID: 0xa3, Name: "n3", PeerAddr: "127.0.0.1:7003"},
			},
			Voters: []raft.NodeID{testMember, 0xa2}, Learners: []raft.NodeID{0xa3},
		},
		Peers: []raft.PeerStatus{
			{ID: 0xa2, Match: 10, Next: 13, LastContact: 40 * raft.Time(raft.Millisecond)},
			{ID: 0xa3, Next: 1, Probing: true},
		},
	}, At: 50 * raft.Time(raft.Millisecond), Applied: 10}
	n.status.Now = 55 * raft.Time(raft.Millisecond)
	return n
}

func (n *fakeNode) clock() time.Duration { return time.Hour + time.Since(n.began) }

func (n *fakeNode) Platform() (network.DialFunc, func() time.Duration) { return n.dial, n.clock }

func (n *fakeNode) wait(ctx context.Context) error {
	n.mu.Lock()
	held, asked, fail := n.held, n.asked, n.fail
	n.seen = append(n.seen, ctx)
	n.mu.Unlock()
	if asked != nil {
		asked <- struct{}{}
	}
	if held == nil {
		return fail
	}
	select {
	case <-held:
		return fail
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (n *fakeNode) Propose(ctx context.Context, command []byte) (host.Result, error) {
	if err := n.wait(ctx); err != nil {
		return host.Result{}, err
	}
	n.stuck.Lock()
	defer n.stuck.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.level != 0 && n.machine.CommandLevel(command) > n.level {
		return host.Result{}, host.ErrLevel
	}
	n.index++
	n.last = command
	return host.Result{Value: n.machine.Apply(host.Entry{Index: n.index, Term: n.status.Term, Data: command, Asked: true}), Index: n.index, Term: n.status.Term}, nil
}

func (n *fakeNode) Read(ctx context.Context, f func(host.StateMachine)) error {
	if err := n.wait(ctx); err != nil {
		return err
	}
	n.View(f)
	return nil
}

func (n *fakeNode) View(f func(host.StateMachine)) {
	n.stuck.Lock()
	defer n.stuck.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.panics {
		panic("planted")
	}
	f(n.machine)
}

func (n *fakeNode) Backup(ctx context.Context) (*host.Capture, error) {
	if err := n.wait(ctx); err != nil {
		return nil, err
	}
	return &host.Capture{Base: raft.Base{Index: 1, Term: 1}, Write: func(io.Writer) error { return nil }}, nil
}

// Change makes changes at once, like the leader of a cluster of one.
func (n *fakeNode) Change(_ context.Context, changes []raft.Change) (raft.Index, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changed = append(n.changed, changes)
	if len(n.refuse) > 0 {
		err := n.refuse[0]
		n.refuse = n.refuse[1:]
		if err != nil {
			return 0, err
		}
	}
	c := n.status.Config.Clone()
	without := func(ids []raft.NodeID, id raft.NodeID) []raft.NodeID {
		return slices.DeleteFunc(ids, func(v raft.NodeID) bool { return v == id })
	}
	for _, ch := range changes {
		id := ch.Member.ID
		at := slices.IndexFunc(c.Members, func(m raft.Member) bool { return m.ID == id })
		switch ch.Kind {
		case raft.ChangeAddLearner:
			c.Members, c.Learners = append(c.Members, ch.Member), append(c.Learners, id)
		case raft.ChangeAddVoter:
			c.Members, c.Voters = append(c.Members, ch.Member), append(c.Voters, id)
		case raft.ChangePromote:
			c.Learners, c.Voters = without(c.Learners, id), append(c.Voters, id)
		case raft.ChangeRemove:
			c.Members = slices.Delete(c.Members, at, at+1)
			c.Learners, c.Voters, c.Removed = without(c.Learners, id), without(c.Voters, id), append(c.Removed, id)
		case raft.ChangeUpdate:
			if ch.Member.PeerAddr != "" {
				c.Members[at].PeerAddr = ch.Member.PeerAddr
			}
			c.Members[at].Priority = ch.Member.Priority
		}
	}
	slices.SortFunc(c.Members, func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	n.status.LastIndex++
	if n.frozen {
		n.status.Err = host.ErrRemoved
		return n.status.LastIndex, nil
	}
	n.status.Config, n.status.ConfigIndex, n.status.Commit = c, n.status.LastIndex, n.status.LastIndex
	return n.status.LastIndex, nil
}

// Transfer transfers leadership at once.
func (n *fakeNode) Transfer(ctx context.Context, to raft.NodeID) error {
	if err := n.wait(ctx); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.moved = append(n.moved, to)
	if to == 0 {
		to = 0xa2
	}
	n.status.Role, n.status.Leader, n.status.Term = raft.Follower, to, n.status.Term+1
	return nil
}

func (n *fakeNode) Status() Status {
	n.mu.Lock()
	defer n.mu.Unlock()
	st := n.status // a host never changes a status that it has returned
	st.Config, st.Peers = st.Config.Clone(), slices.Clone(st.Peers)
	return st
}

func (n *fakeNode) Brief() host.Brief {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.status.Brief()
}

func (n *fakeNode) change(f func(*fakeNode)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n)
}

// leaderless is a change after which there is no leader.
func leaderless(n *fakeNode) {
	n.status.Leader, n.status.Role, n.status.Confirmed = 0, raft.Follower, false
}
