package store

import (
	"bytes"
	"testing"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// Goal: an entry for IPv6 is stored only by a command of level 6, and survives a snapshot. In a log of level 5 it stays invalid.
func TestTree_IPv6NeedsItsLevel(t *testing.T) {
	create := zkwire.Request{Op: zkwire.OpCreate, Path: "/a", ACL: []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: znode.SchemeIP, ID: "::1"}}}}
	for _, q := range []zkwire.Request{create, {Op: zkwire.OpMulti, Parts: []zkwire.Request{create}}, {Op: zkwire.OpSetACL, Path: "/", ACL: create.ACL, Number: -1}} {
		s, holder := withSession(t)
		var w zkwire.Writer
		w.Request(&q)
		q.Record = w.Bytes[4:]
		for _, want := range []uint8{5, 6} {
			command := EncodeTree(nil, &znode.Command{Verb: znode.Write, Owner: holder, Requests: []zkwire.Request{q},
				NoIPv6: want == 5})
			s.Apply(command)
			if level, _ := Level(command); level != want || Unknown(command) || s.Tree().HasIPv6() != (want == 6) {
				t.Errorf("operation %d has the level %d, want %d; stored: %v", q.Op, level, want, s.Tree().HasIPv6())
			}
		}
		if restored, err := Restore(bytes.NewReader(s.Snapshot())); err != nil || restored.Digest() != s.Digest() {
			t.Errorf("the state does not come back: %v", err)
		}
	}
}
