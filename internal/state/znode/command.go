package znode

import (
	"bytes"
	"slices"

	"veche/internal/state/zkwire"
)

// A Verb is the kind of a Command. The numbers are part of its format.
type Verb int32

// The verbs, and the fields that each has.
const (
	Open   Verb = 1 + iota // a session: Session, Timeout, Hash, Spare
	Attach                 // a new connection to one: Session, Timeout, Hash, Zxid
	Keep                   // sessions alive: Sessions
	Write                  // Owner, Time, Who, Requests
	Reap                   // containers: Zxid
	Expire                 // nodes with a TTL: Zxid, Paths
)

// A Command is a replicated command for the tree. It is encoded like a record of the wire, with its verb first.
type Command struct {
	Verb Verb
	Owner
	Timeout  int64 // in milliseconds
	Hash     [32]byte
	Zxid     int64
	Sessions []int64
	Paths    []string
	Spare    bool // the session counts as no growth, so that a client can come and delete nodes of a full store

	Time     int64 // on the clock of the member that has received the requests
	Who      []zkwire.Identity
	Requests []zkwire.Request // of one connection, which are encoded as their Records
	NoIPv6   bool             // their entries for IPv6 are invalid; the store encodes this in its kind of command
}

// Renewed returns the sessions whose timeouts begin again with a command.
func (c *Command) Renewed() []int64 {
	if c.Verb == Open || c.Verb == Attach {
		return []int64{c.Session}
	}
	return c.Sessions
}

// Append appends the command to dst.
func (c *Command) Append(dst []byte) []byte {
	size := 128
	for i := range c.Requests {
		size += 4 + len(c.Requests[i].Record)
	}
	w := zkwire.Writer{Bytes: slices.Grow(dst, size)}
	switch w.Int(int32(c.Verb)); c.Verb {
	case Open, Attach:
		w.Long(c.Session)
		w.Long(c.Timeout)
		w.Long(c.Zxid)
		if w.Buffer(c.Hash[:]); c.Spare {
			w.Bool(true)
		}
	case Keep:
		for _, id := range c.Sessions {
			w.Long(id)
		}
	case Write:
		w.Long(c.Session)
		w.Long(c.Attachment)
		w.Long(c.Time)
		w.Identities(c.Who)
		for i := range c.Requests {
			w.Buffer(c.Requests[i].Record)
		}
	case Reap:
		w.Long(c.Zxid)
	case Expire:
		w.Long(c.Zxid)
		w.Texts(slices.Values(c.Paths))
	}
	return w.Bytes
}

// Decode decodes a command, which shares memory with b. It returns nil if that is malformed.
func Decode(b []byte) *Command {
	r := &zkwire.Reader{Rest: b}
	c := &Command{Verb: Verb(r.Int())}
	switch c.Verb {
	case Open, Attach:
		c.Session, c.Timeout, c.Zxid = r.Long(), r.Long(), r.Long()
		hash := r.Buffer()
		copy(c.Hash[:], hash)
		r.Bad = r.Bad || len(hash) != len(c.Hash)
		c.Spare = c.Verb == Open && string(r.Rest) == "\x01" && r.Bool()
	case Keep:
		for len(r.Rest) > 0 {
			c.Sessions = append(c.Sessions, r.Long())
		}
	case Write:
		c.Session, c.Attachment, c.Time, c.Who = r.Long(), r.Long(), r.Long(), r.Identities()
		for len(r.Rest) > 0 {
			q, ok := zkwire.Parse(r.Buffer())
			if !ok || !q.Op.Writes() {
				return nil
			}
			c.Requests = append(c.Requests, q)
		}
	case Reap:
		c.Zxid = r.Long()
	case Expire:
		c.Zxid, c.Paths = r.Long(), r.Texts()
	default:
		return nil
	}
	if r.Bad || len(r.Rest) > 0 {
		return nil
	}
	return c
}

// WriterOf returns the Owner of an encoded Write without decoding the rest, and false for another command.
func WriterOf(encoded []byte) (Owner, bool) {
	r := zkwire.Reader{Rest: encoded}
	verb, h := Verb(r.Int()), Owner{r.Long(), r.Long()}
	return h, verb == Write && !r.Bad
}

// Growth returns the most by which a command makes a tree larger. It is 0 for deletes, and for all that keeps a session alive.
func (c *Command) Growth() int64 {
	if c.Verb == Open && !c.Spare {
		return sessionSize + fresh
	}
	return c.growthOf(c.Requests)
}

// GrowthAtMost returns an upper bound of the Growth of an encoded Write, Reap or Expire without decoding it. It fails if the
// command may have an ACL that stands for the caller's identities, since that can grow to any size.
func GrowthAtMost(encoded []byte) (growth int64, ok bool) {
	const createBytesMin = 25
	n := int64(len(encoded))
	return n + n/createBytesMin*(nodeSize+indexSize+int64(len("-2147483648"))), !bytes.Contains(encoded, []byte(schemeCaller))
}

// fresh is the size of a new tree, which the first Open makes.
var fresh = New(0).size

func (c *Command) growthOf(requests []zkwire.Request) (sum int64) {
	for i := range requests {
		q := &requests[i]
		if q.Op.Creates() {
			sum += int64(nodeSize + indexSize + len(q.Path) + len("-2147483648"))
		}
		if q.Op.Creates() || q.Op == zkwire.OpSetACL {
			acl, _ := c.resolveACL(q.ACL) // an invalid one is empty
			sum += int64(len(acl))
		}
		sum += int64(len(q.Data)) + c.growthOf(q.Parts)
	}
	return sum
}
