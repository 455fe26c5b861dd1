package postgres

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// forScripts marks the context in which Run connects. Its value is the Script.
type forScripts struct{}

// dialForScripts wraps the dialing of such a connection.
//
// After a timeout, pgconn dials again with a context of its own, to cancel the statement. That is refused here. It
// would show a commit that a synchronous standby lacks, and can crash PgBouncer 1.18.
func (c *Client) dialForScripts(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, kind, addr string) (net.Conn, error) {
		if ctx.Value(forScripts{}) == nil {
			return nil, errors.New("a script is never cancelled")
		}
		conn, err := dial(ctx, kind, addr)
		if err != nil {
			return nil, err
		}
		return heardConn{conn, &c.heard}, nil
	}
}

// A heardConn notes when bytes have last arrived.
type heardConn struct {
	net.Conn
	heard *atomic.Pointer[time.Time]
}

func (c heardConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.heard.Store(new(time.Now()))
	}
	return n, err
}

// untilSilence returns a context that ends once nothing has arrived for a time. So a large answer gets through a
// slow line.
func (c *Client) untilSilence(ctx context.Context, timeout time.Duration) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		defer cancel(context.DeadlineExceeded)
		for left := timeout; left > 0; left = timeout - time.Since(*c.heard.Load()) { // the login was heard
			select {
			case <-time.After(left):
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}
