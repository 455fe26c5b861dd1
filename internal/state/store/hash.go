package store

import (
	"encoding/binary"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// hashSeed and hashFactor are the fractional bits of the golden ratio and of the square
// root of two, made odd.
const (
	hashSeed   uint64 = 0x9e3779b97f4a7c15
	hashFactor uint64 = 0x6a09e667f3bcc909
)

// Hash returns a hash of all replicated state: revisions, keys, values and history.
// Stores with the same state have the same Hash, however their trees were built. It
// reads everything, at a fraction of a microsecond for each version. It detects
// divergence, not forgery.
func (s *Store) Hash() uint64 {
	h := hashSeed
	rest := s.encode(nil, &encoder{}, func(part []byte) ([]byte, bool) {
		h = hashBytes(h, part)
		return part[:0], true
	})
	return hashBytes(h, rest)
}

// Digest returns a sum over the state that is updated with every change, so that
// reading it costs nothing. Stores with the same state have the same Digest in every
// release. Each version in the store adds a term to the sum, and each past one a second
// term for its end; so does each lease.
func (s *Store) Digest() uint64 {
	h := hashWord(hashWord(s.sum, uint64(s.revision)), uint64(s.compacted))
	if s.quota != 0 {
		h = hashWord(h, uint64(s.quota))
	}
	if s.auth.Used() {
		h = hashWord(h, s.auth.digest())
	}
	if s.znodes != nil {
		h = hashWord(h, s.znodes.Digest())
	}
	if s.lost != nil {
		h = hashWord(h, s.lost.sum)
	}
	if s.sessions.renewals == 0 && s.sessions.clock == 0 { // there was never a lease
		return h
	}
	return hashWord(hashWord(h, uint64(s.sessions.clock)), uint64(s.sessions.renewals))
}

// digest returns the term that a version adds to the sum.
func (kv *KeyValue) digest() uint64 {
	var b [48]byte
	binary.LittleEndian.PutUint64(b[0:], xxhash.Sum64(kv.Key))
	binary.LittleEndian.PutUint64(b[8:], kv.valueHash())
	binary.LittleEndian.PutUint64(b[16:], uint64(kv.CreateRevision))
	binary.LittleEndian.PutUint64(b[24:], uint64(kv.ModRevision))
	binary.LittleEndian.PutUint64(b[32:], uint64(kv.Version))
	binary.LittleEndian.PutUint64(b[40:], uint64(kv.Lease))
	return xxhash.Sum64(b[:])
}

// digestPast returns the second term of a version, which stopped being the newest at
// the revision until. It leaves out the value, which may be long.
func (kv *KeyValue) digestPast(until Revision) uint64 {
	return hashWord(hashWord(xxhash.Sum64(kv.Key), uint64(kv.ModRevision)), uint64(until))
}

// hashBytes adds a byte string and its length to a hash, eight bytes at a time.
func hashBytes(h uint64, b []byte) uint64 {
	n := uint64(len(b))
	for ; len(b) >= 8; b = b[8:] {
		h = hashWord(h, binary.LittleEndian.Uint64(b))
	}
	var rest [8]byte
	copy(rest[:], b)
	return hashWord(hashWord(h, binary.LittleEndian.Uint64(rest[:])), n)
}

// hashWord multiplies to 128 bits and folds the halves, so that each bit of the
// word reaches the whole result.
func hashWord(h, word uint64) uint64 {
	high, low := bits.Mul64(h^word, hashFactor)
	return bits.RotateLeft64(high^low, 29) + hashSeed
}
