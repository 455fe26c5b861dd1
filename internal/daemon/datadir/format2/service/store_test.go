package service

import (
	"errors"
	"math/rand/v2"
	"testing"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// A converted transaction leaves the same keys and history as the original: random nested ones
// are applied both ways.
func TestReplay_ChangesNoResult(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	plain, converted := store.New(), store.New()
	for range 20_000 {
		txn := randomTxn(rng, 2, plain.Revision())
		if txn.Check() != nil {
			continue // no server proposed it
		}
		command := store.EncodeTxn(nil, txn)
		plain.Apply(command)
		if err := replay(converted, &raft.Entry{Data: replica.FirstCommand(1, 1, command)}); err != nil || converted.Digest() != plain.Digest() {
			t.Fatalf("%x: %v, or the stores differ", command, err)
		}
	}
	if plain.Revision() < 1000 {
		t.Fatalf("only %d revisions", plain.Revision())
	}
}

func randomTxn(rng *rand.Rand, depth int, now store.Revision) *store.Txn {
	key := func() []byte { return []byte{byte('a' + rng.IntN(12))} }
	end := func() []byte { return [][]byte{nil, nil, key(), {0}}[rng.IntN(4)] }
	ops := func() []store.Op {
		all := make([]store.Op, rng.IntN(4))
		for i := range all {
			switch n := rng.IntN(6); {
			case n == 0:
				all[i].Range = &store.Range{Key: key(), Revision: now + store.Revision(rng.IntN(2))}
			case n == 1:
				all[i].DeleteRange = &store.DeleteRange{Key: key(), End: end()}
			case n < 4 && depth > 0:
				all[i].Txn = randomTxn(rng, depth-1, now)
			default:
				all[i].Put = &store.Put{Key: key(), Value: key(), IgnoreLease: rng.IntN(8) == 0}
			}
		}
		return all
	}
	return &store.Txn{Compares: []store.Compare{{Key: key(), End: end(), Result: store.CompareGreater}}, Then: ops(), Else: ops()}
}

// A compare over more than store.TxnCostMax is decided, by its last key too.
func TestHolds_BeyondTheCostLimit(t *testing.T) {
	s, value := store.New(), make([]byte, store.TxnCostMax/8)
	for _, key := range "abcdefghi" {
		s.Execute(&store.Command{Put: &store.Put{Key: []byte{byte(key)}, Value: value}})
	}
	for limit, want := range map[store.Revision]bool{s.Revision(): false, s.Revision() + 1: true} {
		c := store.Compare{Key: []byte("a"), End: []byte("z"), Target: store.CompareMod, Result: store.CompareLess, Number: int64(limit)}
		if _, err := s.ReadTxn(&store.Txn{Compares: []store.Compare{c}}); !errors.Is(err, store.ErrTxnCost) {
			t.Fatalf("the compare is within the limit: %v", err)
		}
		if holds(s, c) != want {
			t.Errorf("all keys are older than %d: want %v", limit, want)
		}
	}
}
