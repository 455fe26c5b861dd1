package zkapi

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"veche/internal/listen"
	"veche/internal/zkwire"
)

// input reads the frames of a connection. Its buffer is small, unless a frame is large or many arrive at once.
type input struct {
	socket *listen.Conn
	memory *listen.Memory

	buf    []byte         // what has arrived
	used   int            // by the frames that were returned last
	filled bool           // the latest read has filled the buffer
	charge *listen.Charge // for a large buffer
	moving bool           // the charge is open, so the connection is closed if it stalls
}

// first reads the record of the first frame, or else a four-letter command.
func (in *input) first() (record []byte, word string, ok bool) {
	_ = in.socket.SetReadDeadline(time.Now().Add(listen.HandshakeMax)) // if this fails, so does the read
	defer func() { _ = in.socket.SetReadDeadline(time.Time{}) }()
	for in.buf = make([]byte, 0, idleBytes); in.fill(); {
		switch n := zkwire.FrameLength(in.buf); {
		case n < 0:
			return nil, string(in.buf[:4]), false
		case n > helloBytesMax:
			return nil, "", false
		case n > 0 && n <= len(in.buf):
			in.used = n
			return in.buf[4:n], "", true
		}
	}
	return nil, "", false
}

func (in *input) fill() bool {
	n, _ := in.socket.Read(in.buf[len(in.buf):cap(in.buf)]) // an error comes again with the next read
	in.buf = in.buf[:len(in.buf)+n]
	in.filled = len(in.buf) == cap(in.buf)
	return n > 0
}

// requests waits for a request, and appends all that have arrived. They share the buffer until the next call. It returns
// false if the connection ends after them. It calls heard whenever bytes arrive.
func (in *input) requests(all []zkwire.Request, heard func()) (_ []zkwire.Request, more bool) {
	in.buf, in.used = in.buf[:copy(in.buf, in.buf[in.used:])], 0
	for {
		rest := in.buf[in.used:]
		switch n := zkwire.FrameLength(rest); {
		case n < 0:
			in.memory.Refusals.Add(listen.LimitFrameSize, in.socket.From.Addr)
			return all, false
		case n > 0 && n <= len(rest):
			q, ok := zkwire.Parse(rest[4:n])
			if !ok {
				return all, false
			}
			all, in.used = append(all, q), in.used+n
		case len(all) > 0:
			if in.moving {
				in.charge.Resize(in.charge.Bytes(), false)
				in.moving = false
			}
			return all, true
		case !in.resize(n) || !in.fill():
			return nil, false
		default:
			heard()
		}
	}
}

// resize gives the buffer room for a frame. It reports whether there is memory for that.
func (in *input) resize(frame int) bool {
	size := idleBytes
	switch {
	case frame > idleBytes && frame <= cap(in.buf):
		size = cap(in.buf)
	case frame > idleBytes:
		size = max(frame, burstBytes)
	case in.filled && len(in.buf) > 0 && !in.memory.Requests.Crowded(): // more is on its way
		size = burstBytes
	}
	if size != cap(in.buf) {
		if in.release(); size > idleBytes && !in.await(size) {
			return false
		}
		in.buf = append(make([]byte, 0, size), in.buf...)
	}
	if in.charge != nil && !in.moving {
		in.charge.Begin(in.charge.Bytes(), in)
		in.moving = true
	}
	return true
}

func (in *input) await(size int) (ok bool) {
	ctx, cancel := context.WithTimeout(in.socket.Open, listen.BodyMax)
	defer cancel()
	if in.charge, ok = in.memory.Requests.Wait(ctx, int64(size)); !ok {
		in.memory.Refusals.Add(listen.LimitRequestMemory, in.socket.From.Addr)
	}
	return ok
}

func (in *input) release() {
	in.charge.Release()
	in.charge, in.moving = nil, false
}

// Moved implements listen.Transfer, as does Abort.
func (in *input) Moved() *atomic.Uint64 { return &in.socket.Received }

// Abort closes a connection whose frame has stopped arriving.
func (in *input) Abort(bool) {
	in.memory.Refusals.Add(listen.LimitStalledRequest, in.socket.From.Addr)
	_ = in.socket.Close() // it may be closed
}

// drain ends the output, and waits briefly for the client to close. Closing a socket with unread bytes resets it, and the client could lose the last reply.
func (in *input) drain() {
	in.release()
	in.socket.CloseWrite()
	_ = in.socket.SetReadDeadline(time.Now().Add(time.Second)) // if this fails, so does the read
	_, _ = io.Copy(io.Discard, in.socket)                      // it ends one way or the other
}
