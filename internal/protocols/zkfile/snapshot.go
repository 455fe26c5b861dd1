package zkfile

import (
	"encoding/binary"
	"errors"
	"io"
	"math"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A snapshot has the encoding of the wire:
//
//	magic, version, id of the database
//	sessions   count; each: id, timeout
//	ACLs       count; each: number, list
//	nodes      each: path, data, number of the ACL, Stat; the path "/" ends them
//	seal       Adler-32 of all before, as a long, and "/"
//	digest     since 3.6, unless it is switched off: zxid, version, sum; then a seal
//	last zxid  since 3.9, unless it is switched off; then a seal
const (
	snapshotMagic = "ZKSN"
	fileVersion   = 2
	sealEnd       = "\x00\x00\x00\x01/"
	digestBytes   = 8 + 4 + 8
	sealBytes     = 8 + len(sealEnd)
	openACL       = -1 // the number of the ACL that allows everything, which is not in the table
)

// The owners that are no sessions. A TTL is in the lower 40 bits.
const containerOwner, ttlOwner, ttlMask = math.MinInt64, -1 << 56, 1<<40 - 1

func setOwner(r *znode.Record, owner int64) {
	switch {
	case owner == containerOwner:
		r.Container = true
	case owner&^ttlMask == ttlOwner && owner != ttlOwner:
		r.TTL = owner & ttlMask
	default:
		r.Owner = owner
	}
}

func ownerOf(r *znode.Record) int64 {
	switch {
	case r.Container:
		return containerOwner
	case r.TTL != 0:
		return ttlOwner | r.TTL
	}
	return r.Owner
}

// missingACL stands for an ACL that was first used after the table was written. Replay replaces it.
var missingACL = znode.ACLOf(nil)

// storedACL returns the ACL for a list in a file. ZooKeeper lets everybody pass an empty one, which 3.4 stores with
// skipACL. That becomes the open ACL, since every release of Veche lets nobody pass an empty one.
func storedACL(list []zkwire.ACL) znode.ACL {
	if len(list) == 0 {
		return ""
	}
	return znode.ACLOf(list)
}

// readSnapshot passes the nodes of a snapshot to put, and returns the timeouts of its sessions and its digest.
// The error of one that was not finished is io.ErrUnexpectedEOF.
func readSnapshot(r io.Reader, put func(*znode.Record) error) (timeouts map[int64]int32, _ digest, _ error) {
	in := newInput(r)
	in.head(snapshotMagic)
	timeouts = map[int64]int32{}
	for n := in.int(); n > 0 && in.err == nil; n-- {
		id := in.long()
		timeouts[id] = in.int()
	}
	acls := map[int64]znode.ACL{openACL: ""}
	for n := in.int(); n > 0 && in.err == nil; n-- {
		number := in.long()
		acls[number] = in.acl()
	}
	for path := in.text(); path != "/" && in.err == nil; path = in.text() {
		if node := in.node(path, acls); in.err == nil {
			in.err = put(&node)
		}
	}
	in.seal()
	d := in.trailer()
	return timeouts, d, in.err
}

func (in *input) acl() znode.ACL {
	var list []zkwire.ACL
	for n, start := in.int(), in.at; n > 0 && in.err == nil; n-- {
		list = append(list, zkwire.ACL{Perms: zkwire.Perms(in.int()), Identity: zkwire.Identity{Scheme: in.text(), ID: in.text()}})
		if in.at-start > FieldMax {
			in.failf("it is damaged: the ACL at byte %d does not end", start)
		}
	}
	return storedACL(list)
}

func (in *input) node(path string, acls map[int64]znode.ACL) (r znode.Record) {
	r.Path = path
	r.Data, r.Null = in.buffer()
	var known bool
	if r.ACL, known = acls[in.long()]; !known {
		r.ACL = missingACL
	}
	r.Czxid, r.Mzxid, r.Ctime, r.Mtime = in.long(), in.long(), in.long(), in.long()
	r.Version, r.Creates, r.Aversion = in.int(), in.int(), in.int()
	setOwner(&r, in.long())
	r.Pzxid = in.long()
	return r
}

var errChecksum = errors.New("it is damaged: its checksum is wrong")

func (in *input) seal() {
	want := int64(in.sum.Sum32())
	if sum, end := in.long(), string(in.take(len(sealEnd))); in.err == nil && (sum != want || end != sealEnd) {
		in.err = errChecksum
	}
}

// trailer decodes what follows the first seal, to the end of the file.
func (in *input) trailer() (d digest) {
	const zxidBytes = 8
	if in.err != nil {
		return d
	}
	rest, err := in.from.Peek(digestBytes + zxidBytes + 2*sealBytes + 1)
	left := len(rest)
	switch err {
	case io.EOF:
	case nil:
		in.failf("it has more after its nodes than ZooKeeper 3.9 writes")
	default:
		in.err = err
	}
	if left > zxidBytes+sealBytes {
		if b := in.take(digestBytes); in.err == nil && binary.BigEndian.Uint32(b[8:]) == digestVersion {
			d = digest{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[12:]))}
		}
		in.seal()
		left -= digestBytes + sealBytes
	}
	if left > 0 {
		in.take(zxidBytes) // ZooKeeper too starts from the zxid in the name
		in.seal()
	}
	return d
}
