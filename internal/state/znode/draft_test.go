package znode

import (
	"slices"
	"testing"

	"veche/internal/state/zkwire"
)

// Goal: an imported entry that is no network grants nothing to a client of IPv4, whatever the length of its prefix.
func TestDraft_EntriesThatAreNotServedGrantNothing(t *testing.T) {
	for _, id := range []zkwire.Identity{{Scheme: SchemeIP, ID: "[::]/0"}, {Scheme: SchemeIP, ID: "fe80::%eth0/1"}, {Scheme: "ldap", ID: "10.0.0.1"}} {
		e := zkwire.ACL{Perms: zkwire.PermAll, Identity: id}
		if Serves(e) || ACLOf([]zkwire.ACL{e}).Allows([]zkwire.Identity{{Scheme: SchemeIP, ID: "10.0.0.1"}}, zkwire.PermRead) {
			t.Errorf("%v is served, or grants a right", id)
		}
	}
}

// Goal: of the imported containers and nodes with a TTL, only those without children are removed.
func TestDraft_CountsChildren(t *testing.T) {
	d := NewDraft()
	for _, r := range append(slices.Collect(New(0).Records), Record{Path: "/full/a"}, Record{Path: "/full", Container: true, Creates: 1},
		Record{Path: "/emptied", Container: true, Creates: 1}, Record{Path: "/timed", TTL: 1}, Record{Path: "/timed/a", TTL: 1}) {
		d.Put(&r)
	}
	tree, err := d.Finish(5, nil)
	if err != nil {
		t.Fatal(err)
	}
	if emptied, overdue := tree.Emptied(5), new(Sweeper).Overdue(tree, 10, 0).Paths; !slices.Equal(emptied, []string{"/emptied"}) || !slices.Equal(overdue, []string{"/timed/a"}) {
		t.Errorf("%q are emptied, and %q are overdue", emptied, overdue)
	}
}
