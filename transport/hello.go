package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"veche/raft"
)

// Lane is one of the connections to a peer. Messages keep their order within a lane, but
// not across lanes.
type Lane uint8

const (
	// LaneControl carries small messages that must not wait: votes, heartbeats,
	// acknowledgements.
	LaneControl Lane = 1
	// LaneBulk carries entries.
	LaneBulk Lane = 2
	// LaneSnapshot carries the chunks of snapshots, so that neither of the others waits
	// behind them.
	LaneSnapshot Lane = 3
	// LaneLife and LaneSpare are life lanes. They carry nothing, and one of them ends as soon as
	// the process does; see life.go.
	LaneLife   Lane = 4
	LaneSpare  Lane = 5
	lanesBound Lane = 6
)

// isLife reports whether l is a life lane.
func (l Lane) isLife() bool { return l == LaneLife || l == LaneSpare }

// String returns the lane's name.
func (l Lane) String() string {
	switch l {
	case LaneControl:
		return "control"
	case LaneBulk:
		return "bulk"
	case LaneSnapshot:
		return "snapshot"
	case LaneLife:
		return "life"
	case LaneSpare:
		return "spare"
	default:
		return "unknown"
	}
}

// laneOf returns the lane for a kind of message. All Appends take the same one, with
// entries or without: an empty one that overtook its predecessor would look like a gap.
func laneOf(k raft.MessageKind) Lane {
	switch k {
	case raft.KindAppend, raft.KindPropose, raft.KindSnapshotFetch, raft.KindValue:
		return LaneBulk
	case raft.KindSnapshotChunk, raft.KindProbe: // a probe that is lost must hold up no entries
		return LaneSnapshot
	}
	return LaneControl
}

// Hello is the first message of each side of a connection.
type Hello struct {
	Cluster     raft.ClusterID // zero before the cluster is founded
	From, To    raft.NodeID
	Boot        raft.Boot        // of From's process
	Incarnation raft.Incarnation // of From's data directory
	Process     uint64           // drawn at random when From's process started
	Lane        Lane
	// Addr is where From accepts connections, or empty. It is dialed if the address that
	// SetPeer recorded does not work.
	Addr string
}

// Refusal is the reason why a hello was refused.
type Refusal uint8

const (
	RefusedMagic    Refusal = 1 // not this protocol; closed without an answer
	RefusedVersion  Refusal = 2 // another version of this protocol
	RefusedCluster  Refusal = 3 // a member of another cluster
	RefusedReceiver Refusal = 4 // meant for another member
	RefusedSelf     Refusal = 5 // the sender has the receiver's id, or none
	RefusedLane     Refusal = 6 // a lane that the receiver does not know
	RefusedCopy     Refusal = 7 // a second process over a copy of a data directory
	// RefusedCertificate means that the sender has the certificate of another member, or one that
	// Config.Admit refuses.
	RefusedCertificate Refusal = 8
	refusalsBound      Refusal = 9
)

// String returns the refusal in a few words.
func (r Refusal) String() string {
	switch r {
	case RefusedMagic:
		return "another protocol"
	case RefusedVersion:
		return "another protocol version"
	case RefusedCluster:
		return "another cluster"
	case RefusedReceiver:
		return "another receiver"
	case RefusedSelf:
		return "sender is receiver"
	case RefusedLane:
		return "unknown lane"
	case RefusedCopy:
		return "copied data directory"
	case RefusedCertificate:
		return "another member's certificate"
	default:
		return "unknown reason"
	}
}

// RefusedError is the error of a dialer whose hello was refused.
type RefusedError struct {
	Refusal  Refusal
	Sentence string // the other side's explanation
}

// Error returns the other side's explanation.
func (e *RefusedError) Error() string { return "refused by the peer: " + e.Sentence }

var (
	// ErrMagic is returned if the bytes belong to another protocol.
	ErrMagic = errors.New("the other side is not a veche peer: check that the address is a peer port")
	errTLS   = fmt.Errorf("%w, and give this server keys, since the other side speaks TLS", ErrMagic)
	// ErrVersion is returned if the hello has another protocol version.
	ErrVersion = errors.New("the peer uses another protocol version: run the same release on both")
	// ErrMalformed is returned if the bytes cannot be decoded.
	ErrMalformed = errors.New("malformed bytes")
)

// A hello is a prefix of 8 bytes: magic, version, length of the body; then the
// body; then CRC-32C of both. The first byte of a body is 0 for a hello, and the
// Refusal otherwise. Numbers are little endian.
const (
	helloMagic   = 0x50484356 // "VCHP"
	helloVersion = 2
	helloPrefix  = 8
	helloFixed   = 1 + 16 + 5*8 + 1 // what, cluster, from, to, boot, incarnation, process, lane; then the address
	crcBytes     = 4
	tlsHandshake = 22 // the first byte of TLS
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendHello appends the encoded hello. An address longer than addrMax is left out.
func appendHello(dst []byte, h *Hello) []byte {
	addr := h.Addr
	if len(addr) > addrMax {
		addr = ""
	}
	start := len(dst)
	dst = appendPrefix(dst, helloFixed+len(addr))
	dst = append(dst, 0)
	dst = append(dst, h.Cluster[:]...)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.From))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.To))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.Boot))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.Incarnation))
	dst = binary.LittleEndian.AppendUint64(dst, h.Process)
	dst = append(dst, byte(h.Lane))
	dst = append(dst, addr...)
	return appendSum(dst, start)
}

// appendRefusal appends the encoded refusal.
func appendRefusal(dst []byte, r Refusal, sentence string) []byte {
	if len(sentence) > sentenceMax {
		sentence = sentence[:sentenceMax]
	}
	start := len(dst)
	dst = appendPrefix(dst, 1+len(sentence))
	dst = append(dst, byte(r))
	dst = append(dst, sentence...)
	return appendSum(dst, start)
}

func appendPrefix(dst []byte, body int) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, helloMagic)
	dst = binary.LittleEndian.AppendUint16(dst, helloVersion)
	return binary.LittleEndian.AppendUint16(dst, uint16(body))
}

func appendSum(dst []byte, start int) []byte {
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

// PeekHello reads the hello that begins a connection, and nothing beyond it. raw are the
// bytes that it has read from r, even if it fails, so that a proxy can forward them. The
// error is ErrMagic, ErrVersion, ErrMalformed, a *RefusedError if the bytes are a refusal,
// or r's own (io.EOF if r ended before the first byte, io.ErrUnexpectedEOF in the middle).
func PeekHello(r io.Reader) (h Hello, raw []byte, err error) {
	raw = make([]byte, helloPrefix, helloPrefix+helloFixed+64)
	n, err := io.ReadFull(r, raw)
	if err != nil {
		return h, raw[:n], err
	}
	if raw[0] == tlsHandshake {
		return h, raw, errTLS
	}
	if binary.LittleEndian.Uint32(raw) != helloMagic {
		return h, raw, ErrMagic
	}
	if v := binary.LittleEndian.Uint16(raw[4:]); v != helloVersion {
		return h, raw, fmt.Errorf("%w: theirs is %d, ours %d", ErrVersion, v, helloVersion)
	}
	size := int(binary.LittleEndian.Uint16(raw[6:]))
	if size < 1 || size > helloBytesMax {
		return h, raw, fmt.Errorf("%w: a hello of %d bytes", ErrMalformed, size)
	}
	raw = append(raw, make([]byte, size+crcBytes)...)
	n, err = io.ReadFull(r, raw[helloPrefix:])
	if err == io.EOF {
		err = io.ErrUnexpectedEOF // the prefix was there
	}
	if err != nil {
		return h, raw[:helloPrefix+n], err
	}
	end := helloPrefix + size
	if crc32.Checksum(raw[:end], castagnoli) != binary.LittleEndian.Uint32(raw[end:]) {
		return h, raw, fmt.Errorf("%w: the hello's checksum is wrong", ErrMalformed)
	}
	h, err = decodeHello(raw[helloPrefix:end])
	return h, raw, err
}

// decodeHello decodes a body whose checksum was correct.
func decodeHello(b []byte) (h Hello, err error) {
	if b[0] != 0 {
		return h, &RefusedError{Refusal(b[0]), printable(b[1:])}
	}
	if len(b) < helloFixed || len(b) > helloFixed+addrMax {
		return h, fmt.Errorf("%w: a hello's body of %d bytes", ErrMalformed, len(b))
	}
	b = b[1:]
	b = b[copy(h.Cluster[:], b):]
	h.From = raft.NodeID(binary.LittleEndian.Uint64(b))
	h.To = raft.NodeID(binary.LittleEndian.Uint64(b[8:]))
	h.Boot = raft.Boot(binary.LittleEndian.Uint64(b[16:]))
	h.Incarnation = raft.Incarnation(binary.LittleEndian.Uint64(b[24:]))
	h.Process = binary.LittleEndian.Uint64(b[32:])
	h.Lane = Lane(b[40])
	h.Addr = string(b[41:])
	return h, nil
}

// printable replaces bytes that could control a terminal.
func printable(b []byte) string {
	out := make([]byte, len(b))
	for i, c := range b {
		if c < ' ' || c > '~' {
			c = '?'
		}
		out[i] = c
	}
	return string(out)
}

// checkHello returns why the sender of mine must refuse h, or 0 if it may accept it. The
// sentence is for the logs of both sides; named returns the name of a member. A server that
// is not founded yet has no cluster, and may communicate with all.
func checkHello(mine, h *Hello, named func(raft.NodeID) string) (Refusal, string) {
	var unfounded raft.ClusterID
	switch {
	case h.Cluster != mine.Cluster && h.Cluster != unfounded && mine.Cluster != unfounded:
		return RefusedCluster, fmt.Sprintf("member %s of cluster %x asked for a member of cluster %x: correct or remove the address in the first cluster; "+
			"if both should be one cluster, choose one to keep, and let the servers of the other join it with new data directories",
			named(h.From), h.Cluster[:4], mine.Cluster[:4])
	case h.To != mine.From && named(h.To) == named(mine.From):
		return RefusedReceiver, fmt.Sprintf("member %s asked for another member named %s, which is expected while one of the two replaces the other", named(h.From), named(h.To))
	case h.To != mine.From:
		return RefusedReceiver, fmt.Sprintf("member %s asked for member %s at an address where member %s listens: check the peer addresses, "+
			"and whether two names are swapped in the list", named(h.From), named(h.To), named(mine.From))
	case h.From == mine.From || h.From == 0:
		return RefusedSelf, fmt.Sprintf("member %s was contacted by a server that calls itself member %s: give every member its own name", named(mine.From), named(h.From))
	case h.Lane == 0 || h.Lane >= lanesBound:
		return RefusedLane, fmt.Sprintf("lane %d is not known here: run the same release on both", h.Lane)
	}
	return 0, ""
}
