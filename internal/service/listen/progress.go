package listen

import (
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// progress counts the bytes of a connection that show whether its transfers advance.
type progress struct {
	// Received counts all bytes from the client.
	Received atomic.Uint64
	// taken counts the bytes of answers that the client has taken. Over gRPC only large writes
	// count, since pings and small requests continue while a stream has stalled.
	taken atomic.Uint64
	// Unsent counts the answers that gRPC has not sent yet.
	Unsent atomic.Int64
}

// Moved returns the counter of the bytes of answers that the client has taken. With Abort it makes
// the connection the Transfer of its answers.
func (c *Conn) Moved() *atomic.Uint64 { return &c.taken }

// Abort closes the connection, which is the only way to drop an answer that is being sent.
func (c *Conn) Abort(bool) {
	if !c.closed.Load() {
		c.owner.slots.memory.Refusals.Add(LimitStalledAnswer, c.From.Addr)
		_ = c.Close()
	}
}

// writePieces writes to a connection that speaks HTTP. It limits the time of each piece, and not
// that of an answer.
func (c *Conn) writePieces(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		_ = c.SetWriteDeadline(time.Now().Add(HTTPWriteMax)) // if this fails, so does the write
		var n int
		n, err = c.Conn.Write(p[written:min(written+Piece, len(p))])
		written += n
		c.taken.Add(uint64(n))
	}
	if isTimeout(err) {
		c.owner.slots.memory.Refusals.Add(LimitStalledAnswer, c.From.Addr)
	}
	return written, err
}

// limitUnsent applies unsentMax to the socket below c, if it has one that allows it.
func limitUnsent(c net.Conn) {
	switch c := c.(type) {
	case syscall.Conn:
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(limitUnsentOf) // without it, progress is seen in larger steps
		}
	case interface{ NetConn() net.Conn }:
		limitUnsent(c.NetConn())
	}
}
