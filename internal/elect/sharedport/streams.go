package sharedport

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"veche/internal/rules/sharing"
)

// The routes.
const (
	ReportsRoute = "POST /veche/v1/holder" // a sharing.Report on each line, as JSON
	TunnelRoute  = "POST /veche/v1/tunnel" // gRPC, as over the connection of the voter's own steward
)

// ReportEvery is the longest time between two reports.
const ReportEvery = 500 * time.Millisecond

// accepted is the whole answer to either request.
const accepted = "HTTP/1.1 101 Veche\r\n\r\n"

// ErrUnknown means that the other side does not have a route.
var ErrUnknown = errors.New("it is an earlier release of veche elect, a server, or another program")

// Request asks for a route over a connection. It closes that if it fails.
func Request(ctx context.Context, conn net.Conn, route string) error {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	answer := make([]byte, len(accepted))
	_, err := io.WriteString(conn, route+" HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n")
	if err == nil {
		_, err = io.ReadFull(conn, answer)
	}
	if !stop() {
		return ctx.Err()
	}
	if err == nil && string(answer) != accepted {
		err = ErrUnknown
	}
	if err != nil {
		conn.Close()
	}
	return err
}

// Report serves ReportsRoute until the connection or the request's context ends. look returns the present report,
// and a channel that is closed when the next one is due early, or nil.
func Report(w http.ResponseWriter, r *http.Request, look func() (sharing.Report, <-chan struct{})) {
	conn, ok := accept(w)
	if !ok {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(r.Context(), func() { conn.Close() })()
	for out := json.NewEncoder(conn); ; {
		report, changed := look()
		if out.Encode(report) != nil {
			return
		}
		select {
		case <-changed:
		case <-time.After(ReportEvery):
		case <-r.Context().Done():
			return
		}
	}
}

// Tunnel serves TunnelRoute until either connection ends. It closes voter.
func Tunnel(w http.ResponseWriter, voter net.Conn) {
	defer voter.Close()
	conn, ok := accept(w)
	if !ok {
		return
	}
	defer conn.Close()
	go func() { _, _ = io.Copy(voter, conn); _ = voter.Close() }() // either end closes both
	_, _ = io.Copy(conn, voter)
}

// accept takes the connection of a request over. The other side sends nothing before it has the answer.
func accept(w http.ResponseWriter) (net.Conn, bool) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, false
	}
	_, _ = io.WriteString(conn, accepted) // an error also appears in the next write
	return conn, true
}
