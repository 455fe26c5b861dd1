package zkconn

import (
	"slices"
	"sync"
	"testing"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// The comparison with ZooKeeper 3.8 leaves out where 3.9 is followed. These tests have that.

type recorder struct {
	events   []zkwire.Event
	charged  int64
	detached bool
}

func (r *recorder) Notify(c *znode.Change, _ bool) { r.events = append(r.events, c.Event) }
func (r *recorder) Detach()                        { r.detached = true }
func (r *recorder) Charge(n int64) bool            { r.charged += n; return true }

// member is a tree with one session, and its connection.
type member struct {
	*Hub
	recorder
	tree   *znode.Tree
	client Client
}

func newMember() *member {
	m := &member{Hub: NewHub(new(sync.Mutex)), tree: znode.New(0)}
	m.tree.Attach(&znode.Command{Owner: znode.Owner{Session: 1}})
	m.client = Client{Owner: znode.Owner{Session: 1, Attachment: 1}, Outlet: &m.recorder}
	m.Add(m.tree, &m.client)
	return m
}

func (m *member) do(q zkwire.Request) zkwire.Code {
	return zkwire.Code((&zkwire.Reader{Rest: m.reply(q)[16:]}).Int())
}

func (m *member) reply(q zkwire.Request) []byte {
	var w zkwire.Writer
	if q.Op.Writes() {
		m.tree.Write(&znode.Command{Owner: m.client.Owner, Who: m.client.Who, Requests: []zkwire.Request{q}}, true)
		o := m.tree.TakeOutcome()
		m.Applied(o)
		w.Bytes = o.Replies
	} else {
		m.Answer(m.tree, &m.client, &q, &w)
	}
	return w.Bytes
}

func (m *member) create(path string, perms zkwire.Perms) {
	m.do(zkwire.Request{Op: zkwire.OpCreate, Path: path, ACL: []zkwire.ACL{{Perms: perms, Identity: zkwire.Identity{Scheme: "world", ID: "anyone"}}}})
}

func TestHub_KindsOfWatchesCoexist(t *testing.T) {
	m := newMember()
	m.create("/a", zkwire.PermAll)
	for _, q := range []zkwire.Request{
		{Op: zkwire.OpGet, Path: "/a", Watch: true}, {Op: zkwire.OpAddWatch, Path: "/a"}, {Op: zkwire.OpAddWatch, Path: "/", Number: 1},
		{Op: zkwire.OpSet, Path: "/a"}, {Op: zkwire.OpCheckWatches, Path: "/a", Number: 4}, {Op: zkwire.OpRemoveWatches, Path: "/a", Number: 3},
	} {
		if code := m.do(q); code != zkwire.OK {
			t.Fatalf("%+v: %d", q, code)
		}
	}
	m.create("/a/b", zkwire.PermAll)
	if !slices.Equal(m.events, []zkwire.Event{zkwire.DataChanged, zkwire.Created}) || m.do(zkwire.Request{Op: zkwire.OpCheckWatches, Path: "/a", Number: 3}) != zkwire.NoWatcher {
		t.Errorf("the events are %v", m.events)
	}
	if m.Remove(&m.client); m.charged != 0 || len(m.watchers) != 0 {
		t.Errorf("%d bytes and %d paths remain", m.charged, len(m.watchers))
	}
}

func TestHub_RevealsNoUnreadableNode(t *testing.T) {
	m := newMember()
	m.do(zkwire.Request{Op: zkwire.OpExists, Path: "/secret", Watch: true})
	m.do(zkwire.Request{Op: zkwire.OpAddWatch, Path: "/", Number: 1})
	m.create("/secret", zkwire.PermWrite)
	m.do(zkwire.Request{Op: zkwire.OpSet, Path: "/secret"})
	resumed := m.do(zkwire.Request{Op: zkwire.OpSetWatches, Known: &zkwire.KnownWatches{Data: []string{"/secret"}}})
	if code := m.do(zkwire.Request{Op: zkwire.OpExists, Path: "/secret"}); code != zkwire.NoAuth || resumed != zkwire.OK || len(m.events) > 0 {
		t.Errorf("exists gets %d, and the events are %v", code, m.events)
	}
}

// A member that needs a snapshot has mostly closed its connections already, so tests of whole servers seldom get here.
func TestHub_ASnapshotClosesAll(t *testing.T) {
	m := newMember()
	if m.Skipped(); !m.detached {
		t.Error("the connection stays open")
	}
}
