package zkwire

import "encoding/binary"

// A Writer appends records to Bytes.
type Writer struct {
	Bytes []byte
	// Limit, unless it is 0, is the length beyond which Bytes does not grow. Excess counts what was left out.
	Limit, Excess int
}

// fits reports whether n more bytes may be appended.
func (w *Writer) fits(n int) bool {
	if w.Limit != 0 && (w.Excess > 0 || len(w.Bytes)+n > w.Limit) {
		w.Excess += n
		return false
	}
	return true
}

// Bool appends a bool.
func (w *Writer) Bool(v bool) {
	if !w.fits(1) {
		return
	}
	if w.Bytes = append(w.Bytes, 0); v {
		w.Bytes[len(w.Bytes)-1] = 1
	}
}

// Int appends an int.
func (w *Writer) Int(v int32) {
	if w.fits(4) {
		w.Bytes = binary.BigEndian.AppendUint32(w.Bytes, uint32(v))
	}
}

// Long appends a long.
func (w *Writer) Long(v int64) {
	if w.fits(8) {
		w.Bytes = binary.BigEndian.AppendUint64(w.Bytes, uint64(v))
	}
}

// Raw appends bytes that are encoded already.
func (w *Writer) Raw(s string) {
	if w.fits(len(s)) {
		w.Bytes = append(w.Bytes, s...)
	}
}

// Text appends a string, or a buffer that is not null.
func (w *Writer) Text(s string) {
	w.Int(int32(len(s)))
	w.Raw(s)
}

// Buffer appends a buffer, which is null if it is nil.
func (w *Writer) Buffer(b []byte) {
	if b == nil {
		w.Int(-1)
	} else if w.Int(int32(len(b))); w.fits(len(b)) {
		w.Bytes = append(w.Bytes, b...)
	}
}

// Texts appends a list of the strings that all yields.
func (w *Writer) Texts(all func(yield func(string) bool)) {
	at, n := w.Reserve(), 0
	for s := range all {
		w.Text(s)
		n++
	}
	w.fill(at, n)
}

// Identities appends a list of identities.
func (w *Writer) Identities(all []Identity) {
	w.Int(int32(len(all)))
	for _, id := range all {
		w.Text(id.Scheme)
		w.Text(id.ID)
	}
}

// ACLs appends a list of ACLs.
func (w *Writer) ACLs(all []ACL) {
	w.Int(int32(len(all)))
	for _, a := range all {
		w.Int(int32(a.Perms))
		w.Text(a.Scheme)
		w.Text(a.ID)
	}
}

// Stat appends a Stat.
func (w *Writer) Stat(s Stat) {
	for _, v := range [...]int64{s.Czxid, s.Mzxid, s.Ctime, s.Mtime} {
		w.Long(v)
	}
	for _, v := range [...]int32{s.Version, s.Cversion, s.Aversion} {
		w.Int(v)
	}
	w.Long(s.Owner)
	w.Int(s.Length)
	w.Int(s.Children)
	w.Long(s.Pzxid)
}

// Reserve begins a frame, and returns its position for End.
func (w *Writer) Reserve() (at int) {
	at = len(w.Bytes)
	w.Int(0)
	return at
}

func (w *Writer) fill(at, n int) {
	if w.Excess == 0 {
		binary.BigEndian.PutUint32(w.Bytes[at:], uint32(n))
	}
}

// End ends a frame.
func (w *Writer) End(at int) { w.fill(at, len(w.Bytes)-at-4) }

// Begin begins the frame of a reply, and returns its position for End.
func (w *Writer) Begin(xid int32, zxid int64, code Code) (at int) {
	at = w.Reserve()
	w.Int(xid)
	w.Long(zxid)
	w.Int(int32(code))
	return at
}

// Reply appends a reply without a body.
func (w *Writer) Reply(xid int32, zxid int64, code Code) { w.End(w.Begin(xid, zxid, code)) }

// Part begins a part of a multi. That of a failure is complete.
func (w *Writer) Part(op Op, code Code) {
	w.Int(int32(op))
	w.Bool(false)
	if w.Int(int32(code)); op == OpFailed {
		w.Int(int32(code))
	}
}

// EndParts follows the last part of a multi.
func (w *Writer) EndParts() {
	w.Int(-1)
	w.Bool(true)
	w.Int(-1)
}

// EventXid is the xid of an event, and AuthXid that of an OpAuth.
const EventXid, AuthXid = -1, -4

// Event appends the frame of an event.
func (w *Writer) Event(zxid int64, e Event, path string) {
	const connected = 3
	at := w.Begin(EventXid, zxid, OK)
	w.Int(int32(e))
	w.Int(connected)
	w.Text(path)
	w.End(at)
}
