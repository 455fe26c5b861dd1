package store

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

func sessionCommand(verb znode.Verb, id int64) []byte {
	return EncodeTree(nil, &znode.Command{Verb: verb, Owner: znode.Owner{Session: id}, Timeout: 4000, Hash: [32]byte{1}})
}

func treeWrite(h znode.Owner, requests ...zkwire.Request) []byte {
	for i := range requests {
		var w zkwire.Writer
		w.Request(&requests[i])
		requests[i].Record = w.Bytes[4:]
	}
	return EncodeTree(nil, &znode.Command{Verb: znode.Write, Owner: h, Time: 7,
		Who: []zkwire.Identity{{Scheme: "digest", ID: "a:b"}}, Requests: requests})
}

func createNode(path string, flags int32) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpCreate, Path: path, Number: flags, ACL: znode.ACL("").List()}
}

// withSession returns a store with the session 7, which has the ephemeral node /e.
func withSession(t testing.TB) (*Store, znode.Owner) {
	s, h := New(), znode.Owner{Session: 7, Attachment: 1}
	if err := errors.Join(s.Apply(sessionCommand(znode.Open, 7)).Err, s.Apply(treeWrite(h, createNode("/e", zkwire.Ephemeral))).Err); err != nil {
		t.Fatal(err)
	}
	return s, h
}

func randomNodeRequest(r *rand.Rand, part bool) zkwire.Request {
	q := createNode([]string{"/a", "/b", "/a/a", "/a/b", "/a-b", "/a/a/a", "/"}[r.IntN(7)], r.Int32N(5))
	if q.Data = [][]byte{nil, {}, []byte("data")}[r.IntN(3)]; r.IntN(4) == 0 {
		q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "auth"}}}
	}
	switch kind := r.IntN(100); {
	case kind < 35:
	case kind < 50:
		q.Op, q.Number, q.TTL = zkwire.OpCreateTTL, zkwire.WithTTL, 1<<r.IntN(41)
	case kind < 75:
		q.Op, q.Number = zkwire.OpDelete, zkwire.AnyVersion
	case kind < 85 || part:
		q.Op, q.Number = zkwire.OpSet, r.Int32N(3)-1
	case kind < 90:
		q.Op, q.Number = zkwire.OpSetACL, zkwire.AnyVersion
	case kind < 99:
		q.Op, q.Parts = zkwire.OpMulti, []zkwire.Request{randomNodeRequest(r, true), randomNodeRequest(r, true)}
	default:
		q.Op = zkwire.OpClose
	}
	return q
}

// Goal: a replica that replays the commands, or is restored at any moment, has the same state, size and digest. No command
// exceeds its growth or changes a clone, and etcd's revision stays. Method: random commands, among them failing multis.
func TestTree_ReplicasAgree(t *testing.T) {
	r, s, replica := rand.New(rand.NewPCG(1, 2)), New(), New()
	events, expiries := map[zkwire.Event]int{}, 0
	overdue := func(s *Store) *znode.Command { return new(znode.Sweeper).Overdue(s.Tree(), 1<<30, 0) }
	for i := range 3000 {
		id := 1 + r.Int64N(3)
		session, exists := s.Tree().Session(id)
		command := treeWrite(znode.Owner{Session: id, Attachment: session.Attachment}, randomNodeRequest(r, false),
			randomNodeRequest(r, false))
		switch {
		case !exists:
			command = sessionCommand(znode.Open, id)
		case i%50 == 0:
			command = EncodeTree(nil, &znode.Command{Verb: znode.Reap, Zxid: s.Tree().Zxid()})
		case i%25 == 0 && overdue(s) != nil:
			command, expiries = EncodeTree(nil, overdue(s)), expiries+1
		case i%70 == 0:
			command = sessionCommand(znode.Attach, id)
		}
		clone, size := s.Clone(), s.Size()
		growth, _ := s.GrowthBy(command)
		if bound, _ := s.GrowthAtMost(command); bound < growth {
			t.Fatalf("command %d may grow by %d, above its bound of %d", i, growth, bound)
		}
		before := clone.Hash()
		res := s.Apply(command)
		if replica.Replay(command); res.Err != nil || s.Size() > size+growth || clone.Hash() != before || MakesRoom(command) != (growth == 0) {
			t.Fatalf("command %d: %v; it has grown by %d of %d", i, res.Err, s.Size()-size, growth)
		}
		if res.Tree != nil {
			for _, c := range res.Tree.Changes {
				events[c.Event]++
			}
		}
		var err error
		if i%10 == 0 {
			replica, err = Restore(bytes.NewReader(replica.Snapshot()))
		}
		if err != nil || replica.Hash() != s.Hash() || replica.Digest() != s.Digest() || replica.Size() != s.Size() || !reflect.DeepEqual(overdue(replica), overdue(s)) ||
			!slices.Equal(replica.Tree().Emptied(1<<62), s.Tree().Emptied(1<<62)) || (s.Hash() != before) != (s.Digest() != clone.Digest()) {
			t.Fatalf("the replicas differ after command %d: %v", i, err)
		}
	}
	if len(events) != 4 || expiries == 0 || s.Revision() != 1 {
		t.Errorf("the events were %v with %d expiries, and the revision is %d", events, expiries, s.Revision())
	}
}

// Goal: etcd's commands cannot see, renew, end or use the lease of a session.
func TestTree_HidesItsLeases(t *testing.T) {
	s, _ := withSession(t)
	s.Apply(EncodeLeaseClose(nil, &LeaseClose{IDs: []Lease{7}}))
	before := s.Digest()
	_, _, found := s.Lease(7)
	renewed := s.Apply(EncodeLeaseKeep(nil, &LeaseKeep{IDs: []Lease{7}})).Lease.TTLs
	if found || len(s.Leases()) != 0 || s.LeaseCount() != 0 || renewed[0] != 0 {
		t.Errorf("the lease is visible")
	}
	for _, command := range [][]byte{
		EncodeLeaseRevoke(nil, &LeaseRevoke{ID: 7}), EncodePut(nil, &Put{Key: []byte("k"), Lease: 7}), EncodeLeaseGrant(nil, &LeaseGrant{ID: 7, TTL: 9}),
	} {
		if s.Apply(command).Err == nil || s.Digest() != before {
			t.Errorf("the command %x is executed", command)
		}
	}
	s.Apply(EncodeLeaseGrant(nil, &LeaseGrant{ID: 8, TTL: 9}))
	before = s.Digest()
	s.Apply(EncodeTree(nil, &znode.Command{Verb: znode.Keep, Sessions: []int64{8}}))
	if s.Apply(sessionCommand(znode.Open, 8)).Err == nil || s.Digest() != before {
		t.Error("a session has reached a lease of etcd")
	}
}

// Goal: a full store takes what makes room or keeps a session, and a restored one resumes no session.
func TestTree_WhenFullAndRestored(t *testing.T) {
	s, h := withSession(t)
	s.Apply(EncodeQuota(nil, &Quota{Bytes: s.Size()}))
	if err := s.Apply(treeWrite(h, createNode("/a", 0))).Err; err != ErrNoSpace {
		t.Errorf("a create: %v", err)
	}
	if err := errors.Join(s.Apply(treeWrite(h, zkwire.Request{Op: zkwire.OpDelete, Path: "/e"})).Err, s.Apply(sessionCommand(znode.Attach, 7)).Err); err != nil {
		t.Error(err)
	}
	if err := s.Apply(treeWrite(h, zkwire.Request{Op: zkwire.OpClose})).Err; err != ErrSessionGone {
		t.Errorf("a write of the earlier connection: %v", err)
	}
	zxid := s.Tree().Zxid()
	s.Apply(EncodeRaise(nil, &Raise{By: 1000}))
	if err := s.Apply(sessionCommand(znode.Attach, 7)).Err; err != ErrSessionGone || s.Tree().Zxid() != zxid+1000 || s.Tree().Sessions() != 1 {
		t.Errorf("after a restore: %v, with the zxid %d", err, s.Tree().Zxid())
	}
}

// Goal: no command for the tree breaks the store, or leaves a state that cannot be restored.
func FuzzTree(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 20 {
		f.Add(treeWrite(znode.Owner{Session: 7, Attachment: 1}, randomNodeRequest(r, false), randomNodeRequest(r, false))[2:])
	}
	f.Add(sessionCommand(znode.Attach, 7)[2:])
	f.Fuzz(func(t *testing.T, command []byte) {
		s, _ := withSession(t)
		for _, kind := range []Kind{KindTreeSession, KindTreeWrite, kindTreeWriteIPv6} {
			whole, size := append([]byte{commandVersion, byte(kind)}, command...), s.Size()
			bound, _ := s.GrowthAtMost(whole)
			if s.Apply(whole); s.Size() > size+bound {
				t.Fatalf("it has grown by %d, above its bound of %d", s.Size()-size, bound)
			}
		}
		if restored, err := Restore(bytes.NewReader(s.Snapshot())); err != nil || restored.Digest() != s.Digest() {
			t.Fatalf("the state does not come back: %v", err)
		}
	})
}

// Goal: a raise takes the zxid up to the revision, which is the date, however many more keys than nodes were written. Otherwise
// it could stay below that of an earlier restore from another backup.
func TestTree_RaiseReachesTheRevision(t *testing.T) {
	s, _ := withSession(t)
	for range 10 {
		s.Apply(EncodePut(nil, &Put{Key: []byte("k")}))
	}
	if s.Apply(EncodeRaise(nil, &Raise{By: 1000})); s.Tree().Zxid() != int64(s.Revision()) {
		t.Errorf("the zxid is %d at the revision %d", s.Tree().Zxid(), s.Revision())
	}
}

// Goal: a full store and a full log take a new session only if it is a spare one.
func TestTree_SpareSessionInAFullStore(t *testing.T) {
	s, _ := withSession(t)
	s.Apply(EncodeQuota(nil, &Quota{Bytes: 1}))
	for _, c := range []struct {
		spare bool
		want  error
	}{{false, ErrNoSpace}, {true, nil}} {
		command := EncodeTree(nil, &znode.Command{Verb: znode.Open, Owner: znode.Owner{Session: 99}, Timeout: 4000,
			Spare: c.spare})
		if err := s.Apply(command).Err; err != c.want || MakesRoom(command) != c.spare {
			t.Errorf("spare %v: %v, and it makes room: %v", c.spare, err, MakesRoom(command))
		}
	}
}

// Goal: the bound of a command's growth holds also if each of its nodes gets a copy of a long identity.
func TestTree_BoundCoversTheCallersIdentities(t *testing.T) {
	s, h := withSession(t)
	q := createNode("/a", zkwire.Sequential)
	q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "auth"}}}
	c := znode.Decode(treeWrite(h, slices.Repeat([]zkwire.Request{q}, 100)...)[2:])
	c.Who[0].ID += string(make([]byte, 10_000))
	command, size := EncodeTree(nil, c), s.Size()
	bound, _ := s.GrowthAtMost(command)
	if s.Apply(command); s.Size()-size < 1_000_000 || s.Size()-size > bound {
		t.Errorf("it has grown by %d, with a bound of %d", s.Size()-size, bound)
	}
}
