package network

import (
	"context"
	"net"
	"strings"
	"sync"
	"time"
)

const (
	// stallTrips is how many round trips a pause of TCP must take before a new connection is quicker. On average
	// half of the pause is left, and a connection with TLS and a greeting takes up to four round trips.
	stallTrips = 8
	// RedialEvery is the least time between two dials of Redial. That is half of Linux's shortest pause.
	RedialEvery = 100 * time.Millisecond
	// redialShare slows Redial down: it prolongs a long loss of packets by at most one in so many parts.
	redialShare = 10
	// redialMax limits one dial, so that few run in parallel. After that time the kernel would repeat its SYN.
	redialMax = time.Second
)

// Stalled reports whether TCP has timed out on what was written to conn, and now pauses for much longer than a new
// connection would take. That is not so if the other process is frozen, since its kernel acknowledges, or if the
// link is only slow. It reports false if conn is closed, or if the system does not tell.
func Stalled(conn net.Conn) bool {
	var pause, trip time.Duration
	switch c := Unwrap(conn).(type) {
	case *net.TCPConn:
		pause, trip = backoffOf(c)
	case interface{ NetConn() net.Conn }:
		return Stalled(c.NetConn())
	case interface {
		Backoff() (pause, trip time.Duration) // of another Network
	}:
		pause, trip = c.Backoff()
	}
	return pause > stallTrips*trip
}

// SameHost returns a DialFunc that connects to the IP address of conn, which was dialed as address. It asks no DNS,
// since a lost query is repeated only after seconds. For a list of addresses, it returns dial itself.
func SameHost(dial DialFunc, conn net.Conn, address string) DialFunc {
	if strings.Contains(address, ",") {
		return dial // TLS must know which of them answers
	}
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dial(ctx, network, conn.RemoteAddr().String())
	}
}

// Redial dials again and again, and returns the first connection. Dials overlap, so a long round trip does no
// harm. Their errors are ignored, since a missing route may return. The only error is that of ctx.
func Redial(ctx context.Context, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	var dials sync.WaitGroup
	defer dials.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for first, began := make(chan net.Conn), time.Now(); ; {
		dials.Go(func() {
			brief, cancel := context.WithTimeout(ctx, redialMax)
			defer cancel()
			if conn, err := dial(brief); err == nil {
				select {
				case first <- conn:
				case <-ctx.Done():
					conn.Close()
				}
			}
		})
		select {
		case conn := <-first:
			return conn, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(max(RedialEvery, time.Since(began)/redialShare)):
		}
	}
}
