package daemon

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"veche/raft"
	"veche/transport"
)

// startStandIn answers the other voters' questions for a member that cannot run, since its directory is outdated.
// Otherwise they could not tell it from a lost machine, and would wait for its vote. It does nothing if open has one.
func (m *member) startStandIn(open *closers) {
	if len(open.list) > 0 {
		return
	}
	c, report := m.cfg, m.ownReport()
	ports, err := c.listen(open, &predecessor{})
	if err != nil {
		return // the next start reports it
	}
	_ = ports.client.Close() // so that clients try another member
	t, err := transport.New(transport.Config{
		Self: m.self, Boot: m.wal.Boot(), Listener: c.Platform.Port(ports.peer), Keys: c.peerKeys, NoLifeLanes: true,
		Receive: func([]raft.Message) {}, PeerDown: func(raft.NodeID, raft.Boot) {}, Logger: slog.New(slog.DiscardHandler),
		Requests: func(_ context.Context, conn net.Conn, _ string) {
			_ = conn.SetDeadline(time.Now().Add(joinTakeMax)) // an error also appears in the next read
			if r, err := http.ReadRequest(bufio.NewReader(conn)); err != nil || r.Method != http.MethodGet {
				_, _ = io.Copy(io.Discard, conn) // a further process waits, as it does during a start
				return
			}
			_, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\n") // the other side asks again
			_ = json.NewEncoder(conn).Encode(report)
		},
	})
	if err == nil {
		open.add(t)
	}
}
