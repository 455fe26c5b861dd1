package znode

import (
	"slices"
	"strconv"
	"testing"

	"veche/internal/state/zkwire"
)

const second, hour = 1000, 3600 * 1000

// writeAt executes requests at a time, all of which must succeed.
func writeAt(t *testing.T, tree *Tree, time int64, requests ...zkwire.Request) {
	t.Helper()
	for _, q := range requests {
		tree.zxid++
		if code := tree.change(&Command{Time: time}, &q, new(zkwire.Writer)); code != zkwire.OK {
			t.Fatalf("operation %d on %s: code %d", q.Op, q.Path, code)
		}
	}
}

func withTTL(path string, ttl int64) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpCreateTTL, Path: path, Number: zkwire.WithTTL, TTL: ttl, ACL: open}
}

func anyVersion(op zkwire.Op, path string) zkwire.Request {
	return zkwire.Request{Op: op, Path: path, Number: zkwire.AnyVersion, ACL: open}
}

// Goal: a node goes only after its TTL, and only without children. It survives if it is set, replaced or gets a child while the command is under way.
func TestExpire_SparesWhatHasChanged(t *testing.T) {
	tree, s := New(0), new(Sweeper)
	writeAt(t, tree, 0, withTTL("/acl", 10), withTTL("/adopts", 10), withTTL("/idle", 10), withTTL("/later", 11), withTTL("/longest", TTLMax),
		withTTL("/parent", 1), withTTL("/parent/child", hour), withTTL("/replaced", 10), withTTL("/set", 10))
	if c := s.Overdue(tree, 10, 0); c != nil {
		t.Fatalf("%q are overdue before their time", c.Paths)
	}
	c := Decode(s.Overdue(tree, 11, 1).Append(nil))
	if !slices.Equal(c.Paths, []string{"/acl", "/adopts", "/idle", "/replaced", "/set"}) {
		t.Fatalf("%q are overdue", c.Paths)
	}
	writeAt(t, tree, 0, anyVersion(zkwire.OpSet, "/set"), anyVersion(zkwire.OpDelete, "/replaced"), withTTL("/replaced", 10),
		withTTL("/adopts/child", hour), anyVersion(zkwire.OpSetACL, "/acl"), anyVersion(zkwire.OpDelete, "/parent/child"))
	c.Paths = append(c.Paths, "", quotaPath, "/missing")
	tree.Expire(c)
	if left := slices.Collect(tree.Children("/")); !slices.Equal(left, []string{"adopts", "later", "longest", "parent", "replaced", "set", "zookeeper"}) {
		t.Errorf("%q are left", left)
	}
	if c = s.Overdue(tree, 2, 5); c == nil || !slices.Equal(c.Paths, []string{"/parent"}) {
		t.Errorf("after the last child of /parent has gone, the command is %+v", c)
	}
}

// Goal: with a wall clock that is a year ahead, a node goes at most a sweep and a 64th of its TTL early. With a right one it goes
// at the first sweep after its TTL. A node from before the first sweep gets the grace. Method: a sweep each second, and a write before it.
func TestSweeper_DistrustsTheWallClock(t *testing.T) {
	for _, ahead := range []int64{0, 365 * 24 * hour} {
		tree, s := New(0), &Sweeper{Grace: 60 * second}
		writeAt(t, tree, -hour, withTTL("/old", 1))
		ends := map[string][2]int64{"/old": {s.Grace, s.Grace}}
		for now := int64(0); now <= 2*hour; now += second {
			if path, ttl := "/"+strconv.FormatInt(now, 10), now*7919%hour+1; now%(61*second) == second && now < hour {
				writeAt(t, tree, now, withTTL(path, ttl))
				ends[path] = [2]int64{now + ttl + 1 - min(ahead, second+ttl/sightParts), now + ttl + second}
			}
			c := s.Overdue(tree, now+ahead, now)
			if c == nil {
				continue
			}
			for _, path := range c.Paths {
				if end := ends[path]; now < end[0] || now > end[1] {
					t.Fatalf("%d ms ahead: %s goes at %d, not within %v", ahead, path, now, end)
				}
			}
			tree.Expire(c)
		}
		if tree.Nodes() != New(0).Nodes() || tree.Size() != fresh || len(s.sights) > 1000 {
			t.Errorf("%d ms ahead: %d nodes of %d bytes and %d sights are left", ahead, tree.Nodes(), tree.Size(), len(s.sights))
		}
	}
}
