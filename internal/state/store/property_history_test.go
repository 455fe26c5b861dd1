package store

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// A longHistory is a store and a naive one with the same random commands.
type longHistory struct {
	*rand.Rand
	t *testing.T
	s *Store
	n *naiveStore
}

// key returns one of a few keys. The long ones, whose versions are never packed, lie between the others.
func (h *longHistory) key() []byte {
	k := h.IntN(20)
	return fmt.Appendf(nil, "%02d%s", k, strings.Repeat("x", k%3/2*packedKeyMax))
}

func (h *longHistory) put(key []byte) *Put {
	size := []int{0, 1, packedValueMax, packedValueMax + 1, SmallValueMax + 1}[h.IntN(5)]
	return &Put{Key: key, Value: fmt.Appendf(nil, "%*d", size, h.Uint32())[:size], PrevKV: true}
}

// past returns a revision that can be read.
func (h *longHistory) past() Revision {
	first := max(h.n.compacted, 1)
	return first + Revision(h.Int64N(int64(h.n.revision-first)+1))
}

func (h *longHistory) same(about, got, want string) {
	if h.t.Helper(); got != want {
		h.t.Fatalf("%s at revision %d:\n got %.2000s\nwant %.2000s", about, h.n.revision, got, want)
	}
}

func (h *longHistory) apply(c Command) {
	h.t.Helper()
	h.same("command", show(h.s.Apply(encode(&c))), show(h.n.execute(&c)))
}

func (h *longHistory) read(r *Range) {
	h.t.Helper()
	got, err := h.s.Range(r)
	want, wantErr := h.n.read(r)
	h.same(fmt.Sprintf("%+v", *r), show(Result{Kind: KindRange, Range: got, Err: err}),
		show(Result{Kind: KindRange, Range: want, Err: wantErr}))
}

// large puts more keys than a piece of the log has, beside one of the others, and deletes them in one command.
func (h *longHistory) large() {
	prefix := h.key()[:2]
	for from := 0; from <= pieceChanges; from += 100 {
		x := &Txn{}
		for i := range 100 {
			x.Then = append(x.Then, Op{Put: h.put(fmt.Appendf(nil, "%s/%d", prefix, from+i))})
		}
		h.apply(Command{Txn: x})
	}
	h.apply(Command{DeleteRange: &DeleteRange{Key: prefix, End: []byte{0}}})
}

// compact compacts, and compares the oldest revision and all changes before and after a restore.
func (h *longHistory) compact() {
	h.apply(Command{Compact: &Compact{Revision: min(h.past(), h.past(), h.past())}})
	h.s.Sweep(h.IntN(2) * h.IntN(1000))
	restored, err := restore(h.s.Snapshot())
	if err != nil || restored.Hash() != h.s.Hash() || restored.Digest() != h.s.Digest() {
		h.t.Fatalf("the snapshot at revision %d differs: %v", h.n.revision, err)
	}
	want := strings.Join(h.n.changes(h.n.compacted), "\n")
	for _, s := range []*Store{h.s, restored} {
		checkTree(h.t, &s.past)
		h.same("changes", strings.Join(changes(s, h.n.compacted), "\n"), want)
	}
	if h.IntN(3) == 0 {
		h.s = restored
	}
}

// Goal: the store behaves like a naive one also when its history fills many leaves and pieces, of which some are
// packed, some are not, and some are both.
func TestStore_AgreesWithNaiveStoreOverALongHistory(t *testing.T) {
	seed, mixed, packedPieces := testenv.Seed(t), 0, 0
	for run := range testenv.Size[uint64](5) {
		h := &longHistory{rand.New(rand.NewPCG(seed, run)), t, New(), newNaiveStore()}
		for step := range 900 {
			switch pick := h.IntN(100); {
			case step == 500:
				h.large()
			case step%150 == 149:
				h.compact()
			case pick < 75:
				h.apply(Command{Put: h.put(h.key())})
			case pick < 90:
				h.apply(Command{DeleteRange: &DeleteRange{Key: h.key(), PrevKV: true}})
			case pick < 97:
				key := h.key()
				h.apply(Command{Txn: &Txn{Then: []Op{{Put: h.put(h.key())}, {DeleteRange: &DeleteRange{Key: key}}}}})
			default:
				h.s = h.s.Clone()
			}
			h.read(&Range{Key: h.key(), Revision: h.past()})
			if step%10 == 0 {
				h.read(&Range{Key: h.key(), End: []byte{0}, Revision: h.past(), Limit: h.Int64N(20),
					SortOrder: SortOrder(h.IntN(3)), SortTarget: SortTarget(h.IntN(5))})
				mixed += mixedLeaves(h.s.past.root)
			}
			if full := h.s.changes.full; len(full) > 0 && full[len(full)-1].packed != nil {
				packedPieces++
			}
		}
	}
	if mixed == 0 || packedPieces == 0 {
		t.Errorf("mixed leaves were seen %d times, and packed pieces %d times", mixed, packedPieces)
	}
}

// mixedLeaves counts the leaves that have packed records and others.
func mixedLeaves(n *node) (count int) {
	for _, c := range n.children {
		count += mixedLeaves(c.node)
	}
	if n.packed != nil && len(n.records) > 0 {
		count++
	}
	return count
}
