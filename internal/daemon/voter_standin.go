package daemon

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
	m      *Member
	report api.StatusReport // when the member stopped
}

// startStandIn opens the ports of a stand-in. It does nothing if open has one.
func (m *Member) startStandIn(open *closers) {
	if len(open.list) > 0 {
		return
	}
	c, s := m.cfg, &standIn{m: m, report: *m.ownReport()}
	ports, err := c.listen(open, &predecessor{})
	if err != nil {
		return // the next start reports it
	}
	_ = ports.client.Close() // so that clients try another member
	t, err := transport.New(transport.Config{
		Self: m.Self, Boot: m.wal.Boot(), Listener: c.Platform.Port(ports.peer), Keys: c.peerKeys, NoLifeLanes: true,
		Receive: func([]raft.Message) {}, PeerDown: func(raft.NodeID, raft.Boot) {}, Logger: slog.New(slog.DiscardHandler),
		Requests: s.serveMember, Clients: s.serveCommand,
	})
	if err == nil {
		open.add(t)
	}
	if ports.http != nil {
		probes := &http.Server{
			Handler: http.HandlerFunc(s.serveProbe), ReadHeaderTimeout: joinTakeMax, IdleTimeout: joinTakeMax,
			ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		}
		open.add(probes)
		go func() { _ = probes.Serve(ports.http) }() // it ends when the port is closed
	}
}

// serveMember is transport.Config.Requests.
func (s *standIn) serveMember(_ context.Context, conn net.Conn, _ string) {
	_ = conn.SetDeadline(time.Now().Add(joinTakeMax)) // an error also appears in the next read
	if r, err := http.ReadRequest(bufio.NewReader(conn)); err != nil || r.Method != http.MethodGet {
		_, _ = io.Copy(io.Discard, conn) // a further process waits, as it does during a start
		return
	}
	s.writeStatus(conn)
}

// serveCommand is transport.Config.Clients. It answers only veche status, so that clients try another member.
func (s *standIn) serveCommand(_ context.Context, conn net.Conn, head []byte) {
	_ = conn.SetDeadline(time.Now().Add(joinTakeMax)) // likewise
	r, err := http.ReadRequest(bufio.NewReader(io.MultiReader(bytes.NewReader(head), conn)))
	if err == nil && r.Method == http.MethodGet && r.URL.Path == "/veche/v1/status" {
		s.writeStatus(conn)
	}
}

// serveProbe fails every request at the HTTP port, with the reason.
func (s *standIn) serveProbe(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, cmp.Or(s.m.obstacle(), api.NoLeaderText), http.StatusServiceUnavailable)
}

func (s *standIn) writeStatus(w io.Writer) {
	r, list := s.report, *s.report.List
	r.Role, r.PeerPorts, r.LastContactMS, r.List = view.RoleFollower, true, -1, &list
	if list.Unready = s.m.obstacle(); list.Unready != "" {
		r.Warnings = []string{list.Unready}
	}
	_, _ = io.WriteString(w, "HTTP/1.0 200 OK\r\n\r\n") // the other side asks again
	_ = json.NewEncoder(w).Encode(&r)
}
