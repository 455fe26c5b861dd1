package zkwire

import "slices"

// A Request is what a client asks after its Hello, or a part of a multi. The operation says which fields are set.
type Request struct {
	Xid    int32
	Op     Op
	Number int32 // the flags of a create, a version, or a kind of watch
	Watch  bool
	TTL    int64  // of an OpCreateTTL, in milliseconds
	Path   string // the scheme of an OpAuth
	Data   []byte // nil if it is null; it shares memory with the frame
	ACL    []ACL
	Parts  []Request
	Known  *KnownWatches
	Record []byte // the whole frame after its length
}

// KnownWatches are the watches that a client had on its last connection.
type KnownWatches struct {
	Zxid                                          int64 // the last one that it has seen
	Data, Absent, Children, Persistent, Recursive []string
}

// Parse decodes the record of a request, and reports whether it is well formed. Like ZooKeeper, it ignores further bytes.
func Parse(record []byte) (q Request, ok bool) {
	r := &Reader{Rest: record}
	q.Xid, q.Op, q.Record = r.Int(), Op(r.Int()), record
	q.parseBody(r)
	return q, !r.Bad
}

func (q *Request) parseBody(r *Reader) {
	switch q.Op {
	case OpCreate, OpCreate2, OpCreateContainer, OpCreateTTL:
		if q.Path, q.Data, q.ACL, q.Number = r.Text(), r.Buffer(), r.ACLs(), r.Int(); q.Op == OpCreateTTL {
			q.TTL = r.Long()
		}
	case OpDelete, OpCheck, OpCheckWatches, OpRemoveWatches, OpAddWatch:
		q.Path, q.Number = r.Text(), r.Int()
	case OpExists, OpGet, OpChildren, OpChildren2:
		q.Path, q.Watch = r.Text(), r.Bool()
	case OpSet:
		q.Path, q.Data, q.Number = r.Text(), r.Buffer(), r.Int()
	case OpSetACL:
		q.Path, q.ACL, q.Number = r.Text(), r.ACLs(), r.Int()
	case OpGetACL, OpSync, OpEphemerals, OpDescendants:
		q.Path = r.Text()
	case OpAuth:
		q.Number, q.Path, q.Data = r.Int(), r.Text(), r.Buffer()
	case OpMulti, OpMultiRead:
		q.parseParts(r)
	case OpSetWatches, OpSetWatches2:
		if q.Known = (&KnownWatches{Zxid: r.Long(), Data: r.Texts(), Absent: r.Texts(), Children: r.Texts()}); q.Op == OpSetWatches2 {
			q.Known.Persistent, q.Known.Recursive = r.Texts(), r.Texts()
		}
	case OpSASL:
		q.Data = r.Buffer()
	case OpPing, OpClose, OpWhoAmI:
	default:
		q.Op = OpUnserved
	}
}

// parseParts decodes a multi. One part that is not served makes the whole of it OpUnserved.
func (q *Request) parseParts(r *Reader) {
	for !r.Bad {
		op, done, _ := Op(r.Int()), r.Bool(), r.Int()
		if done {
			return
		}
		part := Request{Op: OpUnserved}
		if q.Op == OpMulti && op.isWritingPart() || q.Op == OpMultiRead && (op == OpGet || op == OpChildren) {
			part.Op = op
			part.parseBody(r)
		}
		if part.Op == OpUnserved {
			q.Op, q.Parts = OpUnserved, nil
			return
		}
		q.Parts = append(q.Parts, part)
	}
}

// Request appends the frame of a request, as a client does.
func (w *Writer) Request(q *Request) {
	at := w.Reserve()
	w.Int(q.Xid)
	w.Int(int32(q.Op))
	w.body(q)
	w.End(at)
}

func (w *Writer) body(q *Request) {
	switch q.Op {
	case OpCreate, OpCreate2, OpCreateContainer, OpCreateTTL:
		w.Text(q.Path)
		w.Buffer(q.Data)
		w.ACLs(q.ACL)
		if w.Int(q.Number); q.Op == OpCreateTTL {
			w.Long(q.TTL)
		}
	case OpDelete, OpCheck, OpCheckWatches, OpRemoveWatches, OpAddWatch:
		w.Text(q.Path)
		w.Int(q.Number)
	case OpExists, OpGet, OpChildren, OpChildren2:
		w.Text(q.Path)
		w.Bool(q.Watch)
	case OpSet:
		w.Text(q.Path)
		w.Buffer(q.Data)
		w.Int(q.Number)
	case OpSetACL:
		w.Text(q.Path)
		w.ACLs(q.ACL)
		w.Int(q.Number)
	case OpGetACL, OpSync, OpEphemerals, OpDescendants:
		w.Text(q.Path)
	case OpAuth:
		w.Int(q.Number)
		w.Text(q.Path)
		w.Buffer(q.Data)
	case OpSASL:
		w.Buffer(q.Data)
	case OpMulti, OpMultiRead:
		for i := range q.Parts {
			w.Part(q.Parts[i].Op, -1)
			w.body(&q.Parts[i])
		}
		w.EndParts()
	case OpSetWatches, OpSetWatches2:
		k := q.Known
		lists := [][]string{k.Data, k.Absent, k.Children}
		if w.Long(k.Zxid); q.Op == OpSetWatches2 {
			lists = append(lists, k.Persistent, k.Recursive)
		}
		for _, paths := range lists {
			w.Texts(slices.Values(paths))
		}
	default:
	}
}
