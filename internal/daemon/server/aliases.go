package server

import (
	"context"
	"io"
	"net/http"

	"veche/host"
	"veche/internal/protocols/etcdapi"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/service/listen"
	"veche/internal/service/monitor"
)

// The JSON types of the API.
type (
	// ID is a member's id.
	ID = api.ID
	// StatusReport is the status of a member and of its cluster as this member knows it.
	StatusReport = api.StatusReport
	// DifferenceReport is a member that has applied the same entries as others and holds different data.
	DifferenceReport = api.DifferenceReport
	// FetchReport is a snapshot that a member is receiving.
	FetchReport = api.FetchReport
	// ChangingReport is a joint configuration.
	ChangingReport = api.ChangingReport
	// Named is a member's id and name.
	Named = api.Named
	// PeerReport is what a leader knows of another member.
	PeerReport = api.PeerReport
	// MemberReport is a member of the configuration.
	MemberReport = api.MemberReport
	// LeaderReport is the answer of /leader.
	LeaderReport = api.LeaderReport
	// EventReport is an event as /events sends it.
	EventReport = api.EventReport
	// LookReport is the state of one member at one moment.
	LookReport = api.LookReport
	// LogEntry is one entry of a log.
	LogEntry = api.LogEntry
	// BallotReport is a voter's answer to a candidate.
	BallotReport = api.BallotReport
	// HeardReport counts the messages from another member since the process started.
	HeardReport = api.HeardReport
	// SeenEvent is an event of a member's journal with its id.
	SeenEvent = api.SeenEvent
	// LeasesReport is what clients hold by their leases.
	LeasesReport = api.LeasesReport
	// QueueReport is a lock or an election.
	QueueReport = api.QueueReport
	// FrameReport is the state of all members at one moment.
	FrameReport = api.FrameReport
	// FrameMember is the last known state of a member.
	FrameMember = api.FrameMember
	// ChangeRequest is a list of changes to the configuration.
	ChangeRequest = api.ChangeRequest
	// MemberChange is the change of one member.
	MemberChange = api.MemberChange
	// ChangeReport is the configuration after a change.
	ChangeReport = api.ChangeReport
	// TransferRequest asks for a transfer of leadership to a member.
	TransferRequest = api.TransferRequest
	// TransferReport is the result of a transfer.
	TransferReport = api.TransferReport
	// BackupHead describes a backup and its origin.
	BackupHead = api.BackupHead
	// BackupContents summarizes the state in a backup.
	BackupContents = api.BackupContents
)

// Guard adds the security headers and the check of the host name to the pages of another listener.
func Guard(next http.Handler) http.Handler { return listen.GuardPages(next) }

type (
	// Node is the part of a host that a server needs. FromHost returns that of a running host.
	Node = service.Node
	// Status is the status of a member at one moment.
	Status = service.Status
	// Machine is the state machine of a group: a store. Only the host calls its methods.
	Machine = service.Machine
	// Compaction is how much history is kept. The zero value keeps all.
	Compaction = service.Compaction
	// Backup reads a backup. Read returns the bytes of its state, and io.EOF only if the whole
	// backup is intact.
	Backup = service.Backup
)

// FromHost returns the Node of a host whose state machine is a Machine.
func FromHost(h *host.Host) Node { return service.FromHost(h) }

// NewMachine returns a Machine with an empty store. It keeps all values in memory, and cannot catch up
// from a member of veche serve whose values are on disk; raise --values-in-memory there.
func NewMachine() *Machine { return service.NewMachine() }

// OpenBackup reads the head of a backup.
func OpenBackup(r io.Reader) (*Backup, error) { return service.OpenBackup(r) }

type (
	// Journal keeps the newest events of a process. It is made before the host whose events it
	// records, and outlives it.
	Journal = monitor.Journal
	// Entry is one event of the journal.
	Entry = monitor.Entry
	// Dashboard polls all members a few times a second while it has readers, once for all of them.
	Dashboard = monitor.Dashboard
	// DashboardConfig configures a Dashboard. Members is required.
	DashboardConfig = monitor.DashboardConfig
	// DashboardMember is a member that the dashboard polls.
	DashboardMember = monitor.DashboardMember
)

// NewJournal returns an empty journal.
func NewJournal() *Journal { return monitor.NewJournal() }

// NewDashboard returns a Dashboard, which does nothing until it has a reader. Close it after use.
func NewDashboard(cfg DashboardConfig) *Dashboard { return monitor.NewDashboard(cfg) }

// ErrLevel refuses a joint change while a member's program is too old for it.
var ErrLevel = etcdapi.ErrLevel

// Change sends changes of the configuration to the client address of any member, with the keys
// of ctx. The error is a gRPC status with etcd's texts, or the reason why no answer arrived.
func Change(ctx context.Context, addr string, q *ChangeRequest) (*ChangeReport, error) {
	return etcdapi.Change(ctx, addr, q)
}

// Transfer asks the member at a client address for a transfer of leadership, with the keys of
// ctx.
func Transfer(ctx context.Context, addr string, q *TransferRequest) (*TransferReport, error) {
	return etcdapi.Transfer(ctx, addr, q)
}
