package service

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"

	"veche/internal/state/store"
)

// A KeysHash is the result of HashKV.
type KeysHash struct {
	Sum            uint32
	At             store.Revision // that was hashed
	Now, Compacted store.Revision // of the store
}

// HashKV returns a hash of all keys of this member as they were at a revision: the present
// one if none is given. Members have the same one, also if only some have compacted, since
// it leaves out older versions. It reads in parts, so that no command waits for long.
func (s *Service) HashKV(ctx context.Context, at store.Revision) (KeysHash, error) {
	var hold requestHold
	defer hold.release()
	var now, compacted store.Revision
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	for next := []byte{0}; next != nil; {
		from, size := next, 0
		next = nil
		reach := s.withPast(at, func(*store.Store) int64 { return 0 })
		err := s.readValues(ctx, &hold, true, reach, func(st *store.Store) error {
			if s.disk.InUse() {
				s.scanning.Lock()
				defer s.scanning.Unlock()
			}
			now, compacted = st.Revision(), st.CompactRevision()
			if at <= 0 {
				at = now
			}
			return s.scan(st, &store.Range{Key: from, End: []byte{0}, Revision: at}, func(kv *store.KeyValue) bool {
				if size >= hashPiece {
					next = bytes.Clone(kv.Key)
					return false
				}
				var b [48]byte
				value := kv.Bytes()
				for i, n := range [...]int64{
					int64(len(kv.Key)), int64(len(value)), int64(kv.CreateRevision), int64(kv.ModRevision),
					kv.Version, int64(kv.Lease),
				} {
					binary.LittleEndian.PutUint64(b[8*i:], uint64(n))
				}
				sum.Write(b[:])
				sum.Write(kv.Key)
				sum.Write(value)
				size += len(b) + len(kv.Key) + len(value)
				return true
			})
		})
		if hold.release(); err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return KeysHash{}, err
		}
	}
	return KeysHash{Sum: sum.Sum32(), At: at, Now: now, Compacted: compacted}, nil
}
