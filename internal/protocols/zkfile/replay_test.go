package zkfile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A leader executes random requests on Veche's own tree, and logs them as ZooKeeper would.
type leader struct {
	*rand.Rand
	tree   *znode.Tree
	holder znode.Owner
	log    []txn
}

func (l *leader) record(path string) (znode.Record, bool) {
	for r := range l.tree.Records {
		if r.Path == path {
			return r, true
		}
	}
	return znode.Record{}, false
}

func (l *leader) write() {
	if !l.tree.Holds(l.holder) {
		l.holder = znode.Owner{Session: l.holder.Session + 1, Attachment: 1}
		l.tree.Attach(&znode.Command{Owner: l.holder})
	}
	path := fmt.Sprintf("/%d/%d/%d", l.IntN(2), l.IntN(2), l.IntN(2))[:2+2*l.IntN(3)]
	q := zkwire.Request{
		Op: []zkwire.Op{zkwire.OpCreate, zkwire.OpCreate, zkwire.OpDelete, zkwire.OpDelete, zkwire.OpSet, zkwire.OpSetACL}[l.IntN(6)], Number: zkwire.AnyVersion, Path: path,
		Data: fmt.Append(nil, l.Int()), ACL: append([]zkwire.ACL{{Identity: zkwire.Identity{Scheme: "ip", ID: fmt.Sprint("10.0.0.", l.IntN(200))}}}, znode.ACL("").List()...),
	}
	if q.Op == zkwire.OpCreate {
		q.Number = int32(l.IntN(5) / 4 * zkwire.Ephemeral)
	}
	t := txn{kind: q.Op, session: l.holder.Session}
	if l.IntN(30) == 0 {
		q.Op, t.kind = zkwire.OpClose, zkwire.OpClose
		for owned := range l.tree.Owned(l.holder.Session, "") {
			t.changes = append(t.changes, change{kind: zkwire.OpDelete, node: znode.Record{Path: owned}})
		}
	}
	old, _ := l.record(path)
	l.tree.Write(&znode.Command{Owner: l.holder, Time: l.Int64N(1000), Requests: []zkwire.Request{q}}, false)
	if now, _ := l.record(path); now != old && q.Op != zkwire.OpClose {
		parent, _ := l.record(path[:len(path)-2])
		now.Path = path
		t.changes = []change{{q.Op, now, parent.Creates}}
	}
	t.zxid = l.tree.Zxid()
	l.log = append(l.log, t)
}

// snapshot copies a subtree as ZooKeeper does, while the writes go on.
func (l *leader) snapshot(path string, to znode.Draft) {
	for range l.IntN(12) {
		l.write()
	}
	r, found := l.record(path)
	if !found {
		return
	}
	to.Put(&r)
	for _, name := range slices.Collect(l.tree.Children(path)) {
		l.snapshot(path+"/"+name, to)
	}
}

// Goal: replay gives the exact tree from a snapshot that was taken under writes, with nodes that were deleted and created again meanwhile.
func TestReplay_MendsAFuzzySnapshot(t *testing.T) {
	random, fuzzy := rand.New(rand.NewPCG(testenv.Seed(t), 0)), 0
	for range 1000 {
		l := &leader{Rand: random, tree: znode.New(0)}
		for range 30 {
			l.write()
		}
		p := &replay{draft: znode.NewDraft(), timeouts: map[int64]int32{}, start: l.tree.Zxid(), last: l.tree.Zxid()}
		l.snapshot("", p.draft)
		want := slices.Collect(l.tree.Records)
		if !slices.Equal(slices.Collect(p.draft.Records), want) {
			fuzzy++
		}
		for i := range l.log {
			testenv.Check(t, p.apply(&l.log[i]))
		}
		if got := slices.Collect(p.draft.Records); !slices.Equal(got, want) {
			t.Fatalf("after %+v\nthe nodes are\n%+v\nin place of\n%+v", l.log[p.start:], got, want)
		}
	}
	if fuzzy < 500 {
		t.Errorf("only %d snapshots were fuzzy", fuzzy)
	}
}
