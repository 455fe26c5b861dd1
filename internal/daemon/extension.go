package daemon

import (
	"context"
	"net"

	"veche/internal/service"
	"veche/raft"
)

// An Extension is what a program adds to the Member that it runs inside itself, as veche elect does for its voter.
// The methods that the transport and the host call may run at the same time, and must not block.
type Extension interface {
	// Prepare is called once the log is read. With startOver, the files are set aside, and the start is repeated.
	Prepare(Disk) (startOver bool, err error)
	// Filter returns what receives Raft's messages in place of receive.
	Filter(receive func([]raft.Message)) func([]raft.Message)
	// PeerClients returns what serves clients that connect to the peer port, or nil to refuse them.
	PeerClients() func(context.Context, net.Conn, []byte)
	// Wrap returns the node that the server uses.
	Wrap(*Node) service.Node
	// Tasks returns the work that goes on until the member leaves.
	Tasks() []func(context.Context)
	// Closing is called before the server is drained, and the function that it returns after that.
	Closing() (closed func())

	// Event is called for each event of the core.
	Event(raft.Event)
	// PeerUp is called when a process of another member has connected.
	PeerUp(raft.NodeID)
	// Sought is called when this server has no cluster yet, and a member of an existing one dials it.
	Sought(addr string)
	// Foreign is called when a member of another cluster dials. If it returns true, the extension
	// decides whether to call DialedByAnother.
	Foreign(addr string) (decides bool)

	// Obstacle returns what keeps the member from a cluster, if the extension knows better than the host, or "".
	Obstacle() string
	// Answers reports whether the extension has reached another founder. Messages then do not call it missing.
	Answers(name string) bool
}

// A Disk is what a start has found in its data directory.
type Disk struct {
	*raft.Restored
	Config     raft.Configuration // the latest in the log
	Identified bool               // an earlier start has written the identity
	Listed     bool               // the founders, or the members that a newcomer was told of, include this one
	Invited    bool               // a cluster has taken this server in during this start
}

// noExtension is that of veche serve.
type noExtension struct{}

func (noExtension) Prepare(Disk) (bool, error)                               { return false, nil }
func (noExtension) Filter(receive func([]raft.Message)) func([]raft.Message) { return receive }
func (noExtension) PeerClients() func(context.Context, net.Conn, []byte)     { return nil }
func (noExtension) Wrap(n *Node) service.Node                                { return n }
func (noExtension) Tasks() []func(context.Context)                           { return nil }
func (noExtension) Closing() func()                                          { return func() {} }
func (noExtension) Event(raft.Event)                                         {}
func (noExtension) PeerUp(raft.NodeID)                                       {}
func (noExtension) Sought(string)                                            {}
func (noExtension) Foreign(string) bool                                      { return false }
func (noExtension) Obstacle() string                                         { return "" }
func (noExtension) Answers(string) bool                                      { return false }

func unextended(*Member) Extension { return noExtension{} }

// prepareExtension is the step of a start that follows the reading of the log.
func (s *start) prepareExtension() error {
	_, listed := s.origin.initial.Member(s.Self)
	startOver, err := s.extension.Prepare(Disk{
		Restored: &s.disk, Config: s.known,
		Identified: s.origin.known, Listed: listed, Invited: s.origin.cluster != raft.ClusterID{},
	})
	if err != nil || !startOver {
		return err
	}
	s.open.closeAll()
	s.open = closers{}
	if _, err := s.setAside(); err != nil {
		return err
	}
	return errBegun
}
