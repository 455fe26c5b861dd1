package zkapi

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"veche/internal/protocols/zkconn"
	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/state/zkwire"
	"veche/internal/sys/secure"
)

// input reads the frames of a connection. Its buffer is small, unless a frame is large or many arrive at once.
type input struct {
	socket  *listen.Conn
	memory  *listen.Memory
	service *service.Service
	limit   int // Settings.FrameMax

	buf    []byte         // what has arrived
	used   int            // by the frames that were returned last
	filled bool           // the latest read has filled the buffer
	charge *listen.Charge // for a large buffer
	moving bool           // the charge is open, so the connection is closed if it stalls
	pace   pace
}

// first reads the record of the first frame, or else a four-letter command.
func (in *input) first() (record []byte, word string, ok bool) {
	_ = in.socket.SetReadDeadline(time.Now().Add(listen.HandshakeMax)) // if this fails, so does the read
	defer func() { _ = in.socket.SetReadDeadline(time.Time{}) }()
	for in.buf = make([]byte, 0, idleBytes); in.fill(0); {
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

// small reads a request without more memory. Of one that is too large for that, it returns enough to refuse it.
func (in *input) small() (q zkwire.Request, ok bool) {
	in.buf, in.used = in.buf[:copy(in.buf, in.buf[in.used:])], 0
	for {
		switch n := zkwire.FrameLength(in.buf); {
		case n > 0 && n <= len(in.buf):
			in.used = n
			return zkwire.Parse(in.buf[4:n])
		case n > 0 && len(in.buf) == cap(in.buf):
			r := zkwire.Reader{Rest: in.buf[4:]}
			if q.Xid, q.Op = r.Int(), zkwire.Op(r.Int()); q.Op != zkwire.OpSASL {
				q.Op = zkwire.OpUnserved
			}
			q.Data = r.Rest[4:5] // the first byte of a token tells its mechanism
			return q, true
		case n < 0 || !in.fill(0):
			return q, false
		}
	}
}

// fill reads what has arrived. While others wait for memory it stops at the end of the frame, so that a large buffer becomes empty
// and is given up. Otherwise a client that never pauses would keep it for ever.
func (in *input) fill(frame int) bool {
	end := cap(in.buf)
	if in.charge != nil && in.memory.Requests.Waiting() > 0 {
		end = max(frame, idleBytes)
	}
	n, _ := in.socket.Read(in.buf[len(in.buf):end]) // an error comes again with the next read
	in.buf = in.buf[:len(in.buf)+n]
	in.filled = len(in.buf) == cap(in.buf)
	return n > 0
}

// topUp reads a further record that TLS has received, and reports whether there was one. It does not wait.
// A read returns only one record, so without this each write of a client would have a command and a commit of its own.
func (in *input) topUp() bool {
	if _, secured := in.socket.Conn.(*secure.Conn); !secured || len(in.buf) == cap(in.buf) || in.memory.Requests.Waiting() > 0 {
		return false
	}
	return in.readBy(time.Unix(1, 0))
}

// readBy reads what arrives before a deadline, and reports whether anything has.
func (in *input) readBy(deadline time.Time) bool {
	_ = in.socket.SetReadDeadline(deadline) // if this fails, so does the read
	defer func() { _ = in.socket.SetReadDeadline(time.Time{}) }()
	n, _ := in.socket.Read(in.buf[len(in.buf):cap(in.buf)]) // TLS goes on after a timeout, and any other error comes again
	in.buf = in.buf[:len(in.buf)+n]
	in.filled = len(in.buf) == cap(in.buf)
	return n > 0
}

// requests waits for a request, and appends those that have arrived. They share the buffer until the next call. It returns
// false if the connection ends after them. It calls heard whenever bytes arrive.
func (in *input) requests(all []zkwire.Request, heard func()) (_ []zkwire.Request, more bool) {
	defer in.rest()
	in.buf, in.used = in.buf[:copy(in.buf, in.buf[in.used:])], 0
	var began time.Time // zero unless the first request needs the leader
	for {
		rest := in.buf[in.used:]
		switch n := zkwire.FrameLengthUpTo(rest, frameLimit(in.limit, in.memory)); {
		case n < 0:
			in.memory.Refusals.Add(listen.LimitFrameSize, in.socket.From.Addr)
			return all, false
		case n > 0 && n <= len(rest) && len(all) < requestsMax:
			q, ok := zkwire.Parse(rest[4:n])
			if !ok || !in.takesParts(len(q.Parts)) {
				return all, false
			}
			if zkconn.Asks(&q) && began.IsZero() {
				if len(all) > 0 {
					return all, true // the reads before it need not wait
				}
				began = time.Now()
			}
			all, in.used = append(all, q), in.used+n
		case len(all) > 0 && began.IsZero():
			return all, true
		case len(all) > 0:
			if len(all) == requestsMax || !in.gather(len(all), began) {
				in.pace.gathered(len(all))
				return all, true
			}
			heard()
		case !in.resize(n) || !in.fill(n):
			return nil, false
		default:
			heard()
		}
	}
}

// resize gives the buffer room for a frame. It reports whether there is memory for that.
func (in *input) resize(frame int) bool {
	size, budget := idleBytes, &in.memory.Requests
	switch {
	case frame > idleBytes && frame <= cap(in.buf):
		size = cap(in.buf)
	case frame > idleBytes:
		if size = frame; in.hasPlenty() {
			size = max(frame, burstBytes)
		}
	case in.filled && len(in.buf) > 0 && in.hasPlenty(): // more is on its way
		size = burstBytes
	}
	if size != cap(in.buf) {
		if size == idleBytes {
			in.release()
		} else if !in.await(min(requestCopies*int64(size), budget.MajorLimit())) { // the rest is for small requests
			return false
		}
		in.buf = append(make([]byte, 0, size), in.buf...)
	}
	in.follow(in)
	return true
}

// hasPlenty reports whether a buffer may be larger than its frame needs.
func (in *input) hasPlenty() bool {
	budget := &in.memory.Requests
	return budget.Bytes()+requestCopies*burstBytes <= budget.MajorLimit() && budget.Waiting() == 0
}

// await changes the size of the charge. The old buffer stays charged while it waits.
func (in *input) await(bytes int64) (ok bool) {
	ctx, cancel := context.WithTimeout(in.socket.Open, listen.BodyMax)
	defer cancel()
	switch in.rest(); {
	case in.charge == nil:
		in.charge, ok = in.memory.Requests.Wait(ctx, bytes)
	case bytes <= in.charge.Bytes():
		in.charge.Begin(bytes, in)
		in.moving = true
		return true
	default:
		ok = in.charge.Grow(ctx, bytes)
	}
	if !ok && in.socket.Open.Err() == nil {
		in.memory.Refusals.Add(listen.LimitRequestMemory, in.socket.From.Addr)
	}
	return ok
}

// follow opens the charge, if there is one, until rest is called. The connection is closed if the transfer stalls while memory is scarce.
func (in *input) follow(t listen.Transfer) {
	if in.charge != nil && !in.moving {
		in.charge.Tolerate()
		in.charge.Begin(in.charge.Bytes(), t)
		in.moving = true
	}
}

func (in *input) rest() {
	if in.moving {
		in.charge.Resize(in.charge.Bytes(), false)
		in.moving = false
	}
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
