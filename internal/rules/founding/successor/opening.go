package successor

import (
	"slices"

	"veche/internal/state/store"
	"veche/raft"
)

// Voters of veche elect open a cluster that they have founded by raising its revision to the date,
// and take no other writes before. A raise is relative, so only one of them may do it: the one that
// creates openerKey. If that one restarts, it claims again and goes on; no other takes over, since
// the raise of the first might still arrive. The exception is an opener that a recovery or a restore
// has left behind in the old cluster. All that needs only commands that every release applies.
const openerKey = "/veche/opener"

// Unopened reports whether a store has yet to be opened, and which member is doing so, or "".
func Unopened(s *store.Store) (unopened bool, opener string) {
	res, _ := s.Range(&store.Range{Key: []byte(openerKey)}) // a read of the present does not fail
	if len(res.KVs) == 0 {
		return s.Revision() == 1 && !s.Auth().Enabled, ""
	}
	name, _ := res.KVs[0].Value() // only a long one can be on disk, and that names no member
	return !late(&res.KVs[0]), string(name)
}

// late reports whether a claim was applied after the store had been opened.
func late(claim *store.KeyValue) bool { return claim.CreateRevision > store.RaiseMax }

// Claim returns the command by which a member becomes the opener, unless another is by then. Once it is
// applied, no earlier command of that member is. opener is what Unopened has reported, and config is at
// least as recent. The result is nil if the member has to wait for that opener.
func Claim(self raft.NodeID, opener string, config *raft.Configuration) []byte {
	key := []byte(openerKey)
	opens := func(id raft.NodeID) bool { return id.String() == opener }
	vacant := store.Compare{Key: key, Target: store.CompareCreate, Result: store.CompareEqual}
	switch {
	case opener == "" || opens(self):
	case slices.ContainsFunc(config.Members, func(m raft.Member) bool { return opens(m.ID) }), slices.ContainsFunc(config.Removed, opens):
		return nil
	default: // it has never been a member of this cluster
		vacant.Target, vacant.Value = store.CompareValue, []byte(opener)
	}
	read := store.Op{Range: &store.Range{Key: key}}
	return store.EncodeTxn(nil, &store.Txn{
		Compares: []store.Compare{vacant},
		Then:     []store.Op{{Put: &store.Put{Key: key, Value: []byte(self.String())}}, read},
		Else:     []store.Op{read},
	})
}

// Opening returns the commands that a member proposes, one after the other, once its Claim has a
// result. There are none if another member is the opener. If one fails, the member claims again.
func Opening(self raft.NodeID, claimed *store.TxnResult, now Date) (commands [][]byte) {
	claims := claimed.Responses[len(claimed.Responses)-1].Range.KVs
	if len(claims) == 0 { // another member has taken over, and has finished
		return nil
	}
	claim := &claims[0]
	if name, _ := claim.Value(); string(name) != self.String() {
		return nil
	}
	if !late(claim) {
		commands = raises(int64(now) - int64(claimed.Revision))
	}
	return append(commands, store.EncodeDeleteRange(nil, &store.DeleteRange{Key: claim.Key}))
}
