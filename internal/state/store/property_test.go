package store

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var longestSmall = strings.Repeat("x", SmallValueMax)

// unpackedKey is so long that its versions are never packed.
var unpackedKey = strings.Repeat("b", packedKeyMax+1)

var (
	someKey   = rapid.SampledFrom([]string{"a", "aa", "b", "b\x00", "c", "d", "\x00", "\xff", "a", "b", "c", unpackedKey})
	someEnd   = rapid.SampledFrom([]string{"", "", "", "\x00", "a", "b", "c", "e", "\xff"})
	someValue = rapid.SampledFrom([]string{"", "x", "y", "zz", longestSmall, longestSmall + "a", longestSmall + "b", "x" + longestSmall + "c"})
	someLease = rapid.SampledFrom([]Lease{1, 2, 3, -7, 0})
	seldom    = rapid.SampledFrom([]bool{false, false, false, false, false, true})
)

func drawKey(t *rapid.T) []byte {
	if rapid.IntRange(0, 60).Draw(t, "no key") == 0 {
		return nil
	}
	return []byte(someKey.Draw(t, "key"))
}

func drawRevision(t *rapid.T, now Revision) Revision {
	return Revision(rapid.Int64Range(-2, int64(now)+1).Draw(t, "revision"))
}

func drawRange(t *rapid.T, now Revision) *Range {
	r := &Range{Key: drawKey(t), End: []byte(someEnd.Draw(t, "end"))}
	r.Limit = rapid.Int64Range(-1, 4).Draw(t, "limit")
	if rapid.Bool().Draw(t, "at a revision") {
		r.Revision = drawRevision(t, now)
	}
	if rapid.Bool().Draw(t, "sorted") {
		r.SortOrder = SortOrder(rapid.Int32Range(0, 2).Draw(t, "order"))
		r.SortTarget = SortTarget(rapid.Int32Range(0, 4).Draw(t, "target"))
	}
	r.KeysOnly, r.CountOnly = seldom.Draw(t, "keys only"), seldom.Draw(t, "count only")
	for _, bound := range []*Revision{&r.MinMod, &r.MaxMod, &r.MinCreate, &r.MaxCreate} {
		if seldom.Draw(t, "bounded") {
			*bound = max(0, drawRevision(t, now))
		}
	}
	return r
}

func drawPut(t *rapid.T) *Put {
	p := &Put{Key: drawKey(t), PrevKV: rapid.Bool().Draw(t, "prev"), IgnoreLease: seldom.Draw(t, "ignore lease")}
	if p.IgnoreValue = seldom.Draw(t, "ignore value"); !p.IgnoreValue {
		p.Value = []byte(someValue.Draw(t, "value"))
	}
	if rapid.Bool().Draw(t, "with lease") {
		p.Lease = someLease.Draw(t, "lease")
	}
	return p
}

// drawLease draws a command for leases. Half of the Ticks are those that a Ticker would
// propose.
func drawLease(t *rapid.T, s *Store) Command {
	switch rapid.IntRange(0, 10).Draw(t, "lease command") {
	case 0:
		ttl := rapid.SampledFrom([]Time{-1, 499, 500, 501, 1000, 2000, 2500, LeaseTTLMax * second, LeaseTTLMax*second + 1}).Draw(t, "ms")
		return Command{LeaseGrantMillis: &LeaseGrantMillis{ID: someLease.Draw(t, "lease"), TTL: ttl}}
	case 1, 2:
		ttl := rapid.SampledFrom([]int64{-1, 0, 2, 3, 5, LeaseTTLMax, LeaseTTLMax + 1}).Draw(t, "ttl")
		return Command{LeaseGrant: &LeaseGrant{ID: someLease.Draw(t, "lease"), TTL: ttl}}
	case 3:
		return Command{LeaseRevoke: &LeaseRevoke{ID: someLease.Draw(t, "lease")}}
	case 4:
		return Command{LeaseRenew: &LeaseRenew{IDs: drawLeases(t)}}
	case 5:
		return Command{LeaseKeep: &LeaseKeep{IDs: drawLeases(t)}}
	case 6:
		return Command{LeaseClose: &LeaseClose{IDs: drawLeases(t)}}
	}
	tick := &Tick{From: s.sessions.clock, Renewals: s.sessions.renewals}
	tick.At = tick.From + Time(rapid.SampledFrom([]int64{0, 500, 1000, 2000, 2000}).Draw(t, "by"))
	if seldom.Draw(t, "odd") {
		tick.From += Time(rapid.Int64Range(-1, 1).Draw(t, "from"))
		tick.At += Time(rapid.Int64Range(-1, 1).Draw(t, "at"))
		tick.Renewals -= rapid.Int64Range(0, 2).Draw(t, "not seen")
	}
	if rapid.Bool().Draw(t, "plain") {
		return Command{Tick: tick}
	}
	l := &LeaseLapse{Tick: *tick, Closed: s.sessions.renewals - rapid.SampledFrom([]int64{0, 0, 0, 1, -1}).Draw(t, "earlier"), IDs: drawLeases(t)}
	for range l.IDs {
		l.Ages = append(l.Ages, rapid.SampledFrom([]Time{-1, 0, 400, 1500, never}).Draw(t, "age"))
	}
	return Command{LeaseLapse: l}
}

func drawLeases(t *rapid.T) []Lease {
	return slices.Sorted(slices.Values(rapid.SliceOfDistinct(someLease, func(id Lease) Lease { return id }).Draw(t, "leases")))
}

func drawDelete(t *rapid.T) *DeleteRange {
	return &DeleteRange{Key: drawKey(t), End: []byte(someEnd.Draw(t, "end")), PrevKV: rapid.Bool().Draw(t, "prev")}
}

func drawTxn(t *rapid.T, now Revision, depth int) *Txn {
	x := &Txn{}
	for range rapid.IntRange(0, 2).Draw(t, "compares") {
		x.Compares = append(x.Compares, Compare{
			Key: drawKey(t), End: []byte(someEnd.Draw(t, "end")),
			Target: CompareTarget(rapid.Int32Range(0, 4).Draw(t, "target")),
			Result: CompareResult(rapid.Int32Range(0, 3).Draw(t, "result")),
			Number: rapid.Int64Range(0, int64(now)).Draw(t, "number"),
			Value:  []byte(someValue.Draw(t, "value")),
		})
	}
	for _, ops := range []*[]Op{&x.Then, &x.Else} {
		for range rapid.IntRange(0, 3).Draw(t, "ops") {
			*ops = append(*ops, drawOp(t, now, depth))
		}
	}
	return x
}

func drawOp(t *rapid.T, now Revision, depth int) Op {
	switch pick := rapid.IntRange(0, 7).Draw(t, "op"); {
	case pick >= 6 && depth < 6:
		return Op{Txn: drawTxn(t, now, depth+1)}
	case pick >= 4:
		return Op{Range: drawRange(t, now)}
	case pick == 3:
		return Op{DeleteRange: drawDelete(t)}
	default:
		return Op{Put: drawPut(t)}
	}
}

func drawCommand(t *rapid.T, s *Store) Command {
	now := s.Revision()
	switch pick := rapid.IntRange(0, 15).Draw(t, "command"); {
	case pick >= 10:
		return drawLease(t, s)
	case pick < 4:
		return Command{Put: drawPut(t)}
	case pick < 6:
		return Command{DeleteRange: drawDelete(t)}
	case pick < 9:
		x := drawTxn(t, now, 1)
		x.Large = rapid.Bool().Draw(t, "large")
		return Command{Txn: x}
	case seldom.Draw(t, "quota"):
		return Command{Quota: &Quota{Bytes: rapid.SampledFrom([]int64{-1, 0, 1 << 40}).Draw(t, "bytes")}} // never reached
	case seldom.Draw(t, "raise"):
		return Command{Raise: &Raise{By: rapid.Int64Range(0, 4).Draw(t, "by")}}
	default:
		return Command{Compact: &Compact{Revision: drawRevision(t, now)}}
	}
}

func encode(c *Command) []byte {
	switch {
	case c.Actor != Actor{}:
		plain := *c
		plain.Actor = Actor{}
		return EncodeAs(c.Actor, encode(&plain))
	case c.Tree != nil:
		return EncodeTree(nil, c.Tree)
	case c.AuthChange != nil:
		return EncodeAuthChange(nil, c.AuthChange)
	case c.Loss != nil:
		return EncodeLoss(nil, c.Loss)
	}
	switch c.Kind() {
	case KindPut:
		return EncodePut(nil, c.Put)
	case KindDeleteRange:
		return EncodeDeleteRange(nil, c.DeleteRange)
	case KindTxn:
		return EncodeTxn(nil, c.Txn)
	case KindRaise:
		return EncodeRaise(nil, c.Raise)
	case KindLeaseGrant:
		return EncodeLeaseGrant(nil, c.LeaseGrant)
	case KindLeaseGrantMillis:
		return EncodeLeaseGrantMillis(nil, c.LeaseGrantMillis)
	case KindLeaseRevoke:
		return EncodeLeaseRevoke(nil, c.LeaseRevoke)
	case KindLeaseRenew:
		return EncodeLeaseRenew(nil, c.LeaseRenew)
	case KindLeaseKeep:
		return EncodeLeaseKeep(nil, c.LeaseKeep)
	case KindLeaseClose:
		return EncodeLeaseClose(nil, c.LeaseClose)
	case KindLeaseLapse:
		return EncodeLeaseLapse(nil, c.LeaseLapse)
	case KindTick:
		return EncodeTick(nil, c.Tick)
	case KindQuota:
		return EncodeQuota(nil, c.Quota)
	default:
		return EncodeCompact(nil, c.Compact)
	}
}

// everything reads all keys at every readable revision.
func everything(read func(*Range) (RangeResult, error), now Revision) (lines []string) {
	for rev := Revision(0); rev <= now+1; rev++ {
		res, err := read(&Range{Key: []byte{0}, End: []byte{0}, Revision: rev})
		lines = append(lines, show(Result{Kind: KindRange, Range: res, Err: err}))
	}
	return lines
}

// leases describes all leases as naiveStore.status does.
func leases(s *Store) (lines []string) {
	for _, l := range s.Leases() {
		again, keys, found := s.Lease(l.ID)
		line := fmt.Sprintf("%d ttl %d left %d:", l.ID, l.TTL, l.Left)
		for _, key := range keys {
			line += fmt.Sprintf(" %q", key)
		}
		if !found || again != l {
			line = "listed, but not found"
		}
		lines = append(lines, line)
	}
	return lines
}

// changes returns a line for each change from a revision on.
func changes(s *Store, from Revision) (lines []string) {
	err := s.Changes(from, func(c Change) bool {
		lines = append(lines, showChange(c.Revision, *loaded(s, c.KV), c.Deleted(), loaded(s, s.Previous(c))))
		return true
	})
	if err != nil {
		return []string{err.Error()}
	}
	return lines
}

// checkChangesIn compares the changes of a random range with those of all keys.
func checkChangesIn(t *rapid.T, s *Store, from Revision) {
	key, end := []byte(someKey.Draw(t, "watched")), []byte(someEnd.Draw(t, "end"))
	var got, want string
	err := s.ChangesIn(key, end, from, func(c Change) bool { got += showChange(c.Revision, *c.KV, c.Deleted(), nil); return true })
	wantErr := s.Changes(from, func(c Change) bool {
		if naiveInside(string(c.KV.Key), key, end) {
			want += showChange(c.Revision, *c.KV, c.Deleted(), nil)
		}
		return true
	})
	same(t, "changes of a range", fmt.Sprint(got, err), fmt.Sprint(want, wantErr))
}

func same(t *rapid.T, about string, got, want any) {
	t.Helper()
	if g, ok := got.([]string); ok {
		for i, w := range want.([]string) {
			if g[i] != w {
				t.Fatalf("%s: line %d\n got %s\nwant %s", about, i, g[i], w)
			}
		}
		return
	}
	if got != want {
		t.Fatalf("%s:\n got %v\nwant %v", about, got, want)
	}
}

// Goal: the store behaves like a naive one. Method: random commands and reads on both;
// now and then replace the store by its restored snapshot or its clone, and compare the
// whole history at the end. A twin in memory has the same commands.
func TestStore_AgreesWithNaiveStore(t *testing.T) { AgreesWithNaiveStore(t, nil) }

// AgreesWithNaiveStore is exported, like the other properties with a NewValues, for engines_test.go.
func AgreesWithNaiveStore(t *testing.T, values NewValues) {
	values.check(t, func(t *rapid.T, s *Store) {
		n, twin := newNaiveStore(), New()
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			switch pick := rapid.IntRange(0, 19).Draw(t, "step"); {
			case pick < 12:
				c := drawCommand(t, s)
				command := encode(&c)
				before, digest := s.Hash(), s.Digest()
				got := s.Apply(command)
				same(t, "command", showLoaded(s, got), show(n.execute(&c)))
				twin.Apply(command)
				sameState(t, s, twin)
				if got.Err != nil {
					same(t, "hash after a refusal", s.Hash(), before)
				}
				same(t, "digest tells of a change", s.Digest() == digest, s.Hash() == before)
			case pick < 18:
				r := drawRange(t, s.Revision())
				got, err := s.Range(r)
				want, wantErr := n.read(r)
				same(t, "range", showLoaded(s, Result{Kind: KindRange, Range: got, Err: err}), show(Result{Kind: KindRange, Range: want, Err: wantErr}))
			case pick == 18:
				s = swapForSnapshot(t, s)
			default:
				old := s
				s = s.Clone()
				old.Apply(EncodePut(nil, &Put{Key: []byte("a"), Value: []byte("only in the original")}))
				old.Apply(EncodeDeleteRange(nil, &DeleteRange{Key: []byte{0}, End: []byte{0}}))
			}
			same(t, "revision", s.Revision(), n.revision)
			got, want := leases(s), n.status()
			slices.Sort(got)
			slices.Sort(want)
			same(t, "leases", strings.Join(got, "\n"), strings.Join(want, "\n"))
			from := drawRevision(t, s.Revision())
			checkChangesIn(t, s, from)
			same(t, "changes", strings.Join(changes(s, from), "\n"), strings.Join(n.changes(from), "\n"))
		}
		swapForSnapshot(t, s)
		same(t, "history", everything(loadedRange(s), s.Revision()), everything(n.read, n.revision))
		same(t, "keys", s.Keys(), len(n.list([]byte{0}, []byte{0}, n.revision)))
	})
}

// Goal: nested transactions and limits behave as in the naive store. Method: random ones on a store
// that has keys and leases, since an almost empty one refuses most of them or has too few keys.
func TestStore_AgreesWithNaiveStoreWhenFilled(t *testing.T) { AgreesWithNaiveStoreWhenFilled(t, nil) }

func AgreesWithNaiveStoreWhenFilled(t *testing.T, values NewValues) {
	nested, limited := 0, 0
	values.check(t, func(t *rapid.T, s *Store) {
		n := newNaiveStore()
		apply := func(c Command) Result {
			got := s.Apply(encode(&c))
			same(t, "command", showLoaded(s, got), show(n.execute(&c)))
			return got
		}
		for k, key := range []string{"d", "aa", "b", "a", "c", "\xff"} {
			apply(Command{LeaseGrant: &LeaseGrant{ID: Lease(k + 1), TTL: 5}})
			apply(Command{Put: &Put{Key: []byte(key), Value: []byte(someValue.Draw(t, "value")), Lease: Lease(k + 1)}})
		}
		for range 20 {
			r := drawRange(t, s.Revision())
			r.End = []byte{0}
			if got := apply(Command{Txn: &Txn{Then: []Op{{Range: r}}}}); got.Err == nil && got.Txn.Responses[0].Range.More {
				limited++
			}
			ops := []Op{drawOp(t, s.Revision(), 5), {Txn: drawTxn(t, s.Revision(), 5)}}
			if got := apply(Command{Txn: &Txn{Then: ops, Large: rapid.Bool().Draw(t, "large")}}); got.Err == nil && len(got.Txn.Responses[1].Txn.Responses) > 0 {
				nested++
			}
		}
		s = swapForSnapshot(t, s)
		same(t, "history", everything(loadedRange(s), s.Revision()), everything(n.read, n.revision))
	})
	if t.Logf("%d nested transactions ran, and %d ranges reached their limit", nested, limited); nested == 0 || limited == 0 {
		t.Error("both must occur")
	}
}

func swapForSnapshot(t *rapid.T, s *Store) *Store {
	b := s.Snapshot()
	restored, err := restore(b)
	if err != nil {
		t.Fatalf("restore: %v", err)
	}
	same(t, "hash of the restored", restored.Hash(), s.Hash())
	same(t, "size of the restored", restored.Size(), s.Size())
	same(t, "digest of the restored", restored.Digest(), s.Digest())
	same(t, "snapshot of the restored", bytes.Equal(restored.Snapshot(), b), true)
	if s.spill != nil {
		return swapOnDisk(t, s, restored)
	}
	return restored
}

// Goal: a read-only transaction has the same result as a read and as a command. Method:
// random transactions, executed both ways.
func TestReadTxn_AnswersAsAReplicatedTxn(t *testing.T) { ReadTxnAnswersAsAReplicatedTxn(t, nil) }

func ReadTxnAnswersAsAReplicatedTxn(t *testing.T, values NewValues) {
	values.check(t, func(t *rapid.T, s *Store) {
		if values != nil { // so few commands may put no value on disk
			s.Execute(&Command{Put: &Put{Key: []byte(someKey.Draw(t, "key on disk")), Value: make([]byte, s.spill.budget+SmallValueMax+1)}})
		}
		for range rapid.IntRange(0, 10).Draw(t, "steps") {
			c := drawCommand(t, s)
			s.Execute(&c)
		}
		x := drawTxn(t, s.Revision(), 1)
		got, err := s.ReadTxn(x)
		if err == ErrNotReadOnly {
			same(t, "read only", x.ReadOnly(), false)
			return
		}
		want := s.Execute(&Command{Txn: x})
		same(t, "txn", showLoaded(s, Result{Kind: KindTxn, Txn: got, Err: err}), showLoaded(s, want))
	})
}

// Goal: the deepest transaction can be decoded, and a deeper one is malformed. Method:
// nest empty ones.
func TestCommand_DepthIsBounded(t *testing.T) {
	x := Txn{}
	for range TxnDepthMax - 1 {
		x = Txn{Else: []Op{opTxn(x)}}
	}
	if _, err := Decode(EncodeTxn(nil, &x)); err != nil {
		t.Error(err)
	}
	if _, err := Decode(EncodeTxn(nil, &Txn{Then: []Op{opTxn(x)}})); err != ErrMalformed {
		t.Errorf("one level more: %v", err)
	}
}

// Goal: encoding and decoding a command changes nothing. Method: random commands, byte
// for byte.
func TestCommand_RoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCommand(t, New())
		b := encode(&c)
		d, err := Decode(b)
		if err != nil {
			t.Fatalf("decode: %v", err)
		}
		if !bytes.Equal(encode(&d), b) {
			t.Fatalf("%x came back as %x", b, encode(&d))
		}
	})
}
