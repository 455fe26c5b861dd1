package zkwire

// PasswordBytes is the length of a session's password.
const PasswordBytes = 16

// A Hello is the first frame of a client, or the answer to it. An answer without a timeout says that the session has expired.
type Hello struct {
	Zxid     int64 // the last one that the client has seen; not in an answer
	Timeout  int32 // in milliseconds
	Session  int64 // 0 asks for a new one
	Password []byte
	// HasReadOnly means that the frame ends with a further bool. A client that omits it does not expect it either.
	HasReadOnly bool
}

// ParseHello decodes a client's first record, and reports whether it is well formed.
func ParseHello(record []byte) (h Hello, ok bool) {
	r := &Reader{Rest: record}
	_, h.Zxid, h.Timeout, h.Session, h.Password = r.Int(), r.Long(), r.Int(), r.Long(), r.Buffer()
	h.HasReadOnly = len(r.Rest) > 0
	return h, !r.Bad
}

// Hello appends the first frame of a client, or else of a server.
func (w *Writer) Hello(h Hello, ofClient bool) {
	at := w.Reserve()
	if w.Int(0); ofClient {
		w.Long(h.Zxid)
	}
	w.Int(h.Timeout)
	w.Long(h.Session)
	if w.Buffer(h.Password); h.HasReadOnly {
		w.Bool(false)
	}
	w.End(at)
}

// FrameLength returns the length of the frame that begins b, with the four bytes that state it, or 0 if those have
// not arrived. It is negative if the frame exceeds FrameMax.
func FrameLength(b []byte) int { return FrameLengthUpTo(b, FrameMax) }

// FrameLengthUpTo is FrameLength with another limit.
func FrameLengthUpTo(b []byte, limit int) int {
	r := Reader{Rest: b}
	switch n := r.Int(); {
	case r.Bad:
		return 0
	case n < 0 || int(n) > limit:
		return -1
	default:
		return 4 + int(n)
	}
}
