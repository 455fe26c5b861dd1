package voter

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"veche/internal/daemon"
	"veche/internal/daemon/config"
	"veche/internal/service"
	"veche/raft"
)

// A setup is what a voter keeps from one of its members to the next.
type setup struct {
	daemon.Setup

	seat   *Seat  // nil unless an ephemeral candidate runs this voter
	spent  string // a folder with files that were set aside, which the next start deletes
	listed *listedProcess
}

func newSetup(c *config.Config) *setup {
	return &setup{Setup: *daemon.NewSetup(c), listed: &listedProcess{began: time.Now(), dialers: map[string]time.Time{}}}
}

// A member is one run of a voter's server, and its daemon.Extension.
type member struct {
	*daemon.Member
	cfg  *setup
	node *node

	opened       <-chan struct{} // closed once writes are taken
	reconfigured chan struct{}   // has a value after the members have changed, or one has connected

	accession accession
	listed    listedMember

	tunnels    context.Context // its end closes those of secondary processes
	endTunnels context.CancelFunc
}

// startMember is daemon.StartMember for a voter.
func startMember(ctx context.Context, cfg *setup, log *slog.Logger) (*member, error) {
	var m *member
	_, err := daemon.StartMember(ctx, &cfg.Setup, log, func(server *daemon.Member) daemon.Extension {
		m = &member{Member: server, cfg: cfg, reconfigured: make(chan struct{}, 1)}
		m.listed.met, m.listed.surveyed = make(chan struct{}, 1), make(chan struct{})
		m.listed.foreign = make(chan string, 1)
		m.tunnels, m.endTunnels = context.WithCancel(context.Background())
		return m
	})
	if err != nil {
		return nil, err
	}
	return m, nil
}

// Filter implements daemon.Extension.
func (m *member) Filter(receive func([]raft.Message)) func([]raft.Message) {
	return m.cfg.seat.fence(m.listed.filter(receive))
}

// Wrap implements daemon.Extension. A voter with a list or a seat takes writes only after node.open.
func (m *member) Wrap(inner *daemon.Node) service.Node {
	m.node = &node{Node: inner, m: m, dated: make(chan struct{}), opened: make(chan struct{}), listed: m.cfg.isListed()}
	if m.opened = m.node.opened; !m.cfg.Mode().Opens() {
		close(m.node.opened)
	}
	return m.node
}

// Tasks implements daemon.Extension.
func (m *member) Tasks() (tasks []func(context.Context)) {
	if m.cfg.Mode().Opens() {
		tasks = append(tasks, m.node.open)
	}
	if m.cfg.isListed() {
		tasks = append(tasks, m.node.followList)
	}
	if m.cfg.isListed() && m.cfg.Mode().Lone() {
		tasks = append(tasks, m.judgeDialers)
	}
	if m.cfg.servesClientsAtPeerPort() {
		tasks = append(tasks, m.node.watchTokens)
	}
	return tasks
}

// Closing implements daemon.Extension.
func (m *member) Closing() (closed func()) {
	drained := time.AfterFunc(tunnelDrainMax, m.endTunnels)
	return func() { drained.Stop() }
}

// Event implements daemon.Extension.
func (m *member) Event(e raft.Event) {
	if e.Kind != raft.EventCommitted {
		m.cfg.seat.wake()
		m.accession.note(e)
	}
	switch e.Kind {
	case raft.EventConfigCommitted, raft.EventSnapshotInstalled:
		wake(m.reconfigured)
	case raft.EventPledged, raft.EventAdmitted:
		m.listed.hears.Store(hearsAll)
	}
}

// PeerUp implements daemon.Extension. That process may have another list than the last one.
func (m *member) PeerUp(id raft.NodeID) {
	m.accession.peerUp(id)
	wake(m.listed.met)
	wake(m.reconfigured)
}

// Sought implements daemon.Extension.
func (m *member) Sought(addr string) {
	if m.cfg.isListed() && m.cfg.listed.noteDialer(addr) {
		m.listed.hears.CompareAndSwap(hearsFounders, hearsNothing)
		wake(m.listed.met)
	}
}

// Answers implements daemon.Extension, by the latest search of a listed voter.
func (m *member) Answers(name string) bool {
	verdict := m.listed.verdict.Load()
	return verdict != nil && !slices.Contains(verdict.Names, name)
}
