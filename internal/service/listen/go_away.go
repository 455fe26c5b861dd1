package listen

import "sync/atomic"

// Package grpc can end only all connections of a server in good order. So a Conn says that for itself.

// goAwayFrame has the greatest stream id and no error (RFC 9113 §6.8). The client lets its requests finish, sends new
// ones over another connection, and then closes this one. Closing it here would leave writes with an unknown outcome.
const goAwayFrame = "\x00\x00\x08\x07\x00\x00\x00\x00\x00" + "\x7f\xff\xff\xff\x00\x00\x00\x00"

// The parts of a frame of HTTP/2 that tell where another one may follow.
const (
	frameHeadBytes                  = 9
	headersFrame, continuationFrame = 0x1, 0x9
	endHeadersFlag                  = 0x4
)

// frames follows what gRPC writes to a connection. Only its writer uses the fields besides wanted.
type frames struct {
	wanted atomic.Bool
	sent   bool

	head  [frameHeadBytes]byte // of the latest frame
	known int                  // bytes of the next head
	left  int                  // bytes of the latest frame
}

// GoAway makes a client of gRPC connect anew. That follows the next write.
func (c *Conn) GoAway() { c.frames.wanted.Store(true) }

// wrote records some bytes, and reports whether goAwayFrame is to follow them.
func (f *frames) wrote(p []byte) bool {
	for len(p) > 0 {
		n := min(f.left, len(p))
		if f.left -= n; n == 0 {
			n = copy(f.head[f.known:], p)
			if f.known += n; f.known == frameHeadBytes {
				f.known, f.left = 0, int(f.head[0])<<16|int(f.head[1])<<8|int(f.head[2])
			}
		}
		p = p[n:]
	}
	inHeaders := (f.head[3] == headersFrame || f.head[3] == continuationFrame) && f.head[4]&endHeadersFlag == 0
	due := f.wanted.Load() && !f.sent && f.left == 0 && f.known == 0 && !inHeaders
	f.sent = f.sent || due
	return due
}
