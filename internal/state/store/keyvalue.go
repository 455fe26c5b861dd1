package store

// A Revision numbers the states of the store. The empty store is at 1, and each command
// that changes something creates the next one.
type Revision int64

// A Lease is the id of a lease; 0 is no lease.
type Lease int64

// A KeyValue is one version of a key. Those that the store returns share memory with it
// and must not be modified.
type KeyValue struct {
	Key            []byte
	value          []byte   // nil when empty. It may be a stub; see stub.go
	CreateRevision Revision // of the put that created the key
	ModRevision    Revision // of the put that created this version
	Version        int64    // number of puts since the key was created
	Lease          Lease
}

// size returns the approximate memory of the version in bytes, if its value is in memory.
func (kv *KeyValue) size() int64 {
	return int64(len(kv.Key)) + int64(kv.ValueSize()) + recordOverhead
}
