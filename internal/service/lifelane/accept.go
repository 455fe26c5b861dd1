package lifelane

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"

	"veche/internal/service/listen"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/network"
)

// Await serves the request that opens a lane, until the lane or ctx ends. It returns the lane's lease,
// and reports whether the steward and its application have died.
func Await(ctx context.Context, w http.ResponseWriter, r *http.Request) (lease int64, died bool) {
	query := r.URL.Query()
	lease, err := strconv.ParseInt(query.Get("lease"), 16, 64)
	signs, _ := hex.DecodeString(query.Get("signs")) // the length tells
	if err != nil || len(signs) != network.SignsBytes {
		http.Error(w, "a life lane needs a lease and its signs", http.StatusBadRequest)
		return 0, false
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "a life lane needs HTTP/1.1", http.StatusBadRequest)
		return 0, false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	tcp, err := directBelow(conn, network.DecodeSigns(signs))
	if err != nil {
		_, _ = fmt.Fprintf(conn, "HTTP/1.1 409 Conflict\r\nConnection: close\r\n\r\nthe connection is not direct, as far as can be seen: %v", err)
		return 0, false
	}
	if _, err := io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n"); err != nil {
		return 0, false
	}
	return lease, awaitEnd(tcp)
}

// awaitEnd waits until a lane ends or has data, and reports whether it has ended in good order.
//
// The kernel reports a reset only once, perhaps to package http, and then reports an ordinary end.
// So the state of the socket decides.
func awaitEnd(tcp *net.TCPConn) bool {
	_, err := tcp.Read(make([]byte, 1))
	return err == io.EOF && closedByPeer(tcp)
}

// directBelow returns the socket below an accepted connection, if it has the signs of its dialer.
func directBelow(conn net.Conn, signs network.Signs) (*net.TCPConn, error) {
	switch c := network.Unwrap(conn).(type) {
	case *net.TCPConn:
		return c, network.Check(c, signs)
	case *listen.Conn:
		return directBelow(c.Conn, signs)
	case *endpoint.Lent:
		return directBelow(c.Conn, signs)
	case interface{ NetConn() net.Conn }:
		return directBelow(c.NetConn(), signs)
	}
	return nil, errNotTCP
}

var errNotTCP = errors.New("a life lane needs TCP")
