package store

import (
	"encoding/binary"

	"veche/internal/state/znode"
)

// commandVersion is the first byte of every command. A new format gets a new number;
// old ones must stay readable as long as a log may contain them.
const commandVersion = 1

// A Command is a decoded replicated command. Exactly one of its pointers is set.
type Command struct {
	Put         *Put
	DeleteRange *DeleteRange
	Txn         *Txn
	Compact     *Compact
	Raise       *Raise
	LeaseGrant  *LeaseGrant
	LeaseRevoke *LeaseRevoke
	LeaseRenew  *LeaseRenew
	Tick        *Tick
	Quota       *Quota

	LeaseGrantMillis *LeaseGrantMillis
	AuthChange       *AuthChange
	Loss             *Loss
	LeaseKeep        *LeaseKeep
	LeaseClose       *LeaseClose
	LeaseLapse       *LeaseLapse
	Tree             *znode.Command // for Veche's own packages

	Actor Actor // see EncodeAs
}

// Kind returns which field is set, or KindNone unless it is exactly one.
func (c *Command) Kind() Kind {
	return onlyKind([kinds]bool{
		KindPut: c.Put != nil, KindDeleteRange: c.DeleteRange != nil, KindTxn: c.Txn != nil,
		KindCompact: c.Compact != nil, KindRaise: c.Raise != nil,
		KindLeaseGrant: c.LeaseGrant != nil, KindLeaseRevoke: c.LeaseRevoke != nil,
		KindLeaseRenew: c.LeaseRenew != nil, KindTick: c.Tick != nil,
		KindQuota: c.Quota != nil, KindLeaseGrantMillis: c.LeaseGrantMillis != nil,
		KindAuthChange: c.AuthChange != nil, KindLoss: c.Loss != nil,
		KindLeaseKeep: c.LeaseKeep != nil, KindLeaseClose: c.LeaseClose != nil, KindLeaseLapse: c.LeaseLapse != nil,
		KindTreeSession: treeKind(c.Tree) == KindTreeSession, KindTreeWrite: treeKind(c.Tree) == KindTreeWrite,
	})
}

// MakesRoom reports whether a command makes the store smaller, or lets a Compact do so.
// Renewals of leases count as well: otherwise a full log would end leases that are in use. So do
// changes of users, who must be able to log in to make room, and a Loss, for which a snapshot may wait.
func MakesRoom(command []byte) bool {
	if command = withoutActor(command); len(command) < 2 {
		return false
	}
	switch Kind(command[1]) {
	case KindDeleteRange, KindCompact, KindLeaseRevoke, KindLeaseRenew, KindTick, KindQuota, KindAuthChange, KindLoss,
		KindLeaseKeep, KindLeaseClose, KindLeaseLapse:
		return true
	case KindTxn, KindLargeTxn: // Kubernetes deletes in no other way
		c, err := Decode(command)
		return err == nil && c.Growth() == 0 && !c.Txn.ReadOnly()
	case KindTreeSession, KindTreeWrite:
		c, err := Decode(command)
		return err == nil && c.Growth() == 0
	}
	return false
}

// DiscardsHistory reports whether a command may discard versions and changes.
func DiscardsHistory(command []byte) bool {
	command = withoutActor(command)
	return len(command) > 1 && (Kind(command[1]) == KindCompact || Kind(command[1]) == KindRaise)
}

// EncodePut appends the command of a Put to dst.
func EncodePut(dst []byte, p *Put) []byte {
	return appendPut(append(dst, commandVersion, byte(KindPut)), p)
}

// EncodeDeleteRange appends the command of a DeleteRange to dst.
func EncodeDeleteRange(dst []byte, d *DeleteRange) []byte {
	return appendDelete(append(dst, commandVersion, byte(KindDeleteRange)), d)
}

// EncodeTxn appends the command of a Txn to dst. The Txn must have passed Check: one
// with too many operations or levels cannot be decoded.
func EncodeTxn(dst []byte, t *Txn) []byte {
	kind := KindTxn
	if t.Large {
		kind = KindLargeTxn
	}
	return appendTxn(append(dst, commandVersion, byte(kind)), t)
}

// EncodeCompact appends the command of a Compact to dst.
func EncodeCompact(dst []byte, c *Compact) []byte {
	return appendInt(append(dst, commandVersion, byte(KindCompact)), c.Revision)
}

// EncodeRaise appends the command of a Raise to dst.
func EncodeRaise(dst []byte, r *Raise) []byte {
	return appendInt(append(dst, commandVersion, byte(KindRaise)), r.By)
}

// EncodeLeaseGrant appends the command of a LeaseGrant to dst.
func EncodeLeaseGrant(dst []byte, g *LeaseGrant) []byte {
	return appendInt(appendInt(append(dst, commandVersion, byte(KindLeaseGrant)), g.ID), g.TTL)
}

// EncodeLeaseGrantMillis appends the command of a LeaseGrantMillis to dst.
func EncodeLeaseGrantMillis(dst []byte, g *LeaseGrantMillis) []byte {
	return appendInt(appendInt(append(dst, commandVersion, byte(KindLeaseGrantMillis)), g.ID), g.TTL)
}

// EncodeLeaseRevoke appends the command of a LeaseRevoke to dst.
func EncodeLeaseRevoke(dst []byte, r *LeaseRevoke) []byte {
	return appendInt(append(dst, commandVersion, byte(KindLeaseRevoke)), r.ID)
}

// EncodeLeaseRenew appends the command of a LeaseRenew to dst.
func EncodeLeaseRenew(dst []byte, r *LeaseRenew) []byte {
	return appendLeases(append(dst, commandVersion, byte(KindLeaseRenew)), r.IDs)
}

func appendLeases(dst []byte, ids []Lease) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(ids)))
	for _, id := range ids {
		dst = appendInt(dst, id)
	}
	return dst
}

// EncodeTick appends the command of a Tick to dst.
func EncodeTick(dst []byte, t *Tick) []byte {
	return appendTick(append(dst, commandVersion, byte(KindTick)), t)
}

func appendTick(dst []byte, t *Tick) []byte {
	return appendInt(appendInt(appendInt(dst, t.From), t.At), t.Renewals)
}

func (d *decoder) tick() Tick { return Tick{From: Time(d.int()), At: Time(d.int()), Renewals: d.int()} }

// EncodeQuota appends the command of a Quota to dst.
func EncodeQuota(dst []byte, q *Quota) []byte {
	return appendInt(append(dst, commandVersion, byte(KindQuota)), q.Bytes)
}

// Decode decodes a command. The result shares memory with b. Every command has exactly
// one encoding; Decode returns ErrMalformed for anything else.
func Decode(b []byte) (Command, error) {
	d := decoder{b: b}
	return d.command()
}

func (d *decoder) command() (Command, error) {
	c := Command{Actor: d.actor()}
	if d.byte() != commandVersion {
		return Command{}, ErrMalformed
	}
	switch kind := Kind(d.byte()); kind {
	case KindPut:
		c.Put = d.put()
	case KindDeleteRange:
		c.DeleteRange = d.deleteRange()
	case KindTxn:
		c.Txn = d.txn(TxnDepthMax, TxnOpsMax)
	case KindLargeTxn:
		c.Txn = d.txn(TxnDepthMax, LargeTxnOpsMax)
		c.Txn.Large = true
	case KindCompact:
		c.Compact = &Compact{Revision: Revision(d.int())}
	case KindRaise:
		c.Raise = &Raise{By: d.int()}
	case KindLeaseGrant:
		c.LeaseGrant = &LeaseGrant{ID: Lease(d.int()), TTL: d.int()}
	case KindLeaseGrantMillis:
		c.LeaseGrantMillis = &LeaseGrantMillis{ID: Lease(d.int()), TTL: Time(d.int())}
	case KindLeaseRevoke:
		c.LeaseRevoke = &LeaseRevoke{ID: Lease(d.int())}
	case KindLeaseRenew:
		c.LeaseRenew = &LeaseRenew{IDs: d.leases(LeaseRenewMax)}
	case KindTick:
		c.Tick = new(d.tick())
	case KindQuota:
		c.Quota = &Quota{Bytes: d.int()}
	case KindAuthChange:
		c.AuthChange = d.authChange()
	case KindLoss:
		c.Loss = d.loss()
	case KindLeaseKeep:
		c.LeaseKeep = &LeaseKeep{IDs: d.leases(LeaseRenewMax)}
	case KindLeaseClose:
		c.LeaseClose = &LeaseClose{IDs: d.leases(LeaseCloseMax)}
	case KindLeaseLapse:
		c.LeaseLapse = d.leaseLapse()
	case KindTreeSession, KindTreeWrite, kindTreeWriteIPv6:
		c.Tree = d.tree(kind)
	default:
		d.fail()
	}
	if d.bad || len(d.b) != 0 {
		return Command{}, ErrMalformed
	}
	return c, nil
}

func appendRange(dst []byte, r *Range) []byte {
	dst = appendFlags(dst, r.KeysOnly, r.CountOnly)
	dst = appendBytes(dst, r.Key)
	dst = appendBytes(dst, r.End)
	dst = appendInt(dst, r.Limit)
	dst = appendInt(dst, r.Revision)
	dst = binary.AppendUvarint(dst, uint64(uint32(r.SortOrder)))
	dst = binary.AppendUvarint(dst, uint64(uint32(r.SortTarget)))
	dst = appendInt(dst, r.MinMod)
	dst = appendInt(dst, r.MaxMod)
	dst = appendInt(dst, r.MinCreate)
	return appendInt(dst, r.MaxCreate)
}

func (d *decoder) rangeRequest() *Range {
	q := &Range{}
	d.flags(&q.KeysOnly, &q.CountOnly)
	q.Key, q.End = d.bytes(), d.bytes()
	q.Limit, q.Revision = d.int(), Revision(d.int())
	q.SortOrder, q.SortTarget = SortOrder(d.enum()), SortTarget(d.enum())
	q.MinMod, q.MaxMod = Revision(d.int()), Revision(d.int())
	q.MinCreate, q.MaxCreate = Revision(d.int()), Revision(d.int())
	return q
}

func appendPut(dst []byte, p *Put) []byte {
	dst = appendFlags(dst, p.PrevKV, p.IgnoreValue, p.IgnoreLease)
	dst = appendBytes(dst, p.Key)
	dst = appendBytes(dst, p.Value)
	return appendInt(dst, p.Lease)
}

func (d *decoder) put() *Put {
	p := &Put{}
	d.flags(&p.PrevKV, &p.IgnoreValue, &p.IgnoreLease)
	p.Key, p.Value = d.bytes(), d.bytes()
	p.Lease = Lease(d.int())
	return p
}

func appendDelete(dst []byte, d *DeleteRange) []byte {
	dst = appendFlags(dst, d.PrevKV)
	dst = appendBytes(dst, d.Key)
	return appendBytes(dst, d.End)
}

func (d *decoder) deleteRange() *DeleteRange {
	q := &DeleteRange{}
	d.flags(&q.PrevKV)
	q.Key, q.End = d.bytes(), d.bytes()
	return q
}

// leases decodes at most limit ids, in increasing order.
func (d *decoder) leases(limit int) (ids []Lease) {
	if n := d.count(1, limit); n > 0 {
		ids = make([]Lease, n)
	}
	for i := range ids {
		ids[i] = Lease(d.int())
		if i > 0 && ids[i] <= ids[i-1] {
			d.failInvalid()
		}
	}
	return ids
}

// The sizes of an empty Compare and an empty Op.
const (
	compareSizeMin = 6
	opSizeMin      = 1
)

func appendTxn(dst []byte, t *Txn) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(t.Compares)))
	for i := range t.Compares {
		c := &t.Compares[i]
		dst = appendBytes(dst, c.Key)
		dst = appendBytes(dst, c.End)
		dst = binary.AppendUvarint(dst, uint64(uint32(c.Target)))
		dst = binary.AppendUvarint(dst, uint64(uint32(c.Result)))
		dst = appendInt(dst, c.Number)
		dst = appendBytes(dst, c.Value)
	}
	return appendOps(appendOps(dst, t.Then), t.Else)
}

func (d *decoder) txn(depthMax, opsMax int) *Txn {
	if depthMax == 0 {
		d.failInvalid()
		return nil
	}
	t := &Txn{}
	if n := d.count(compareSizeMin, opsMax); n > 0 {
		t.Compares = make([]Compare, n)
	}
	for i := range t.Compares {
		c := &t.Compares[i]
		c.Key, c.End = d.bytes(), d.bytes()
		c.Target, c.Result = CompareTarget(d.enum()), CompareResult(d.enum())
		c.Number, c.Value = d.int(), d.bytes()
	}
	t.Then = d.ops(depthMax, opsMax)
	t.Else = d.ops(depthMax, opsMax)
	return t
}

func appendOps(dst []byte, ops []Op) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(ops)))
	for i := range ops {
		o, kind := &ops[i], ops[i].Kind()
		dst = append(dst, byte(kind))
		switch kind {
		case KindRange:
			dst = appendRange(dst, o.Range)
		case KindPut:
			dst = appendPut(dst, o.Put)
		case KindDeleteRange:
			dst = appendDelete(dst, o.DeleteRange)
		case KindTxn:
			dst = appendTxn(dst, o.Txn)
		}
	}
	return dst
}

func (d *decoder) ops(depthMax, opsMax int) []Op {
	n := d.count(opSizeMin, opsMax)
	if n == 0 {
		return nil
	}
	ops := make([]Op, n)
	for i := range ops {
		switch Kind(d.byte()) {
		case KindNone: // an empty operation, which Check refuses
		case KindRange:
			ops[i].Range = d.rangeRequest()
		case KindPut:
			ops[i].Put = d.put()
		case KindDeleteRange:
			ops[i].DeleteRange = d.deleteRange()
		case KindTxn:
			ops[i].Txn = d.txn(depthMax-1, opsMax)
		default:
			d.fail()
		}
		if d.bad {
			return nil
		}
	}
	return ops
}
