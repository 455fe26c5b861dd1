package store

import "veche/internal/state/znode"

// A RangeResult is the result of a Range.
type RangeResult struct {
	Revision Revision   // present revision, even if the read was of the past
	KVs      []KeyValue // shares memory with the store
	Count    int64      // number of keys in the range, regardless of limit and filters
	More     bool       // there are more versions than the limit
}

// A PutResult is the result of a Put.
type PutResult struct {
	Revision Revision
	Prev     *KeyValue // the old version if requested, or nil; shares memory with the store
}

// A DeleteResult is the result of a DeleteRange.
type DeleteResult struct {
	Revision Revision
	Deleted  int64
	Prevs    []KeyValue // the deleted versions if requested; shares memory with the store
}

// A TxnResult is the result of a Txn.
type TxnResult struct {
	Revision  Revision // 0 in an inner transaction, as in etcd
	Succeeded bool     // all compares were true, and Then was executed
	Responses []Result // one for each Op of the executed branch

	later *laterSorts // nil unless it is Unsorted
}

// A CompactResult is the result of a Compact, a Raise, a Quota or an AuthChange.
type CompactResult struct {
	Revision Revision
}

// A LeaseResult is the result of a command for leases.
type LeaseResult struct {
	Revision Revision
	TTL      int64   // of a LeaseGrant
	TTLs     []int64 // of a LeaseRenew or LeaseKeep, for each id; 0 if there is no such lease
	Closed   int64   // of a LeaseClose: the number by which a LeaseLapse names it
}

// A Result is the result of one Command or one Op. Kind is that of the field that is
// set; if Err is not nil, none is, and nothing has changed. The Responses of a Txn have
// no errors: it succeeds or fails as a whole.
type Result struct {
	Kind    Kind
	Omitted bool // the command was executed, but some of its reads are missing; see ApplyWithin
	Err     error
	Range   RangeResult
	Put     PutResult
	Delete  DeleteResult
	Txn     TxnResult
	Compact CompactResult
	Lease   LeaseResult
	// Tree, unless it is nil, is what the command has done to the Tree. It is for Veche's own packages.
	Tree *znode.Outcome
}
