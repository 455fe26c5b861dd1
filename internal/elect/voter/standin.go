package voter

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"veche/internal/daemon/cli/view"
	"veche/internal/service/api"
	"veche/raft"
	"veche/transport"
)

// A standIn answers for a member that cannot run, since its directory is outdated or its list is wrong. Otherwise the
// other voters could not tell it from a lost machine, and would wait for its vote. It also tells people what to do.
type standIn struct {
	m      *member
	report api.StatusReport // when the member stopped
}

// startStandIn opens the ports of a stand-in, and returns what to close. That is nil if they cannot be opened.
func (m *member) startStandIn() (open []io.Closer) {
	s := &standIn{m: m, report: *m.ownReport()}
	peer, probePort, ports, err := m.IdlePorts()
	if err != nil {
		_ = ports.Close()
		return nil // the next start reports it
	}
	peer.NoLifeLanes, peer.Logger = true, slog.New(slog.DiscardHandler)
	peer.Receive, peer.PeerDown = func([]raft.Message) {}, func(raft.NodeID, raft.Boot) {}
	peer.Requests, peer.Clients = s.serveMember, s.serveCommand
	if probePort != nil {
		probes := &http.Server{
			Handler: http.HandlerFunc(s.serveProbe), ReadHeaderTimeout: requestMax, IdleTimeout: requestMax,
			ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		}
		open = append(open, probes)
		go func() { _ = probes.Serve(probePort) }() // it ends when the port is closed
	}
	if t, err := transport.New(peer); err == nil {
		open = append(open, t)
	}
	return append(open, ports)
}

// serveMember is transport.Config.Requests.
func (s *standIn) serveMember(_ context.Context, conn net.Conn, _ string) {
	_ = conn.SetDeadline(time.Now().Add(requestMax)) // an error also appears in the next read
	if r, err := http.ReadRequest(bufio.NewReader(conn)); err != nil || r.Method != http.MethodGet {
		_, _ = io.Copy(io.Discard, conn) // a secondary process waits, as it does during a start
		return
	}
	s.writeStatus(conn)
}

// serveCommand is transport.Config.Clients. It answers only veche status, so that clients try another member.
func (s *standIn) serveCommand(_ context.Context, conn net.Conn, head []byte) {
	_ = conn.SetDeadline(time.Now().Add(requestMax)) // likewise
	r, err := http.ReadRequest(bufio.NewReader(io.MultiReader(bytes.NewReader(head), conn)))
	if err == nil && r.Method == http.MethodGet && r.URL.Path == "/veche/v1/status" {
		s.writeStatus(conn)
	}
}

// serveProbe fails every request at the HTTP port, with the reason.
func (s *standIn) serveProbe(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, cmp.Or(s.m.Obstacle(), api.NoLeaderText), http.StatusServiceUnavailable)
}

func (s *standIn) writeStatus(w io.Writer) {
	r, list := s.report, *s.report.List
	r.Role, r.PeerPorts, r.LastContactMS, r.List = view.RoleFollower, true, -1, &list
	if list.Unready = s.m.Obstacle(); list.Unready != "" {
		r.Warnings = []string{list.Unready}
	}
	_, _ = io.WriteString(w, "HTTP/1.0 200 OK\r\n\r\n") // the other side asks again
	_ = json.NewEncoder(w).Encode(&r)
}
