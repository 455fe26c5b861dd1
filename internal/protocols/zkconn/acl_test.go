package zkconn

import (
	"slices"
	"strings"
	"testing"

	"veche/internal/state/zkwire"
)

// identity reads "SCHEME ID".
func identity(text string) zkwire.Identity {
	scheme, id, _ := strings.Cut(text, " ")
	return zkwire.Identity{Scheme: scheme, ID: id}
}

func grant(perms zkwire.Perms, to string) []zkwire.ACL {
	return []zkwire.ACL{{Perms: perms, Identity: identity(to)}}
}

var toAll = grant(zkwire.PermAll, "world anyone")

func (m *member) become(who ...string) {
	m.client.Who = nil
	for _, text := range who {
		m.client.Who = append(m.client.Who, identity(text))
	}
}

// guarded returns a member with the node /a, which has an ACL, and an open child of that.
func guarded(t *testing.T, acl []zkwire.ACL) *member {
	m := newMember()
	m.create("/a", zkwire.PermAll)
	m.create("/a/child", zkwire.PermAll)
	if code := m.do(zkwire.Request{Op: zkwire.OpSetACL, Path: "/a", ACL: acl}); code != zkwire.OK {
		t.Fatalf("%v gets %d", acl, code)
	}
	return m
}

// result returns the code of a request, or of the only part of a multi, and the rest of its reply.
func (m *member) result(q zkwire.Request) (zkwire.Code, *zkwire.Reader) {
	r := &zkwire.Reader{Rest: m.reply(q)[16:]}
	code := r.Int()
	if q.Parts != nil {
		_, _, code = r.Int(), r.Bool(), r.Int()
	}
	return zkwire.Code(code), r
}

// Goal: each operation needs exactly its permissions, also in a multi. Method: try each with every set of them.
func TestACL_EachOperationNeedsItsPermission(t *testing.T) {
	type need struct {
		zkwire.Request
		perms zkwire.Perms
	}
	at := func(op zkwire.Op, path string, perms zkwire.Perms) need {
		return need{zkwire.Request{Op: op, Path: path, ACL: toAll}, perms}
	}
	within := func(op zkwire.Op, n need) need {
		return need{zkwire.Request{Op: op, Parts: []zkwire.Request{n.Request}}, n.perms}
	}
	create, remove := at(zkwire.OpCreate, "/a/new", zkwire.PermCreate), at(zkwire.OpDelete, "/a/child", zkwire.PermDelete)
	set, check := at(zkwire.OpSet, "/a", zkwire.PermWrite), at(zkwire.OpCheck, "/a", zkwire.PermRead)
	get, children := at(zkwire.OpGet, "/a", zkwire.PermRead), at(zkwire.OpChildren, "/a", zkwire.PermRead)
	setACL := at(zkwire.OpSetACL, "/a", zkwire.PermAdmin)
	setACL.Number = zkwire.AnyVersion
	expiring := at(zkwire.OpCreateTTL, "/a/new", zkwire.PermCreate)
	expiring.Number, expiring.TTL = zkwire.WithTTL, 1000
	for _, n := range []need{
		create, expiring, within(zkwire.OpMulti, expiring), remove, set, check, get, children, setACL,
		at(zkwire.OpCreate2, "/a/new", zkwire.PermCreate), at(zkwire.OpCreateContainer, "/a/new", zkwire.PermCreate),
		at(zkwire.OpExists, "/a", zkwire.PermRead), at(zkwire.OpChildren2, "/a", zkwire.PermRead), at(zkwire.OpDescendants, "/a", zkwire.PermRead),
		at(zkwire.OpGetACL, "/a", zkwire.PermRead|zkwire.PermAdmin),
		within(zkwire.OpMulti, create), within(zkwire.OpMulti, remove), within(zkwire.OpMulti, set), within(zkwire.OpMulti, check),
		within(zkwire.OpMultiRead, get), within(zkwire.OpMultiRead, children),
	} {
		for perms := range zkwire.PermAll + 1 {
			m, want := guarded(t, grant(perms, "sasl ann")), zkwire.NoAuth
			if m.become("sasl ann"); perms&n.perms != 0 {
				want = zkwire.OK
			}
			if code, _ := m.result(n.Request); code != want {
				t.Fatalf("%+v with the permissions %05b: got %d, want %d", n.Request, perms, code, want)
			}
		}
	}
}

// Goal: an entry of each scheme includes exactly the clients that it names.
func TestACL_WhomAnEntryIncludes(t *testing.T) {
	for _, c := range []struct {
		granted, who string
		want         bool
	}{
		{"world anyone", "ip 10.0.0.1", true},
		{"digest ann:hash", "digest ann:hash", true}, {"digest ann:hash", "digest ann:other", false}, {"digest ann:hash", "sasl ann:hash", false},
		{"ip 10.0.0.1", "ip 10.0.0.1", true}, {"ip 10.0.0.1", "ip 10.0.0.0", false},
		{"ip 10.0.0.0/24", "ip 10.0.0.255", true}, {"ip 10.0.0.0/24", "ip 10.0.1.0", false},
		{"ip 0.0.0.0/8", "ip ::1", false}, {"ip 10.0.0.1", "sasl 10.0.0.1", false},
		{"sasl ann", "sasl ann", true}, {"sasl ann", "sasl bob", false}, {"sasl ann", "sasl Ann", false}, {"sasl anyone", "sasl ann", false},
		{"x509 CN=ann", "x509 CN=ann", true}, {"x509 CN=ann", "x509 CN=ann,O=other", false}, {"x509 CN=ann", "sasl CN=ann", false},
		{"sasl ann", "sasl super", true}, {"digest ann:hash", "sasl super", false}, {"sasl super", "sasl ann", false},
		{"x509 CN=ann", "super ", true}, {"digest ann:hash", "super ", true},
	} {
		m := guarded(t, grant(zkwire.PermRead, c.granted))
		if m.become(c.who); (m.do(zkwire.Request{Op: zkwire.OpGet, Path: "/a"}) == zkwire.OK) != c.want {
			t.Errorf("whether %s includes %s is not %v", c.granted, c.who, c.want)
		}
	}
}

// Goal: an ACL is stored only if it is valid, and auth stands for the identities that the client has logged in with.
func TestACL_WhatIsStored(t *testing.T) {
	m := newMember()
	m.become("ip 10.0.0.1", "super ")
	for text, valid := range map[string]bool{
		"auth ": false, "super ": false, "world ann": false, "other ann": false, "digest ann": false, "ip 10.0.0": false, "ip 10.0.0.0/33": false,
		"sasl ann": true, "sasl ann/host@REALM": true, "sasl a@b@c": false, "sasl a/b/c@d": false,
		`x509 CN=a\,b, o="c,d"+1.2.3=#0500`: true, "x509 ann": false, "x509 CN=a,b": false, "x509 NAME=a": false, `x509 CN="a`: false,
	} {
		for _, q := range []zkwire.Request{{Op: zkwire.OpCreate, Path: "/n", Number: zkwire.Sequential}, {Op: zkwire.OpSetACL, Path: "/", Number: zkwire.AnyVersion}} {
			if q.ACL = grant(zkwire.PermAll, text); m.do(q) != map[bool]zkwire.Code{true: zkwire.OK, false: zkwire.InvalidACL}[valid] {
				t.Errorf("operation %d with %s: got %d", q.Op, text, m.do(q))
			}
		}
	}
	if code := m.do(zkwire.Request{Op: zkwire.OpCreate, Path: "/empty"}); code != zkwire.InvalidACL {
		t.Errorf("an empty ACL gets %d", code)
	}
	m.become("ip 10.0.0.1", "super ", "x509 CN=ann", "sasl ann", "digest ann:hash")
	m.do(zkwire.Request{Op: zkwire.OpCreate, Path: "/own", ACL: grant(zkwire.PermRead, "auth ")})
	want := slices.Concat(grant(zkwire.PermRead, "x509 CN=ann"), grant(zkwire.PermRead, "sasl ann"), grant(zkwire.PermRead, "digest ann:hash"))
	if _, r := m.result(zkwire.Request{Op: zkwire.OpGetACL, Path: "/own"}); !slices.Equal(r.ACLs(), want) {
		t.Errorf("auth does not stand for %v", want)
	}
}

// Goal: the hash of a password is shown only to a client that may change the ACL.
func TestACL_HidesHashes(t *testing.T) {
	m := guarded(t, slices.Concat(grant(zkwire.PermAdmin, "digest ann:hash"), grant(zkwire.PermAll&^zkwire.PermAdmin, "sasl b:c")))
	for who, want := range map[string]string{"digest ann:hash": "ann:hash", "sasl b:c": "ann:x"} {
		m.become(who)
		if _, r := m.result(zkwire.Request{Op: zkwire.OpGetACL, Path: "/a"}); !slices.EqualFunc(r.ACLs(), []string{want, "b:c"}, func(e zkwire.ACL, id string) bool { return e.ID == id }) {
			t.Errorf("%s is not shown %s", who, want)
		}
	}
	m.become("digest ann:hash", "sasl b:c")
	if _, r := m.result(zkwire.Request{Op: zkwire.OpWhoAmI}); !slices.Equal(r.Identities(), []zkwire.Identity{identity("digest ann"), identity("sasl b:c")}) {
		t.Error("whoAmI shows other names")
	}
}

// Goal: a watch reports a node exactly if its client may read that, also when it is set again after a reconnect.
func TestACL_WatchesReportOnlyReadableNodes(t *testing.T) {
	for who, want := range map[string]int{"sasl ann": 1, "sasl bob": 0} {
		m := guarded(t, slices.Concat(grant(zkwire.PermRead, "sasl ann"), grant(zkwire.PermAll&^zkwire.PermRead, "world anyone")))
		m.become(who)
		for _, known := range []zkwire.KnownWatches{{Data: []string{"/a"}}, {Absent: []string{"/a"}}, {Children: []string{"/a"}}} {
			if events := strings.Count(string(m.reply(zkwire.Request{Op: zkwire.OpSetWatches, Known: &known})), "/a"); events != want {
				t.Errorf("%s gets %d events for %+v", who, events, known)
			}
		}
		m.do(zkwire.Request{Op: zkwire.OpAddWatch, Path: "/a"})
		for _, q := range []zkwire.Request{{Op: zkwire.OpSet, Path: "/a"}, {Op: zkwire.OpDelete, Path: "/a/child"}, {Op: zkwire.OpDelete, Path: "/a", Number: 1}} {
			if m.events = nil; m.do(q) != zkwire.OK || len(m.events) != want {
				t.Errorf("%s gets %v for operation %d on %s", who, m.events, q.Op, q.Path)
			}
		}
	}
}

// Goal: a read that is refused sets no watch.
func TestACL_ARefusedReadWatchesNothing(t *testing.T) {
	m := guarded(t, grant(zkwire.PermAll, "sasl ann"))
	for _, op := range []zkwire.Op{zkwire.OpExists, zkwire.OpGet, zkwire.OpChildren} {
		if code := m.do(zkwire.Request{Op: op, Path: "/a", Watch: true}); code != zkwire.NoAuth || m.count != 0 {
			t.Errorf("operation %d gets %d, and %d paths are watched", op, code, m.count)
		}
	}
}
