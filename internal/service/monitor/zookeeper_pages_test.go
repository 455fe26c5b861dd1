package monitor

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

func creation(path, data string, flags int32, acl ...zkwire.ACL) zkwire.Request {
	if acl == nil {
		acl = znode.ACL("").List()
	}
	return zkwire.Request{Op: zkwire.OpCreate, Path: path, Data: []byte(data), Number: flags, ACL: acl}
}

func grant(perms zkwire.Perms, scheme, id string) zkwire.ACL {
	return zkwire.ACL{Perms: perms, Identity: zkwire.Identity{Scheme: scheme, ID: id}}
}

// treeOf returns a store with some sessions, of which the first has created nodes.
func treeOf(t *testing.T, sessions int64, creations ...zkwire.Request) *store.Store {
	s := store.New()
	for id := range sessions {
		s.Apply(store.EncodeTree(nil, &znode.Command{Verb: znode.Open, Owner: znode.Owner{Session: id + 1}, Timeout: 4000}))
	}
	for i := range creations {
		var w zkwire.Writer
		w.Request(&creations[i])
		creations[i].Record = w.Bytes[4:]
	}
	s.Apply(store.EncodeTree(nil, &znode.Command{Verb: znode.Write, Owner: znode.Owner{Session: 1, Attachment: 1},
		Who: []zkwire.Identity{{Scheme: znode.SchemeSuper}}, Requests: creations}))
	if got := s.Tree().Nodes() - znode.New(0).Nodes(); got != len(creations) {
		t.Fatalf("%d of %d nodes were created", got, len(creations))
	}
	return s
}

// Goal: the pages have nothing that an ACL protects, and no hash of a password even where anybody may ask for it.
// Method: all that is protected has the word secret, or the length 4321.
func TestTreePages_ShowNothingProtected(t *testing.T) {
	ann, data := grant(zkwire.PermAll, "digest", "ann:secret"), strings.Repeat("secret.", 700)[:4321]
	s := treeOf(t, 1,
		creation("/closed", data, 0, ann, grant(zkwire.PermAll&^zkwire.PermRead, "world", "anyone")),
		creation("/closed/secret", "", 0), creation("/closed/secret/below", "", zkwire.Ephemeral),
		creation("/local", data, zkwire.Ephemeral, grant(zkwire.PermAll, "ip", "0.0.0.0/0")),
		creation("/open", "plain", zkwire.Ephemeral, ann, grant(zkwire.PermRead|zkwire.PermAdmin, "world", "anyone")))
	pages := map[string]api.NodePage{}
	for _, path := range []string{"/", "/closed", "/local", "/open"} {
		pages[path], _ = nodePage(s.Tree(), path, "")
	}
	sessions := sessionPage(s, 0)
	if all, err := json.Marshal([]any{pages, sessions}); err != nil || strings.Contains(string(all), "secret") || strings.Contains(string(all), "4321") {
		t.Errorf("the pages are %s: %v", all, err)
	}
	want := []api.ChildRow{
		{Name: "closed", Protected: true}, {Name: "local", Protected: true},
		{Name: "open", NodeSummary: api.NodeSummary{Bytes: 5, Session: "0x1"}}, {Name: "zookeeper", NodeSummary: api.NodeSummary{Children: 2}},
	}
	if open := pages["/open"]; !slices.Equal(pages["/"].Rows, want) || open.Data != "plain" || !slices.Equal(open.ACL, []string{"digest:ann:x:rwcda", "world:anyone:ra"}) {
		t.Errorf("the nodes are %+v", pages)
	}
	if got := fmt.Sprint(sessions.Rows); got != "[{0x1 4 [/open] false <nil>  1}]" {
		t.Errorf("the sessions are %s", got)
	}
}

// Goal: paging reaches each child and session once, and passes any number of names that are too long to tell apart.
func TestTreePages_ReachTheEnd(t *testing.T) {
	var all []zkwire.Request
	for i := range 3 * TreeRows {
		all = append(all, creation(fmt.Sprint("/a", i), "", zkwire.Ephemeral), creation(fmt.Sprint("/b", strings.Repeat("я", TreeNameShown), i), "", 0))
	}
	s, whole, cut, sessions := treeOf(t, 2*TreeRows+1, all...), 0, 0, 0
	for from, pages := "\x01", 0; from != ""; pages++ {
		p, _ := nodePage(s.Tree(), "/", from)
		for _, row := range p.Rows {
			if row.Cut && isText(row.Name) {
				cut++
			} else {
				whole++
			}
		}
		if from = p.Next; pages > 10 || len(p.Rows) > TreeRows {
			t.Fatalf("page %d has %d rows", pages, len(p.Rows))
		}
	}
	for from, more := int64(0), true; more; {
		p := sessionPage(s, from)
		_, err := fmt.Sscan(p.Next, &from)
		sessions, more = sessions+len(p.Rows), err == nil
	}
	if first := sessionPage(s, 0).Rows[0]; whole != 3*TreeRows+1 || cut == 0 || sessions != 2*TreeRows+1 || len(first.Nodes) != treeOwnedShown || !first.More {
		t.Errorf("there were %d whole names, %d cut ones, and %d sessions, the first being %+v", whole, cut, sessions, first)
	}
}

func TestTreePages_ShowDataAsTextOrHex(t *testing.T) {
	for data, want := range map[string]api.NodePage{
		"a\tя\r\n": {Data: "a\tя\r\n"}, "a\x00": {Data: "6100", Hex: true}, "\xff": {Data: "ff", Hex: true},
		"a" + strings.Repeat("я", TreeDataShown): {Data: "a" + strings.Repeat("я", TreeDataShown/2-1), DataCut: true},
		strings.Repeat("\x80", 2*TreeDataShown):  {Data: strings.Repeat("80", TreeDataShown-3), Hex: true, DataCut: true},
	} {
		if p, _ := nodePage(treeOf(t, 1, creation("/a", data, 0)).Tree(), "/a", ""); p.Data != want.Data || p.Hex != want.Hex || p.DataCut != want.DataCut {
			t.Errorf("%.20q is shown as %.20q of %d bytes, hex %v, cut %v", data, p.Data, len(p.Data), p.Hex, p.DataCut)
		}
	}
}

// Goal: a page has the latest connection of a session, and none that a member shows only to users if its own reader is none.
func TestTreePages_AllowForMembersThatAreBehind(t *testing.T) {
	report := func(attachment int64, protected bool) *api.VisitsReport {
		return &api.VisitsReport{Protected: protected, Visits: map[string]*api.VisitReport{"0x1": {Attachment: attachment}}}
	}
	p := sessionPage(treeOf(t, 1), 0)
	mergeVisits(&p, "latest", report(2, false), false)
	mergeVisits(&p, "behind", report(1, false), false)
	mergeVisits(&p, "guarded", report(3, true), false)
	if p.Rows[0].Member != "latest" || !slices.Equal(p.Unanswered, []string{"guarded"}) {
		t.Errorf("the page is %+v", p)
	}
	if mergeVisits(&p, "guarded", report(3, true), true); p.Rows[0].Member != "guarded" {
		t.Errorf("a user's page is %+v", p)
	}
}
