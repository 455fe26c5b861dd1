package raft

import (
	"encoding/binary"
	"errors"
	"slices"
)

// The encoding of messages and of what is on disk. Every format begins with a version,
// and its bytes are not trusted:
//
//   - every length is compared with the number of bytes that follow before anything is
//     allocated, and the memory allocated is less than four times the input;
//   - every value has exactly one encoding, so what is decoded encodes to the same
//     bytes (a varint that is longer than necessary is refused);
//   - extra bytes at the end are refused.
//
// Numbers are varints (a Time is zigzag-encoded), small ones a single byte. Strings and
// lists follow their length. The heads of entries have a fixed size and precede all
// data:
//
//	count | term 8 · length 7, kind 1 | term · length, kind | … | data | data | …
//
// So one pass checks them all, and one copy takes all the data. Each layout is
// described once, by a method of coder that both writes and reads it.
const (
	messageVersion       = 3 // and 4 for a heartbeat with Heir, a digest with Capacity, a fetch with Annex, or a read with a note or an answer
	writeVersion         = 2
	baseVersion          = 1
	configurationVersion = 3 // and 4 with Skipped
	// floorVersion is followed by the floor and a configuration without it. Later releases
	// must keep this layout for the entry that raises the floor.
	floorVersion = 5
)

// entryHead is the size of an entry's head: the term, and then the length of the data
// shifted left by 8 with the kind in the lowest byte, both little-endian. It is a third
// of the size of an Entry in memory, which limits what a forged count can allocate.
const entryHead = 16

// ErrMalformed is wrapped by all errors of the Decode functions. It means that no
// Append function of this version has written the bytes. The error's text names the
// field.
var ErrMalformed = errors.New("malformed bytes")

// malformedError is an error in a field.
type malformedError struct{ what, field, fault string }

// The ways in which a field is wrong.
const (
	faultShort   = "ends too early"
	faultVarint  = "is not a number of at most 64 bits in its shortest form"
	faultRange   = "is out of range"
	faultLonger  = "is larger than the bytes that follow"
	faultTooBig  = "is larger than its limit"
	faultUnknown = "is unknown to this program; if a newer release of Veche wrote it, upgrade this one"
	faultOrder   = "are not in increasing order"
)

// Error returns the error in one sentence.
func (e *malformedError) Error() string {
	return "malformed " + e.what + ": " + e.field + " " + e.fault
}

// Unwrap returns ErrMalformed.
func (e *malformedError) Unwrap() error { return ErrMalformed }

// Is reports whether target is ErrNewer, and the field has a version or kind that is unknown.
func (e *malformedError) Is(target error) bool { return target == ErrNewer && e.fault == faultUnknown }

// EncodedSize returns how many bytes e takes in a Message or a Write. The count of the
// entries takes at most ten more.
func EncodedSize(e *Entry) int { return entryHead + len(e.Data) }

// AppendMessage appends the encoding of m to dst and returns the extended buffer. It
// encodes the envelope and the body that m.Kind determines. The indexes of entries are
// not encoded: those of Append follow PrevIndex without a gap, and those of Propose
// have no meaning. It allocates only if the capacity of dst is too small.
func AppendMessage(dst []byte, m *Message) []byte {
	c := coder{b: dst}
	c.message(m)
	return c.b
}

// DecodeMessage sets *m to the message that b encodes. It does not keep b: the data of
// each entry are copied, so that who keeps them keeps no others in memory. Empty data are
// decoded as nil. If it returns an error, that wraps ErrMalformed, and *m is zero.
func DecodeMessage(b []byte, m *Message) error {
	*m = Message{}
	c := coder{b: b, reading: true, what: "message"}
	c.message(m)
	if err := c.end(); err != nil {
		*m = Message{}
		return err
	}
	return nil
}

// AppendWrite appends the encoding of w to dst and returns the extended buffer. Hard is
// encoded only if HardChanged is set. The entries must follow each other without a gap,
// since only the first index is encoded. It allocates only if the capacity of dst is
// too small.
func AppendWrite(dst []byte, w *Write) []byte {
	c := coder{b: dst}
	c.write(w)
	return c.b
}

// DecodeWrite sets *w to the write that b encodes, as DecodeMessage does.
func DecodeWrite(b []byte, w *Write) error {
	*w = Write{}
	c := coder{b: b, reading: true, what: "write"}
	c.write(w)
	if err := c.end(); err != nil {
		*w = Write{}
		return err
	}
	return nil
}

// AppendConfiguration appends the encoding of x to dst and returns the extended buffer.
// This is the data of an EntryConfig. Equal configurations have equal encodings.
func AppendConfiguration(dst []byte, x *Configuration) []byte {
	c := coder{b: dst}
	c.configuration(x)
	return c.b
}

// DecodeConfiguration sets *x to the configuration that b encodes. It does not keep b.
// Empty lists are decoded as nil. If it returns an error, that wraps ErrMalformed, and
// *x is zero.
//
// It refuses configurations that are not valid: there are at most 64 members, with
// increasing ids that are not 0 and names and addresses of at most 1024 bytes; each
// list of ids is increasing and contains only members; there is at least one voter; and
// no learner is in Voters. (During joint consensus, a voter that becomes a learner is
// in Outgoing and in Learners.)
func DecodeConfiguration(b []byte, x *Configuration) error {
	*x = Configuration{}
	c := coder{b: b, reading: true, what: "configuration"}
	c.configuration(x)
	if err := c.end(); err != nil {
		*x = Configuration{}
		return err
	}
	return nil
}

func (c *coder) message(m *Message) {
	more := c.versions(messageVersion, m.Kind == KindHeartbeat && m.Heartbeat.Heir != 0 || m.Kind == KindDigest && m.Digest != nil && m.Digest.Capacity != 0 ||
		m.Kind == KindSnapshotFetch && m.Annex != nil || m.Kind == KindReadIndex && m.ReadIndex.Note != "" || m.Kind == KindReadIndexReply && m.ReadIndexReply.Answer != "")
	if small(c, &m.Kind, 255, "the kind"); m.Kind >= messageKindsBound {
		c.fail("the kind", faultUnknown)
	}
	if more && m.Kind != KindHeartbeat && m.Kind != KindDigest && m.Kind != KindSnapshotFetch && m.Kind != KindReadIndex && m.Kind != KindReadIndexReply {
		c.fail("the kind", faultUnknown)
	}
	number(c, &m.Group, "the group")
	number(c, &m.From, "the sender")
	number(c, &m.To, "the receiver")
	number(c, &m.Boot, "the boot number")
	number(c, &m.Term, "the term")
	c.cluster(&m.Cluster, "the cluster")
	switch m.Kind {
	case KindAppend:
		c.append(&m.Append)
	case KindAppendReply:
		c.appendReply(&m.AppendReply)
	case KindHeartbeat:
		c.heartbeat(&m.Heartbeat)
		if more {
			if number(c, &m.Heartbeat.Heir, "the heir"); m.Heartbeat.Heir == 0 {
				c.fail("the heir", faultRange)
			}
		}
	case KindHeartbeatReply:
		c.heartbeatReply(&m.HeartbeatReply)
	case KindRequestVote:
		c.requestVote(&m.RequestVote)
	case KindVoteReply:
		c.voteReply(&m.VoteReply)
	case KindTimeoutNow: // the envelope says it all
	case KindReadIndex:
		if number(c, &m.ReadIndex.ID, "the read id"); more {
			c.note(&m.ReadIndex.Note, "the note")
		}
	case KindReadIndexReply:
		if c.readIndexReply(&m.ReadIndexReply); more {
			c.note(&m.ReadIndexReply.Answer, "the answer")
		}
	case KindPropose:
		number(c, &m.Propose.Batch, "the batch number")
		c.bool(&m.Propose.First, "the first flag")
		c.entries(&m.Propose.Entries)
	case KindProposeReply:
		c.proposeReply(&m.ProposeReply)
	case KindGreet:
		c.greet(&m.Greet)
	case KindGreetReply:
		c.greetReply(&m.GreetReply)
	case KindInstallSnapshot:
		c.install(&m.Install)
	case KindSnapshotFetch:
		if c.reading || m.Fetch == nil {
			m.Fetch = new(SnapshotFetch)
		}
		if c.snapshotFetch(m.Fetch); more {
			if c.reading {
				m.Annex = new(SnapshotAnnex)
			}
			number(c, &m.Annex.Total, "the total size")
			c.bytes(&m.Annex.Request, annexMax, "the request for the annex")
		}
	case KindSnapshotChunk:
		if c.reading || m.Chunk == nil {
			m.Chunk = new(SnapshotChunk)
		}
		c.snapshotChunk(m.Chunk)
	case KindDigest:
		if c.reading || m.Digest == nil {
			m.Digest = new(Digest)
		}
		c.digest(m.Digest, more)
	case KindRoom:
		if c.reading || m.Room == nil {
			m.Room = new(Room)
		}
		c.room(m.Room)
	case KindProgress:
		if c.reading || m.Progress == nil {
			m.Progress = new(Progress)
		}
		c.progress(m.Progress)
	case KindValue, KindProbe:
		if c.reading || m.Value == nil {
			m.Value = new(Value)
		}
		c.value(m.Value)
	default:
		c.fail("the kind", faultUnknown)
	}
}

func (c *coder) requestVote(v *RequestVote) {
	number(c, &v.Campaign, "the campaign")
	number(c, &v.LastIndex, "the last index")
	number(c, &v.LastTerm, "the last term")
	c.bool(&v.Pre, "the pre-vote flag")
	c.bool(&v.Transfer, "the transfer flag")
	c.bool(&v.All, "the all flag")
	number(c, &v.Member, "the index of the membership")
}

func (c *coder) voteReply(v *VoteReply) {
	number(c, &v.Campaign, "the campaign")
	c.bool(&v.Pre, "the pre-vote flag")
	c.bool(&v.Granted, "the granted flag")
	small(c, &v.Reason, reasonsBound, "the reason")
	c.bool(&v.Damaged, "the damaged flag")
	number(c, &v.Config, "the configuration's index")
}

func (c *coder) append(v *Append) {
	number(c, &v.Session, "the session")
	number(c, &v.Round, "the round")
	c.time(&v.Sent, "the sending time")
	number(c, &v.PrevIndex, "the previous index")
	number(c, &v.PrevTerm, "the previous term")
	number(c, &v.Commit, "the commit index")
	number(c, &v.Cut, "the cut index")
	c.entries(&v.Entries)
	c.place(v.Entries, v.PrevIndex+1, "the previous index")
}

func (c *coder) appendReply(v *AppendReply) {
	number(c, &v.Session, "the session")
	number(c, &v.Round, "the round")
	c.time(&v.Sent, "the sending time")
	c.bool(&v.Rejected, "the rejected flag")
	small(c, &v.Reason, reasonsBound, "the reason")
	number(c, &v.PrevIndex, "the previous index")
	number(c, &v.HintIndex, "the hint's index")
	number(c, &v.HintTerm, "the hint's term")
	number(c, &v.Match, "the match index")
	c.duration(&v.Promise, "the promise")
	c.bool(&v.Uncounted, "the uncounted flag")
}

func (c *coder) heartbeat(v *Heartbeat) {
	number(c, &v.Session, "the session")
	number(c, &v.Round, "the round")
	c.time(&v.Sent, "the sending time")
	number(c, &v.Commit, "the commit index")
	number(c, &v.Cut, "the cut index")
	c.duration(&v.ElectionMin, "the election timeout")
}

func (c *coder) heartbeatReply(v *HeartbeatReply) {
	number(c, &v.Session, "the session")
	number(c, &v.Round, "the round")
	c.time(&v.Sent, "the sending time")
	number(c, &v.Received, "the received index")
	c.duration(&v.Promise, "the promise")
	c.bool(&v.Uncounted, "the uncounted flag")
}

func (c *coder) install(v *InstallSnapshot) {
	number(c, &v.Session, "the session")
	number(c, &v.Round, "the round")
	c.time(&v.Sent, "the sending time")
	number(c, &v.Index, "the snapshot's index")
	number(c, &v.LastTerm, "the snapshot's term")
}

func (c *coder) snapshotFetch(v *SnapshotFetch) {
	number(c, &v.Index, "the snapshot's index")
	number(c, &v.Term, "the snapshot's term")
	number(c, &v.Offset, "the offset")
	number32(c, &v.Length, "the length")
}

func (c *coder) snapshotChunk(v *SnapshotChunk) {
	number(c, &v.Index, "the snapshot's index")
	number(c, &v.Term, "the snapshot's term")
	number(c, &v.Offset, "the offset")
	number(c, &v.Total, "the total size")
	c.bool(&v.Gone, "the gone flag")
	number32(c, &v.Sum, "the checksum")
	c.bytes(&v.Data, chunkMax, "the data")
}

func (c *coder) digest(v *Digest, capacity bool) {
	number(c, &v.Index, "the index")
	number(c, &v.Log, "the digest of the log")
	number(c, &v.State, "the digest of the state")
	n := c.count(len(v.Differences), "the differences")
	if c.reading && n > 0 {
		v.Differences = make([]Difference, n)
	}
	for i := range v.Differences {
		d := &v.Differences[i]
		number(c, &d.Member, "a difference's member")
		number(c, &d.Boot, "a difference's boot number")
		number(c, &d.From, "a difference's other member")
		number(c, &d.Index, "a difference's index")
		c.bool(&d.Log, "a difference's log flag")
	}
	if capacity {
		bytes := uint64(v.Capacity)
		if number(c, &bytes, "the capacity"); int64(bytes) <= 0 {
			c.fail("the capacity", faultRange)
		}
		if c.reading {
			v.Capacity = int64(bytes)
		}
	}
}

func (c *coder) room(v *Room) {
	for _, p := range [...]*int64{&v.Quota, &v.Memory, &v.MemoryNow, &v.Disk, &v.DiskNow, &v.MajorityDisk, &v.Size, &v.Resident, &v.Refused} {
		bytes := uint64(*p)
		if number(c, &bytes, "a size"); int64(bytes) < 0 {
			c.fail("a size", faultRange)
		}
		if c.reading {
			*p = int64(bytes)
		}
	}
	number(c, &v.Paused, "the paused entry")
	c.bool(&v.Damaged, "the damaged flag")
	number(c, &v.Snapshot, "the snapshot's index")
}

func (c *coder) progress(v *Progress) {
	octet(c, &v.Cause, "the cause")
	c.duration(&v.Waited, "the wait")
	c.duration(&v.Longest, "the longest wait")
	c.bool(&v.Paused, "the paused flag")
	number(c, &v.Last, "the last index")
	number(c, &v.Commit, "the commit index")
	c.bool(&v.Blocked, "the blocked flag")
	number(c, &v.Ask, "the ask")
	number(c, &v.Passed, "the passed ask")
	c.bool(&v.WantsProbes, "the probes flag")
	numbers(c, &v.Probed, "the probed members")
	number(c, &v.Calm, "the calm term")
}

func (c *coder) value(v *Value) {
	c.bool(&v.Reply, "the reply flag")
	number(c, &v.Stuck, "the stuck entry")
	c.bytes(&v.ID, annexMax, "the id")
	c.bytes(&v.Data, annexMax, "the data")
}

func (c *coder) readIndexReply(v *ReadIndexReply) {
	number(c, &v.ID, "the read id")
	number(c, &v.Index, "the read index")
	small(c, &v.Reason, reasonsBound, "the reason")
}

func (c *coder) proposeReply(v *ProposeReply) {
	number(c, &v.Batch, "the batch number")
	small(c, &v.Reason, reasonsBound, "the reason")
	number(c, &v.Leader, "the leader")
}

func (c *coder) greet(v *Greet) {
	number(c, &v.Question, "the question")
	number(c, &v.Incarnation, "the incarnation")
	small(c, &v.Standing, standingsBound, "the standing")
	number(c, &v.Token, "the token")
	number(c, &v.LastBoot, "the last boot number")
	c.string(&v.PeerAddr, "the peer address")
	c.string(&v.ClientAddr, "the client address")
	small(c, &v.Level, 255, "the feature level")
	c.duration(&v.ElectionMin, "the election timeout")
	c.duration(&v.ElectionMax, "the largest election timeout")
	c.duration(&v.Heartbeat, "the heartbeat")
	number(c, &v.Member, "the index of the membership")
}

func (c *coder) greetReply(v *GreetReply) {
	number(c, &v.Question, "the question")
	number(c, &v.For, "the greeter's incarnation")
	number(c, &v.Incarnation, "the incarnation")
	small(c, &v.Standing, standingsBound, "the standing")
	c.bool(&v.Admitted, "the admitted flag")
	known := v.Members != nil
	c.bool(&known, "the members flag")
	if known {
		if c.reading {
			v.Members = new(Configuration)
		}
		c.configuration(v.Members)
	}
	number(c, &v.Recorded, "the recorded incarnation")
	c.bool(&v.Removed, "the removed flag")
	c.bool(&v.Unknown, "the unknown flag")
	c.bool(&v.Forgot, "the forgotten flag")
	number(c, &v.Barrier, "the barrier")
	number(c, &v.ForBoot, "the greeter's boot number")
}

// writeParts is the set of parts that a Write has, one bit each.
type writeParts uint8

const (
	writeHard       writeParts = 1 << 0
	writeSnapshot   writeParts = 1 << 1
	writeCut        writeParts = 1 << 2
	writePartsBound writeParts = 1 << 3
)

func (c *coder) write(w *Write) {
	c.version(writeVersion)
	var parts writeParts // set by small when reading
	if w.HardChanged {
		parts |= writeHard
	}
	if w.Snapshot != nil {
		parts |= writeSnapshot
	}
	if w.Cut != nil {
		parts |= writeCut
	}
	small(c, &parts, writePartsBound, "the list of parts")
	number(c, &w.Seq, "the sequence number")
	number(c, &w.Commit, "the commit index")
	if parts&writeHard != 0 {
		c.hard(w)
	}
	if parts&writeSnapshot != 0 {
		c.newBase(&w.Snapshot)
	}
	if parts&writeCut != 0 {
		c.newBase(&w.Cut)
	}
	var first Index
	if len(w.Entries) > 0 {
		first = w.Entries[0].Index
	}
	number(c, &first, "the first index")
	c.entries(&w.Entries)
	if len(w.Entries) == 0 && first != 0 {
		c.fail("the first index", "is set although there are no entries")
	}
	c.place(w.Entries, first, "the first index")
}

func (c *coder) hard(w *Write) {
	if c.reading {
		w.HardChanged = true
	}
	number(c, &w.Hard.Term, "the term")
	number(c, &w.Hard.Vote, "the vote")
	small(c, &w.Hard.Standing, standingsBound, "the standing")
	c.cluster(&w.Hard.Cluster, "the cluster")
}

// newBase codes a base that is present.
func (c *coder) newBase(p **Base) {
	if c.reading {
		*p = new(Base)
	}
	c.base(*p)
}

func (c *coder) base(x *Base) {
	c.version(baseVersion)
	number(c, &x.Index, "the base's index")
	number(c, &x.Term, "the base's term")
	v := &x.Config
	known := v.AutoLeave || len(v.Members)+len(v.Voters)+len(v.Outgoing)+len(v.Learners)+
		len(v.Removed)+len(v.Skipped) > 0
	c.bool(&known, "the configuration flag")
	if known {
		c.configuration(v)
	}
}

func (c *coder) configuration(x *Configuration) {
	if !c.reading && x.Floor != 0 || c.reading && len(c.b) > 0 && c.b[0] == floorVersion {
		c.version(floorVersion)
		if small(c, &x.Floor, 255, "the floor"); x.Floor < LevelFloor {
			c.fail("the floor", faultRange)
		}
	}
	skips := c.versions(configurationVersion, len(x.Skipped) > 0)
	c.bool(&x.AutoLeave, "the automatic-leave flag")
	n := c.count(len(x.Members), "the number of members")
	if c.reading {
		x.Members = make([]Member, n)
	}
	for i := range x.Members {
		m := &x.Members[i]
		number(c, &m.ID, "a member's id")
		number(c, &m.Incarnation, "a member's incarnation")
		c.string(&m.Name, "a member's name")
		c.string(&m.PeerAddr, "a member's peer address")
		c.string(&m.ClientAddr, "a member's client address")
		octet(c, &m.Priority, "a member's priority")
		octet(c, &m.Level, "a member's feature level")
		c.bool(&m.Promote, "a member's promotion flag")
	}
	numbers(c, &x.Voters, "the voters")
	numbers(c, &x.Outgoing, "the outgoing voters")
	numbers(c, &x.Learners, "the learners")
	numbers(c, &x.Removed, "the removed members")
	if skips {
		if numbers(c, &x.Skipped, "the skipped entries"); len(x.Skipped) == 0 {
			c.fail("the list of skipped entries", "is empty")
		}
	}
	if c.reading && c.fault == "" {
		c.check(x)
	}
}

func numbers[T ~uint64](c *coder, p *[]T, field string) {
	n := c.count(len(*p), field)
	if c.reading && n > 0 {
		*p = make([]T, n)
	}
	for i := range *p {
		number(c, &(*p)[i], field)
	}
}

// check refuses a decoded configuration that is not valid.
func (c *coder) check(x *Configuration) {
	members := make([]NodeID, len(x.Members))
	for i := range x.Members {
		members[i] = x.Members[i].ID
	}
	switch {
	case !increasing(members):
		c.fail("the members' ids", faultOrder)
	case !increasing(x.Voters):
		c.fail("the voters", faultOrder)
	case !increasing(x.Outgoing):
		c.fail("the outgoing voters", faultOrder)
	case !increasing(x.Learners):
		c.fail("the learners", faultOrder)
	case !increasing(x.Skipped):
		c.fail("the skipped entries", faultOrder)
	case len(x.Voters) == 0:
		c.fail("the list of voters", "is empty")
	case shared(x.Voters, members) < len(x.Voters),
		shared(x.Outgoing, members) < len(x.Outgoing),
		shared(x.Learners, members) < len(x.Learners):
		c.fail("a voter or learner", "is not among the members")
	case !neverMembers(x.Removed, members):
		c.fail("a removed member", "is 0, listed twice, or still a member")
	case shared(x.Learners, x.Voters) > 0:
		c.fail("a learner", "is also a voter")
	}
}

// neverMembers reports whether ids are distinct, not 0, and not in members.
func neverMembers(ids, members []NodeID) bool {
	for k, id := range ids {
		if id == 0 || contains(members, id) || slices.Contains(ids[:k], id) {
			return false
		}
	}
	return true
}

// increasing reports whether ids are strictly increasing, and above 0.
func increasing[T ~uint64](ids []T) bool {
	var last T
	for _, id := range ids {
		if id <= last {
			return false
		}
		last = id
	}
	return true
}

// shared returns how many ids two increasing lists have in common.
func shared(a, b []NodeID) int {
	n := 0
	for len(a) > 0 && len(b) > 0 {
		switch {
		case a[0] < b[0]:
			a = a[1:]
		case a[0] > b[0]:
			b = b[1:]
		default:
			n, a, b = n+1, a[1:], b[1:]
		}
	}
	return n
}

// coder appends values to b when writing, and removes them from the front of b when
// reading. After the first fault, b is empty and all further values are zero, so
// callers check for a fault once, at the end. Writing cannot fail.
type coder struct {
	b       []byte
	reading bool
	what    string // what is read, for errors
	field   string // the field with the fault
	fault   string // the first fault; empty if there is none
}

func (c *coder) fail(field, fault string) {
	if !c.reading {
		return // the reader will detect it
	}
	if c.fault == "" {
		c.field, c.fault = field, fault
	}
	c.b = nil
}

// end returns the first fault as an error. Bytes that are left over are a fault.
func (c *coder) end() error {
	if len(c.b) > 0 {
		c.fail("the end", "is followed by more bytes")
	}
	if c.fault == "" {
		return nil
	}
	return &malformedError{c.what, c.field, c.fault}
}

func (c *coder) version(v uint8) {
	if c.versions(v, false) {
		c.fail("the version", faultUnknown)
	}
}

// versions codes the version v, or the one after it if more is set, and reports which.
func (c *coder) versions(v uint8, more bool) bool {
	x := v
	if more {
		x++
	}
	if small(c, &x, 255, "the version"); x != v && x != v+1 {
		c.fail("the version", faultUnknown)
	}
	return x != v
}

// cluster codes the id of a cluster, without compression since it is random.
func (c *coder) cluster(p *ClusterID, field string) {
	switch {
	case !c.reading:
		c.b = append(c.b, p[:]...)
	case len(c.b) < len(p):
		c.fail(field, faultShort)
	default:
		c.b = c.b[copy(p[:], c.b):]
	}
}

// small codes a value below bound as one byte.
func small[T ~uint8](c *coder, p *T, bound T, field string) {
	if c.reading && len(c.b) > 0 && T(c.b[0]) >= bound {
		c.fail(field, faultRange)
		return
	}
	octet(c, p, field)
}

// octet codes any value as one byte.
func octet[T ~uint8](c *coder, p *T, field string) {
	switch {
	case !c.reading:
		c.b = append(c.b, byte(*p))
	case len(c.b) == 0:
		c.fail(field, faultShort)
	default:
		*p, c.b = T(c.b[0]), c.b[1:]
	}
}

func (c *coder) bool(p *bool, field string) {
	var x uint8
	if *p {
		x = 1
	}
	small(c, &x, 2, field)
	if c.reading { // a value that is written may be shared
		*p = x == 1
	}
}

// number codes a varint.
func number[T ~uint64](c *coder, p *T, field string) {
	if !c.reading {
		c.b = binary.AppendUvarint(c.b, uint64(*p))
		return
	}
	*p = T(c.uvarint(field))
}

func (c *coder) uvarint(field string) uint64 {
	x, n := binary.Uvarint(c.b)
	switch {
	case n == 0:
		c.fail(field, faultShort)
		return 0
	case n < 0 || n > 1 && c.b[n-1] == 0: // a last byte of 0 adds nothing
		c.fail(field, faultVarint)
		return 0
	}
	c.b = c.b[n:]
	return x
}

// time codes a zigzag varint.
func (c *coder) time(p *Time, field string) {
	x := uint64(*p)<<1 ^ uint64(*p>>63)
	number(c, &x, field)
	if c.reading {
		*p = Time(x>>1) ^ -Time(x&1)
	}
}

// duration codes a Duration that is not negative.
func (c *coder) duration(p *Duration, field string) {
	x := uint64(*p)
	number(c, &x, field)
	switch {
	case !c.reading:
	case x > uint64(durationMax):
		c.fail(field, faultTooBig)
	default:
		*p = Duration(x)
	}
}

// number32 codes a varint of at most 32 bits.
func number32(c *coder, p *uint32, field string) {
	x := uint64(*p)
	number(c, &x, field)
	switch {
	case !c.reading:
	case x > 1<<32-1:
		c.fail(field, faultTooBig)
	default:
		*p = uint32(x)
	}
}

// bytes codes data after its length. Data that are read are copied.
func (c *coder) bytes(p *[]byte, max uint64, field string) {
	n := uint64(len(*p))
	number(c, &n, field)
	switch {
	case !c.reading:
		c.b = append(c.b, *p...)
	case n > max:
		c.fail(field, faultTooBig)
	case n > uint64(len(c.b)):
		c.fail(field, faultShort)
	case n > 0:
		*p, c.b = append([]byte(nil), c.b[:n]...), c.b[n:]
	}
}

func (c *coder) string(p *string, field string) { c.text(p, textMax, field) }

// note codes the note of a read, or its answer. A message without one has the earlier version.
func (c *coder) note(p *string, field string) {
	if c.text(p, NoteMax, field); *p == "" {
		c.fail(field, faultRange)
	}
}

func (c *coder) text(p *string, max uint64, field string) {
	n := uint64(len(*p))
	number(c, &n, field)
	switch {
	case !c.reading:
		c.b = append(c.b, *p...)
	case n > max:
		c.fail(field, faultTooBig)
	case n > uint64(len(c.b)):
		c.fail(field, faultShort)
	default:
		*p, c.b = string(c.b[:n]), c.b[n:]
	}
}

// count codes the length of a list in a configuration, and returns it.
func (c *coder) count(length int, field string) int {
	n := uint64(length)
	number(c, &n, field)
	switch {
	case !c.reading:
	case n > membersMax:
		c.fail(field, faultTooBig)
		return 0
	case n > uint64(len(c.b)): // each element takes at least a byte
		c.fail(field, faultLonger)
		return 0
	}
	return int(n)
}

// entries codes entries without their indexes; see place.
func (c *coder) entries(p *[]Entry) {
	if c.reading {
		*p = c.readEntries()
		return
	}
	c.b = binary.AppendUvarint(c.b, uint64(len(*p)))
	size := 0
	for i := range *p {
		size += EncodedSize(&(*p)[i])
	}
	if cap(c.b)-len(c.b) < size { // grow once, not for each entry
		c.b = append(c.b, make([]byte, size)...)[:len(c.b)]
	}
	for i := range *p {
		x := &(*p)[i]
		c.b = binary.LittleEndian.AppendUint64(c.b, uint64(x.Term))
		c.b = binary.LittleEndian.AppendUint64(c.b, uint64(len(x.Data))<<8|uint64(x.Kind))
	}
	for i := range *p {
		c.b = append(c.b, (*p)[i].Data...)
	}
}

// readEntries checks all heads before it allocates the entries and their data.
func (c *coder) readEntries() []Entry {
	n := c.uvarint("the entry count")
	if n > uint64(len(c.b))/entryHead {
		c.fail("the entry count", faultLonger)
	}
	if n == 0 || c.fault != "" {
		return nil
	}
	heads, data := c.b[:n*entryHead], c.b[n*entryHead:]
	total := uint64(0)
	for h := heads; len(h) > 0; h = h[entryHead:] {
		lengthKind := binary.LittleEndian.Uint64(h[8:])
		if k := EntryKind(lengthKind); k < EntryCommand || k > EntryConfig {
			c.fail("the kind of an entry", faultUnknown)
			return nil
		}
		total += lengthKind >> 8
		if total > uint64(len(data)) { // checked each time, so it never wraps
			c.fail("the length of an entry", faultLonger)
			return nil
		}
	}
	c.b = data[total:]
	data = data[:total]
	entries := make([]Entry, n)
	for i := range entries {
		x, h := &entries[i], heads[i*entryHead:]
		lengthKind := binary.LittleEndian.Uint64(h[8:])
		x.Term = Term(binary.LittleEndian.Uint64(h))
		x.Kind = EntryKind(lengthKind)
		if size := lengthKind >> 8; size > 0 {
			x.Data = append(make([]byte, 0, size), data[:size]...)
			data = data[size:]
		}
	}
	return entries
}

// place sets the indexes of entries that were read, from first on. field is the field
// that first is derived from.
func (c *coder) place(entries []Entry, first Index, field string) {
	if !c.reading || len(entries) == 0 {
		return
	}
	if last := first + Index(len(entries)-1); first == 0 || last < first {
		c.fail(field, faultRange)
		return
	}
	for i := range entries {
		entries[i].Index = first + Index(i)
	}
}
