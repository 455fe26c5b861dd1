package store

// A Kind is the kind of a Command, an Op or a Result. The numbers are part of the
// command format.
type Kind uint8

// The kinds. KindNone is an empty Op or a malformed command.
const (
	KindNone Kind = iota
	KindRange
	KindPut
	KindDeleteRange
	KindTxn
	KindCompact
	KindRaise
	KindLeaseGrant
	KindLeaseRevoke
	KindLeaseRenew
	KindTick
	KindQuota
	KindLeaseGrantMillis
	KindLargeTxn // only in the command format: it decodes to a Txn with Large set
	KindAuthChange
	kindAs // only in the command format: an Actor, and then another command
	KindLoss
	KindLeaseKeep
	KindLeaseClose
	KindLeaseLapse
	KindTreeSession
	KindTreeWrite
	kindTreeWriteIPv6

	kinds // the number of kinds
)

// onlyKind returns the kind that is set, or KindNone unless it is exactly one.
func onlyKind(set [kinds]bool) Kind {
	only := KindNone
	for k, is := range set {
		switch {
		case is && only != KindNone:
			return KindNone
		case is:
			only = Kind(k)
		}
	}
	return only
}

// A SortOrder is the direction of a sorted Range, numbered as in etcd.
type SortOrder int32

// The sort orders.
const (
	SortNone SortOrder = iota
	SortAscend
	SortDescend
)

// A SortTarget is the field by which a Range is sorted, numbered as in etcd.
type SortTarget int32

// The sort targets.
const (
	SortByKey SortTarget = iota
	SortByVersion
	SortByCreate
	SortByMod
	SortByValue
)

// A CompareResult is the relation that a Compare requires, numbered as in etcd. As
// there, an unknown number is always true.
type CompareResult int32

// The relations.
const (
	CompareEqual CompareResult = iota
	CompareGreater
	CompareLess
	CompareNotEqual
)

// A CompareTarget is the field that a Compare compares, numbered as in etcd. As there,
// an unknown number counts as equal.
type CompareTarget int32

// The compare targets.
const (
	CompareVersion CompareTarget = iota
	CompareCreate
	CompareMod
	CompareValue
	CompareLease
)

// A Range reads keys. In every request, Key without End is a single key, End "\\0"
// means all keys from Key on, and any other End is excluded.
type Range struct {
	Key, End   []byte
	Limit      int64    // maximum number of versions; 0 or less for all
	Revision   Revision // revision to read; 0 for the present
	SortOrder  SortOrder
	SortTarget SortTarget
	KeysOnly   bool // omit the values
	CountOnly  bool // return only Count

	// Only versions between these revisions, inclusive; 0 means no limit.
	MinMod, MaxMod       Revision
	MinCreate, MaxCreate Revision
}

// A Put sets one key.
type Put struct {
	Key, Value  []byte
	Lease       Lease
	PrevKV      bool // return the version that was overwritten
	IgnoreValue bool // keep the old value; the key must exist
	IgnoreLease bool // keep the old lease; the key must exist
}

// A DeleteRange deletes keys. A range without keys is neither an error nor a change.
type DeleteRange struct {
	Key, End []byte
	PrevKV   bool // return the versions that were deleted
}

// A Compare is one condition of a Txn. With an End it must be true for every key of the
// range. A missing key has zeroes for numbers, and no value: each comparison with its
// value is false.
type Compare struct {
	Key, End []byte
	Target   CompareTarget
	Result   CompareResult
	Number   int64  // compared with version, create, mod or lease
	Value    []byte // compared with the value
}

// An Op is one operation of a Txn. Exactly one of its fields is set.
type Op struct {
	Range       *Range
	Put         *Put
	DeleteRange *DeleteRange
	Txn         *Txn
}

// Kind returns which field is set, or KindNone unless it is exactly one.
func (o *Op) Kind() Kind {
	return onlyKind([kinds]bool{
		KindRange: o.Range != nil, KindPut: o.Put != nil, KindDeleteRange: o.DeleteRange != nil, KindTxn: o.Txn != nil,
	})
}

// A Txn executes Then if all Compares are true, and Else otherwise, as one revision.
// Inner transactions choose their branch by the state before any write.
type Txn struct {
	Compares   []Compare
	Then, Else []Op

	// Large allows lists of LargeTxnOpsMax items, and charges only what the transaction
	// touches; see TxnCostMax. As a command it needs feature level 4. It is ignored in an
	// inner transaction.
	Large bool
}

// ReadOnly reports whether no branch, at any depth, can write.
func (t *Txn) ReadOnly() bool {
	return readOnly(t.Then) && readOnly(t.Else)
}

func readOnly(ops []Op) bool {
	for i := range ops {
		o := &ops[i]
		if o.Put != nil || o.DeleteRange != nil || o.Txn != nil && !o.Txn.ReadOnly() {
			return false
		}
	}
	return true
}

// A Compact discards every version that was overwritten or deleted at Revision or
// before. The memory is free at once, so etcd's "physical" has no counterpart.
type Compact struct {
	Revision Revision
}

// A Raise advances the revision of a cluster that was recovered, or restored from a
// backup, by By. So no revision that the lost cluster may have used is used again. It
// also discards the history, so that a watcher that asks for an older revision learns
// that it missed something.
type Raise struct {
	By int64 // from 1 to RaiseMax
}

// A LeaseGrant creates a lease, which ends unless it is renewed in time.
type LeaseGrant struct {
	ID  Lease
	TTL int64 // in seconds; less than LeaseTTLMin means that
}

// A LeaseGrantMillis is a LeaseGrant with a time to live in milliseconds. It needs feature
// level 4. Results and LeaseStatus give the time in seconds, rounded up.
type LeaseGrantMillis struct {
	ID  Lease
	TTL Time // less than LeaseMillisMin means that
}

// A LeaseRevoke ends a lease and deletes its keys, as one revision.
type LeaseRevoke struct {
	ID Lease
}

// A LeaseRenew renews leases. The ids are in increasing order, at most LeaseRenewMax.
type LeaseRenew struct {
	IDs []Lease
}

// A Tick advances the clock of the store and ends leases; see Ticker.
type Tick struct {
	From, At Time  // if the clock is not at From, the Tick is refused
	Renewals int64 // number of the last renewal that the proposer has seen
}
