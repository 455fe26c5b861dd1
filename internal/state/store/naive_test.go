package store

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A naiveStore is a store written only for clarity: a list of all versions ever,
// searched from end to end. It discards nothing; compaction only forbids reads.
type naiveStore struct {
	revision, compacted Revision
	versions            []naiveVersion

	leases   map[Lease]naiveLease
	clock    Time
	renewals int64
}

type naiveLease struct {
	ttl, renewal int64 // ttl is in milliseconds
	deadline     Time  // 0 until a Tick sets it
	kept         bool
}

type naiveVersion struct {
	KeyValue
	deleted bool
}

func newNaiveStore() *naiveStore {
	return &naiveStore{revision: 1, compacted: -1, leases: map[Lease]naiveLease{}}
}

func (n *naiveStore) clone() *naiveStore {
	c := *n
	c.versions = slices.Clone(n.versions)
	c.leases = maps.Clone(n.leases)
	return &c
}

func (n *naiveStore) at(key string, rev Revision) *KeyValue {
	for i := len(n.versions) - 1; i >= 0; i-- {
		if v := n.versions[i]; string(v.Key) == key && v.ModRevision <= rev {
			if v.deleted {
				return nil
			}
			return &v.KeyValue
		}
	}
	return nil
}

func naiveInside(key string, from, end []byte) bool {
	switch string(end) {
	case "":
		return key == string(from)
	case "\x00":
		return key >= string(from)
	default:
		return key >= string(from) && key < string(end)
	}
}

func (n *naiveStore) list(from, end []byte, rev Revision) (kvs []KeyValue) {
	var keys []string
	for _, v := range n.versions {
		if naiveInside(string(v.Key), from, end) {
			keys = append(keys, string(v.Key))
		}
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if kv := n.at(key, rev); kv != nil {
			kvs = append(kvs, *kv)
		}
	}
	return kvs
}

func (n *naiveStore) execute(c *Command) Result {
	next := n.clone()
	res := Result{Kind: c.Kind()}
	switch res.Kind {
	case KindPut:
		if res.Err = n.refusesPut(c.Put); res.Err == nil {
			res.Put = next.put(c.Put, n.revision)
		}
	case KindDeleteRange:
		if len(c.DeleteRange.Key) == 0 {
			res.Err = ErrKeyEmpty
			break
		}
		res.Delete = next.delete(c.DeleteRange, n.revision)
	case KindTxn:
		if res.Err = n.refusesTxn(c.Txn, 128); res.Err == nil && naiveDuplicate(c.Txn) {
			res.Err = ErrDuplicateKey
		}
		if res.Err == nil && naiveLost(c.Txn) {
			res.Err = ErrKeyNotFound
		}
		if res.Err == nil {
			res.Err = n.refusesBranch(c.Txn)
		}
		if res.Err == nil {
			res.Txn = next.txn(c.Txn, n)
			res.Txn.Revision = next.revision
		}
	case KindCompact:
		switch rev := c.Compact.Revision; {
		case rev <= n.compacted:
			res.Err = ErrCompacted
		case rev > n.revision:
			res.Err = ErrFutureRevision
		default:
			next.compacted = rev
			res.Compact.Revision = n.revision
		}
	case KindRaise:
		if c.Raise.By < 1 {
			res.Err = ErrRaise
			break
		}
		next.revision += Revision(c.Raise.By)
		next.compacted = next.revision
		res.Compact.Revision = next.revision
	}
	if res.Kind == KindQuota {
		res.Compact.Revision = n.revision
	} else if res.Kind >= KindLeaseGrant {
		res.Lease, res.Err = next.lease(c)
		res.Lease.Revision = next.revision
	}
	if res.Err == nil {
		*n = *next
	}
	return res
}

func (n *naiveStore) lease(c *Command) (res LeaseResult, err error) {
	switch {
	case c.LeaseGrant != nil:
		return n.grant(c.LeaseGrant.ID, 1000*max(2, c.LeaseGrant.TTL))
	case c.LeaseGrantMillis != nil:
		return n.grant(c.LeaseGrantMillis.ID, max(500, int64(c.LeaseGrantMillis.TTL)))
	case c.LeaseRevoke != nil:
		if _, exists := n.leases[c.LeaseRevoke.ID]; !exists {
			return res, ErrLeaseNotFound
		}
		n.end(c.LeaseRevoke.ID, n.revision)
	case c.LeaseRenew != nil:
		number := n.renewals + 1
		for _, id := range c.LeaseRenew.IDs {
			l, exists := n.leases[id]
			if res.TTLs = append(res.TTLs, (l.ttl+999)/1000); exists {
				n.leases[id], n.renewals = naiveLease{ttl: l.ttl, renewal: number}, number
			}
		}
	case c.LeaseKeep != nil:
		res, _ = n.lease(&Command{LeaseRenew: (*LeaseRenew)(c.LeaseKeep)})
		for id, l := range n.leases {
			l.kept = l.kept || slices.Contains(c.LeaseKeep.IDs, id)
			n.leases[id] = l
		}
	case c.LeaseClose != nil:
		n.renewals++
		res.Closed = n.renewals
		for _, id := range c.LeaseClose.IDs {
			if l := n.leases[id]; l.kept {
				n.leases[id] = naiveLease{ttl: l.ttl, renewal: n.renewals}
			}
		}
	case c.LeaseLapse != nil:
		x := c.LeaseLapse
		if x.Closed < 1 || x.Closed > n.renewals {
			return res, ErrTick
		}
		for i, id := range x.IDs {
			if l := n.leases[id]; l.renewal == x.Closed && l.deadline == 0 && !l.kept && x.At > x.From {
				l.deadline = x.At + max(0, Time(l.ttl)-max(0, x.Ages[i]))
				n.leases[id] = l
			}
		}
		return n.lease(&Command{Tick: &x.Tick})
	case c.Tick != nil:
		if c.Tick.From != n.clock || c.Tick.At < n.clock || c.Tick.At > n.clock+2000 {
			return res, ErrTick
		}
		n.clock = c.Tick.At
		begin := n.revision
		for id, l := range n.leases {
			if l.deadline == 0 && !l.kept && l.renewal <= c.Tick.Renewals && c.Tick.At > c.Tick.From {
				l.deadline = n.clock + Time(l.ttl)
				n.leases[id] = l
			}
		}
		byEnd := func(a, b Lease) int {
			return cmp.Or(cmp.Compare(n.leases[a].deadline, n.leases[b].deadline), cmp.Compare(a, b))
		}
		for _, id := range slices.SortedFunc(maps.Keys(n.leases), byEnd) { // the order of the events
			if l := n.leases[id]; l.deadline != 0 && l.deadline <= n.clock {
				n.end(id, begin)
			}
		}
	}
	return res, nil
}

func (n *naiveStore) grant(id Lease, millis int64) (res LeaseResult, err error) {
	_, exists := n.leases[id]
	switch {
	case id == 0:
		return res, ErrLeaseNotFound
	case millis > 9e12:
		return res, ErrLeaseTTL
	case exists:
		return res, ErrLeaseExists
	}
	n.renewals++
	n.leases[id] = naiveLease{ttl: millis, renewal: n.renewals}
	return LeaseResult{TTL: (millis + 999) / 1000}, nil
}

// end ends a lease with the revision after begin.
func (n *naiveStore) end(id Lease, begin Revision) {
	for _, kv := range n.list([]byte{0}, []byte{0}, n.revision) {
		if kv.Lease == id {
			n.delete(&DeleteRange{Key: kv.Key}, begin)
		}
	}
	delete(n.leases, id)
}

// status describes all leases as text.
func (n *naiveStore) status() (lines []string) {
	for _, id := range slices.Sorted(maps.Keys(n.leases)) {
		l, line := n.leases[id], ""
		if l.deadline == 0 {
			l.deadline = n.clock + Time(l.ttl)
		}
		for _, kv := range n.list([]byte{0}, []byte{0}, n.revision) {
			if kv.Lease == id {
				line += fmt.Sprintf(" %q", kv.Key)
			}
		}
		lines = append(lines, fmt.Sprintf("%d ttl %d left %d:%s", id, (l.ttl+999)/1000, l.deadline-n.clock, line))
	}
	return lines
}

func (n *naiveStore) put(p *Put, begin Revision) PutResult {
	rev := begin + 1
	kv := KeyValue{Key: p.Key, value: p.Value, CreateRevision: rev, ModRevision: rev, Version: 1, Lease: p.Lease}
	prev := n.at(string(p.Key), rev)
	if prev != nil {
		kv.CreateRevision, kv.Version = prev.CreateRevision, prev.Version+1
		if p.IgnoreValue {
			kv.value = prev.value
		}
		if p.IgnoreLease {
			kv.Lease = prev.Lease
		}
	}
	n.versions = append(n.versions, naiveVersion{KeyValue: kv})
	n.revision = rev
	if !p.PrevKV {
		prev = nil
	}
	return PutResult{Revision: rev, Prev: prev}
}

func (n *naiveStore) delete(d *DeleteRange, begin Revision) DeleteResult {
	var res DeleteResult
	for _, kv := range n.list(d.Key, d.End, begin+1) {
		n.versions = append(n.versions, naiveVersion{KeyValue{Key: kv.Key, ModRevision: begin + 1}, true})
		n.revision = begin + 1
		res.Deleted++
		if d.PrevKV {
			res.Prevs = append(res.Prevs, kv)
		}
	}
	res.Revision = n.revision
	return res
}

func (n *naiveStore) read(r *Range) (res RangeResult, err error) {
	switch {
	case len(r.Key) == 0:
		return res, ErrKeyEmpty
	case r.SortOrder < 0 || r.SortOrder > 2 || r.SortTarget < 0 || r.SortTarget > 4:
		return res, ErrInvalidSortOption
	case r.Revision > n.revision:
		return res, ErrFutureRevision
	}
	rev := r.Revision
	if rev <= 0 {
		rev = n.revision
	}
	if rev < n.compacted {
		return res, ErrCompacted
	}
	res = naiveAnswer(r, n.list(r.Key, r.End, rev))
	res.Revision = n.revision
	return res, nil
}

// naiveAnswer returns the result of a Range whose range has these versions, without its revision.
func naiveAnswer(r *Range, kvs []KeyValue) RangeResult {
	res := RangeResult{Count: int64(len(kvs))}
	if r.CountOnly {
		return res
	}
	filters := r.MinMod != 0 || r.MaxMod != 0 || r.MinCreate != 0 || r.MaxCreate != 0
	if r.SortOrder == SortNone && !filters && r.Limit > 0 && len(kvs) > int(r.Limit)+1 {
		kvs = kvs[:r.Limit+1] // etcd's quirk: limit in order of keys, then sort
	}
	for _, kv := range kvs {
		if kv.ModRevision >= r.MinMod && (r.MaxMod == 0 || kv.ModRevision <= r.MaxMod) &&
			kv.CreateRevision >= r.MinCreate && (r.MaxCreate == 0 || kv.CreateRevision <= r.MaxCreate) {
			res.KVs = append(res.KVs, kv)
		}
	}
	slices.SortStableFunc(res.KVs, func(a, b KeyValue) int {
		order := [5]int{
			bytes.Compare(a.Key, b.Key), cmp.Compare(a.Version, b.Version),
			cmp.Compare(a.CreateRevision, b.CreateRevision), cmp.Compare(a.ModRevision, b.ModRevision),
			bytes.Compare(a.value, b.value),
		}[r.SortTarget]
		if r.SortOrder == SortDescend {
			return -order
		}
		return order
	})
	if r.Limit > 0 && len(res.KVs) > int(r.Limit) {
		res.KVs, res.More = res.KVs[:r.Limit], true
	}
	for i := range res.KVs {
		if r.KeysOnly {
			res.KVs[i].value = nil
		}
	}
	return res
}

func (n *naiveStore) refusesPut(p *Put) error {
	switch {
	case len(p.Key) == 0:
		return ErrKeyEmpty
	case p.IgnoreValue && len(p.Value) > 0:
		return ErrValueProvided
	case p.IgnoreLease && p.Lease != 0:
		return ErrLeaseProvided
	case p.Lease != 0 && n.leases[p.Lease].ttl == 0:
		return ErrLeaseNotFound
	case (p.IgnoreValue || p.IgnoreLease) && n.at(string(p.Key), n.revision) == nil:
		return ErrKeyNotFound
	}
	return nil
}

// refusesTxn checks what needs no state.
func (n *naiveStore) refusesTxn(t *Txn, opsMax int) error {
	ops := max(len(t.Compares), len(t.Then), len(t.Else))
	if ops > opsMax {
		return ErrTooManyOps
	}
	for _, c := range t.Compares {
		if len(c.Key) == 0 {
			return ErrKeyEmpty
		}
	}
	for _, o := range slices.Concat(t.Then, t.Else) {
		var err error
		switch {
		case o.Range != nil:
			if _, err = n.read(o.Range); err == ErrCompacted || err == ErrFutureRevision {
				err = nil
			}
		case o.Put != nil:
			if err = n.refusesPut(o.Put); err == ErrLeaseNotFound || err == ErrKeyNotFound {
				err = nil
			}
		case o.DeleteRange != nil && len(o.DeleteRange.Key) == 0:
			err = ErrKeyEmpty
		case o.DeleteRange != nil:
		case o.Txn != nil:
			err = n.refusesTxn(o.Txn, opsMax-ops)
		default:
			err = ErrKeyNotFound
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changes returns a line for each change from a revision on.
func (n *naiveStore) changes(from Revision) (lines []string) {
	if from < n.compacted {
		return []string{ErrCompacted.Error()}
	}
	for i, v := range n.versions {
		again := slices.ContainsFunc(n.versions[i+1:], func(w naiveVersion) bool {
			return w.ModRevision == v.ModRevision && bytes.Equal(w.Key, v.Key)
		})
		before := n.at(string(v.Key), v.ModRevision-1)
		if v.ModRevision < from || again || v.deleted && before == nil {
			continue
		}
		if v.ModRevision-1 < n.compacted || !v.deleted && v.CreateRevision == v.ModRevision {
			before = nil
		}
		lines = append(lines, showChange(v.ModRevision, v.KeyValue, v.deleted, before))
	}
	return lines
}

func showChange(at Revision, kv KeyValue, deleted bool, before *KeyValue) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d: %q deleted %v", at, kv.Key, deleted)
	if !deleted {
		showKVs(&b, []KeyValue{kv})
	}
	if before != nil {
		b.WriteString(" before")
		showKVs(&b, []KeyValue{*before})
	}
	return b.String()
}

func (n *naiveStore) branch(t *Txn) (bool, []Op) {
	for _, c := range t.Compares {
		kvs := n.list(c.Key, c.End, n.revision)
		if len(kvs) == 0 {
			if c.Target == CompareValue {
				return false, t.Else
			}
			kvs = []KeyValue{{}}
		}
		for _, kv := range kvs {
			order := [5]int{
				cmp.Compare(kv.Version, c.Number), cmp.Compare(int64(kv.CreateRevision), c.Number),
				cmp.Compare(int64(kv.ModRevision), c.Number), bytes.Compare(kv.value, c.Value),
				cmp.Compare(int64(kv.Lease), c.Number),
			}[c.Target]
			if ![4]bool{order == 0, order > 0, order < 0, order != 0}[c.Result] {
				return false, t.Else
			}
		}
	}
	return true, t.Then
}

func (n *naiveStore) refusesBranch(t *Txn) error {
	_, ops := n.branch(t)
	for _, o := range ops {
		var err error
		switch {
		case o.Put != nil:
			err = n.refusesPut(o.Put)
		case o.Txn != nil:
			err = n.refusesBranch(o.Txn)
		case o.Range != nil && o.Range.Revision < 0 && o.Range.Revision < n.compacted:
			err = ErrCompacted
		case o.Range != nil:
			_, err = n.read(o.Range)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *naiveStore) txn(t *Txn, before *naiveStore) TxnResult {
	succeeded, ops := before.branch(t)
	res := TxnResult{Succeeded: succeeded}
	for _, o := range ops {
		r := Result{Kind: o.Kind()}
		switch {
		case o.Range != nil:
			r.Range, _ = n.read(o.Range)
		case o.Put != nil:
			r.Put = n.put(o.Put, before.revision)
		case o.DeleteRange != nil:
			r.Delete = n.delete(o.DeleteRange, before.revision)
		case o.Txn != nil:
			r.Txn = n.txn(o.Txn, before)
		}
		res.Responses = append(res.Responses, r)
	}
	return res
}

// A naiveWrite is one write of a transaction and the path to it.
type naiveWrite struct {
	put  *Put
	del  *DeleteRange
	path []naiveStep
}

type naiveStep struct {
	branch string
	op     int
}

func naiveWrites(t *Txn, path []naiveStep) (all []naiveWrite) {
	for _, b := range []struct {
		name string
		ops  []Op
	}{{"then", t.Then}, {"else", t.Else}} {
		for i, o := range b.ops {
			way := append(slices.Clone(path), naiveStep{b.name, i})
			switch {
			case o.Put != nil:
				all = append(all, naiveWrite{put: o.Put, path: way})
			case o.DeleteRange != nil:
				all = append(all, naiveWrite{del: o.DeleteRange, path: way})
			case o.Txn != nil:
				all = append(all, naiveWrites(o.Txn, way)...)
			}
		}
	}
	return all
}

// naiveMeet returns whether two writes may both be executed, and if so at which place of
// the list in which their paths part.
func naiveMeet(a, b naiveWrite) (n int, both bool) {
	for a.path[n] == b.path[n] {
		n++
	}
	return n, a.path[n].branch == b.path[n].branch
}

// naiveDuplicate compares each put with each other write, by where their paths part.
func naiveDuplicate(t *Txn) bool {
	all := naiveWrites(t, nil)
	for i, a := range all {
		for j, b := range all {
			if i == j || a.put == nil {
				continue
			}
			key := string(a.put.Key)
			n, both := naiveMeet(a, b)
			bothInner := len(a.path) > n+1 && len(b.path) > n+1
			switch {
			case !both:
			case b.put != nil && string(b.put.Key) == key:
				return true
			case b.del != nil && string(b.del.End) != "\x00" && naiveInside(key, b.del.Key, b.del.End):
				if !bothInner || b.path[n].op < a.path[n].op {
					return true
				}
			}
		}
	}
	return false
}

// naiveLost reports whether a put would keep a part of a version that is deleted before.
func naiveLost(t *Txn) bool {
	all := naiveWrites(t, nil)
	for i, a := range all {
		for _, b := range all[:i] {
			if _, both := naiveMeet(a, b); both && a.put != nil && b.del != nil && (a.put.IgnoreValue || a.put.IgnoreLease) &&
				naiveInside(string(a.put.Key), b.del.Key, b.del.End) {
				return true
			}
		}
	}
	return false
}

// show returns a result as text, equal for equal results.
func show(r Result) string {
	var b strings.Builder
	if r.Err != nil {
		return fmt.Sprintf("%d refused: %v", r.Kind, r.Err)
	}
	switch r.Kind {
	case KindRange:
		fmt.Fprintf(&b, "range@%d count %d more %v:", r.Range.Revision, r.Range.Count, r.Range.More)
		showKVs(&b, r.Range.KVs)
	case KindPut:
		fmt.Fprintf(&b, "put@%d", r.Put.Revision)
		if r.Put.Prev != nil {
			showKVs(&b, []KeyValue{*r.Put.Prev})
		}
	case KindDeleteRange:
		fmt.Fprintf(&b, "delete@%d deleted %d:", r.Delete.Revision, r.Delete.Deleted)
		showKVs(&b, r.Delete.Prevs)
	case KindTxn:
		fmt.Fprintf(&b, "txn@%d %v {", r.Txn.Revision, r.Txn.Succeeded)
		for _, inner := range r.Txn.Responses {
			b.WriteString(" " + show(inner) + ";")
		}
		b.WriteString(" }")
	case KindCompact, KindRaise, KindQuota:
		fmt.Fprintf(&b, "compact@%d", r.Compact.Revision)
	case KindLeaseGrant, KindLeaseGrantMillis, KindLeaseRevoke, KindLeaseRenew, KindTick, KindLeaseKeep, KindLeaseClose, KindLeaseLapse:
		fmt.Fprintf(&b, "lease@%d %d %d %d", r.Lease.Revision, r.Lease.TTL, r.Lease.TTLs, r.Lease.Closed)
	}
	return b.String()
}

func showKVs(b *strings.Builder, kvs []KeyValue) {
	for _, kv := range kvs {
		fmt.Fprintf(b, " %q=%q(create %d mod %d version %d lease %d)",
			kv.Key, kv.value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
	}
}
