package successor

import (
	"bytes"
	"slices"
	"strconv"

	"veche/internal/state/store"
)

// A rollback can revive a cluster whose successor has given out larger tokens. A voter that knows of such a token
// raises the revision beyond it. A raise is relative, so the voter first claims it by writing revivalKey.
// The key stays, and tells all voters which candidates have to queue again.
const revivalKey = "/veche/revival"

// A Revival is the latest claim to raise a running cluster. The zero value stands for none.
type Revival struct {
	Claimed store.Revision // when the claim was written
	Target  store.Revision
	Floor   store.Revision // candidates with tokens up to this one queue again
}

// RevivalOf returns the Revival that a store has.
func RevivalOf(s *store.Store) (r Revival) {
	res, _ := s.Range(&store.Range{Key: []byte(revivalKey)}) // a read of the present does not fail
	if len(res.KVs) > 0 {
		r.Claimed = res.KVs[0].ModRevision
		text, _ := res.KVs[0].Value() // two numbers are too short to be on disk
		target, floor, _ := bytes.Cut(text, []byte(" "))
		r.Target, r.Floor = parseRevision(target), parseRevision(floor)
	}
	return r
}

func parseRevision(word []byte) store.Revision {
	n, _ := strconv.ParseInt(string(word), 10, 64) // any other word asks for nothing
	return store.Revision(n)
}

// Next returns the Revival that passes a known token, and the command that claims it. The claim fails if another
// voter has written one since r. floor is the largest token that is certainly of the same application.
func (r Revival) Next(known, floor store.Revision, now Date) (next Revival, claim []byte) {
	next = Revival{Target: store.Revision(now), Floor: max(r.Floor, floor)}
	if next.Target <= known { // the clock is behind
		next.Target = known + LeastRevisions
	}
	key := []byte(revivalKey)
	value := strconv.FormatInt(int64(next.Target), 10) + " " + strconv.FormatInt(int64(next.Floor), 10)
	unchanged := store.Compare{Key: key, Target: store.CompareMod, Result: store.CompareEqual, Number: int64(r.Claimed)}
	return next, store.EncodeTxn(nil, &store.Txn{
		Compares: []store.Compare{unchanged},
		Then:     []store.Op{{Put: &store.Put{Key: key, Value: []byte(value)}}},
	})
}

// Raises returns the commands that a voter proposes once its claim has a result.
func (r Revival) Raises(claimed *store.TxnResult) [][]byte {
	if !claimed.Succeeded {
		return nil
	}
	return raises(int64(r.Target - claimed.Revision))
}

// Outdated reports whether a lease has a candidate whose token is too small since a raise. Such a lease is no longer
// renewed. Its steward then ends its terms in good order, which deleting the key would not let it do.
func Outdated(s *store.Store, lease store.Lease) bool {
	floor := RevivalOf(s).Floor
	if floor == 0 || s.Revision() <= floor {
		return false
	}
	_, keys, _ := s.Lease(lease)
	mark := strconv.AppendInt([]byte("/"), int64(lease), 16)
	return slices.ContainsFunc(keys, func(key []byte) bool {
		res, _ := s.Range(&store.Range{Key: key, MaxCreate: floor, KeysOnly: true})
		return len(res.KVs) > 0 && bytes.Contains(key, mark)
	})
}
