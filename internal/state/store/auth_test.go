package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
)

var trusted = Actor{Trusted: true}

func changeAuth(t *testing.T, s *Store, changes ...AuthChange) {
	t.Helper()
	for _, c := range changes {
		if err := s.Apply(EncodeAs(trusted, EncodeAuthChange(nil, &c))).Err; err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
	}
}

func granting(role string, access Access, key, end string) AuthChange {
	return AuthChange{Verb: AuthGrantPermission, Role: role, Permission: Permission{access, []byte(key), []byte(end)}}
}

// storeWithUsers returns a store with authentication, and with the user ann, who may read r/, write w/
// and do both with b/. The leases 1, 2 and 3 have a key of b/ and one of w/, r/ and x/.
func storeWithUsers(t *testing.T) *Store {
	s := New()
	for i, prefix := range []string{"w/", "r/", "x/"} {
		s.Execute(&Command{LeaseGrant: &LeaseGrant{ID: Lease(i + 1), TTL: 100}})
		s.Execute(&Command{Put: &Put{Key: fmt.Append(nil, "b/", i), Lease: Lease(i + 1)}})
		s.Execute(&Command{Put: &Put{Key: []byte(prefix + "leased"), Lease: Lease(i + 1)}})
	}
	changeAuth(t, s,
		AuthChange{Verb: AuthAddUser, User: Root}, AuthChange{Verb: AuthGrantRole, User: Root, Role: Root},
		AuthChange{Verb: AuthAddRole, Role: "app"}, AuthChange{Verb: AuthAddRole, Role: "other"},
		granting("app", AccessRead, "r/", "r0"), granting("app", AccessWrite, "w/", "w0"), granting("app", AccessReadWrite, "b/", "b0"),
		granting("other", AccessReadWrite, "x/", "x0"),
		AuthChange{Verb: AuthAddUser, User: "ann", Hash: []byte("hash")}, AuthChange{Verb: AuthGrantRole, User: "ann", Role: "app"},
		AuthChange{Verb: AuthEnable})
	return s
}

// Goal: every part of a command needs its right, at every depth and in the branch that is not taken,
// and a refusal changes nothing. Method: a table of operations, alone and inside transactions.
func TestApply_ChecksRights(t *testing.T) {
	k := func(key string) []byte { return []byte(key) }
	ops := []struct {
		name    string
		op      Op
		allowed bool
	}{
		{"put", Op{Put: &Put{Key: k("w/a")}}, true},
		{"put without the right", Op{Put: &Put{Key: k("r/a")}}, false},
		{"put with the previous version", Op{Put: &Put{Key: k("b/a"), PrevKV: true}}, true},
		{"put with a previous version that is hidden", Op{Put: &Put{Key: k("w/a"), PrevKV: true}}, false},
		{"put that keeps a value without the right", Op{Put: &Put{Key: k("r/leased"), IgnoreValue: true}}, false},
		{"put with an own lease", Op{Put: &Put{Key: k("w/a"), Lease: 1}}, true},
		{"put with a lease of others", Op{Put: &Put{Key: k("w/a"), Lease: 2}}, false},
		{"delete", Op{DeleteRange: &DeleteRange{Key: k("w/"), End: k("w0")}}, true},
		{"delete beyond the right", Op{DeleteRange: &DeleteRange{Key: k("w/"), End: k("w1")}}, false},
		{"delete to the end", Op{DeleteRange: &DeleteRange{Key: k("w/"), End: k("\x00")}}, false},
		{"delete with previous versions that are hidden", Op{DeleteRange: &DeleteRange{Key: k("w/a"), PrevKV: true}}, false},
		{"read", Op{Range: &Range{Key: k("r/"), End: k("r0")}}, true},
		{"read without the right", Op{Range: &Range{Key: k("w/a"), CountOnly: true}}, false},
		{"compare", Op{Txn: &Txn{Compares: []Compare{{Key: k("r/a")}}}}, true},
		{"compare without the right", Op{Txn: &Txn{Compares: []Compare{{Key: k("w/a")}}}}, false},
		{"compare beyond the right", Op{Txn: &Txn{Compares: []Compare{{Key: k("r/"), End: k("s")}}}}, false},
	}
	type trial struct {
		command []byte
		allowed bool
	}
	trials := map[string]trial{
		"grant":                    {EncodeLeaseGrant(nil, &LeaseGrant{ID: 9, TTL: 5}), true},
		"revoke an own lease":      {EncodeLeaseRevoke(nil, &LeaseRevoke{ID: 1}), true},
		"revoke a lease of others": {EncodeLeaseRevoke(nil, &LeaseRevoke{ID: 2}), false},
		"compact":                  {EncodeCompact(nil, &Compact{Revision: 2}), false},
		"take a role":              {EncodeAuthChange(nil, &AuthChange{Verb: AuthGrantRole, User: "ann", Role: Root}), false},
	}
	for _, c := range ops {
		trials[c.name+" in a transaction"] = trial{EncodeTxn(nil, &Txn{Then: []Op{c.op}}), c.allowed}
		trials[c.name+" in an inner branch that is not taken"] = trial{EncodeTxn(nil, &Txn{Else: []Op{{Txn: &Txn{Else: []Op{c.op}}}}}), c.allowed}
		if c.op.Put != nil {
			trials[c.name] = trial{EncodePut(nil, c.op.Put), c.allowed}
		} else if c.op.DeleteRange != nil {
			trials[c.name] = trial{EncodeDeleteRange(nil, c.op.DeleteRange), c.allowed}
		}
	}
	base := storeWithUsers(t)
	for name, c := range trials {
		wants := map[Actor]error{
			{User: "ann"}: nil, {User: Root}: nil, trusted: nil, {}: ErrUserEmpty, {User: Root, BadToken: true}: ErrInvalidToken,
		}
		if !c.allowed {
			wants[Actor{User: "ann"}] = ErrPermissionDenied
		}
		for who, want := range wants {
			s := base.Clone()
			if err := s.Apply(EncodeAs(who, c.command)).Err; err != want || err != nil && s.Hash() != base.Hash() {
				t.Errorf("%s by %+v: %v, want %v and no change", name, who, err, want)
			}
		}
	}
}

// Goal: a user may access a range or a lease exactly if each of its keys has a permission. Method:
// random roles, against a search of all permissions for each key of a small alphabet.
func TestRights_AgreeWithANaiveCheck(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	bounds := []string{"a", "a\x00", "b", "c", "d", "e", "f"}
	var keys [][]byte // one in each gap between two bounds too
	for _, b := range bounds {
		keys = append(keys, []byte(b), []byte(b+"\x00"), []byte(b+"\x00\x00"))
	}
	draw := func() (key, end string) {
		at := r.IntN(len(bounds))
		ends := append([]string{"", "\x00"}, bounds[at+1:]...)
		return bounds[at], ends[r.IntN(len(ends))]
	}
	allowed := map[bool]int{}
	for range 300 {
		s := New()
		changeAuth(t, s, AuthChange{Verb: AuthAddUser, User: Root}, AuthChange{Verb: AuthGrantRole, User: Root, Role: Root}, AuthChange{Verb: AuthAddUser, User: "u"})
		var granted []Permission
		for _, role := range []string{"x", "y", "z"} {
			changeAuth(t, s, AuthChange{Verb: AuthAddRole, Role: role})
			for range r.IntN(4) {
				key, end := draw()
				changeAuth(t, s, granting(role, Access(r.IntN(4)), key, end))
			}
			if role != "z" {
				changeAuth(t, s, AuthChange{Verb: AuthGrantRole, User: "u", Role: role})
				granted = append(granted, s.Auth().Role(role).Permissions...)
			}
		}
		may := func(access Access, key []byte) (ok bool) {
			for _, p := range granted {
				in := spanOf(p.Key, p.End)
				ok = ok || in.contains(key) && (p.Access == access || p.Access == AccessReadWrite)
			}
			return ok
		}
		s.Execute(&Command{LeaseGrant: &LeaseGrant{ID: 1, TTL: 5}})
		access, wantLease := Access(r.IntN(2)), true
		for range r.IntN(4) {
			key := keys[r.IntN(len(keys))]
			s.Execute(&Command{Put: &Put{Key: key, Lease: 1}})
			wantLease = wantLease && may(access, key)
		}
		changeAuth(t, s, AuthChange{Verb: AuthEnable})
		rights := s.Auth().Rights(Actor{User: "u"})
		if err := s.PermitLease(rights, access, 1); (err == nil) != wantLease || access == AccessRead && s.PermitLeases(rights) != err {
			t.Fatalf("access %d to the keys %q of a lease with %q: %v", access, s.leaseKeys(1), granted, err)
		}
		for range 20 {
			key, end := draw()
			in, want := spanOf([]byte(key), []byte(end)), true
			for _, k := range keys {
				want = want && (!in.contains(k) || may(access, k))
			}
			if err := rights.check(access, []byte(key), []byte(end)); (err == nil) != want {
				t.Fatalf("access %d from %q to %q with %q: %v", access, key, end, granted, err)
			}
			allowed[want]++
		}
	}
	if allowed[true] < 1000 || allowed[false] < 1000 {
		t.Errorf("allowed and refused: %v", allowed)
	}
}

// Goal: a token ends with its password, its user and authentication, and with nothing else.
func TestRights_OfAnOldToken(t *testing.T) {
	for name, c := range map[string]struct {
		changes []AuthChange
		want    error
	}{
		"another password changes": {[]AuthChange{{Verb: AuthChangePassword, User: Root}}, nil},
		"a role is granted":        {[]AuthChange{{Verb: AuthGrantRole, User: "ann", Role: "other"}}, nil},
		"its role is revoked":      {[]AuthChange{{Verb: AuthRevokeRole, User: "ann", Role: "app"}}, ErrPermissionDenied},
		"its role is made again": {
			[]AuthChange{{Verb: AuthDeleteRole, Role: "app"}, {Verb: AuthAddRole, Role: "app"}, granting("app", AccessRead, "r/", "r0")}, ErrPermissionDenied,
		},
		"its permission is revoked":   {[]AuthChange{{Verb: AuthRevokePermission, Role: "app", Permission: Permission{Key: []byte("r/"), End: []byte("r0")}}}, ErrPermissionDenied},
		"its password changes":        {[]AuthChange{{Verb: AuthChangePassword, User: "ann"}}, ErrInvalidToken},
		"its user is deleted":         {[]AuthChange{{Verb: AuthDeleteUser, User: "ann"}}, ErrInvalidToken},
		"its user is made again":      {[]AuthChange{{Verb: AuthDeleteUser, User: "ann"}, {Verb: AuthAddUser, User: "ann"}}, ErrInvalidToken},
		"authentication was disabled": {[]AuthChange{{Verb: AuthDisable}, {Verb: AuthEnable}}, ErrInvalidToken},
		"authentication is disabled":  {[]AuthChange{{Verb: AuthDisable}}, ErrInvalidToken}, // for a guest
	} {
		s := storeWithUsers(t)
		who := Actor{User: "ann", Issued: s.Auth().Revision, Guest: true}
		changeAuth(t, s, c.changes...)
		if err := s.Auth().Rights(who).Read([]byte("r/a"), nil); err != c.want {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

// Goal: a user sees itself and its roles, and no others.
func TestRights_ToSeeUsersAndRoles(t *testing.T) {
	ann := storeWithUsers(t).Auth().Rights(Actor{User: "ann"})
	got := []error{ann.SeeUser("ann"), ann.SeeUser(Root), ann.SeeRole("app"), ann.SeeRole("other")}
	if want := []error{nil, ErrPermissionDenied, nil, ErrPermissionDenied}; !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	anonymous := storeWithUsers(t).Auth().Rights(Actor{})
	if own, other := anonymous.SeeUser(""), anonymous.SeeUser("ann"); own != ErrUserNotFound || other != ErrUserEmpty {
		t.Errorf("without a name: %v and %v", own, other)
	}
}

// Goal: no change leaves authentication enabled without root.
func TestAuthChange_KeepsRoot(t *testing.T) {
	s := storeWithUsers(t)
	changeAuth(t, s, AuthChange{Verb: AuthAddRole, Role: Root})
	for _, c := range []AuthChange{{Verb: AuthDeleteUser, User: Root}, {Verb: AuthRevokeRole, User: Root, Role: Root}, {Verb: AuthDeleteRole, Role: Root}} {
		if err := s.Execute(&Command{AuthChange: &c, Actor: trusted}).Err; err != ErrAuthManagement {
			t.Errorf("%+v: %v", c, err)
		}
	}
	changeAuth(t, s, AuthChange{Verb: AuthDisable}, AuthChange{Verb: AuthRevokeRole, User: Root, Role: Root})
	if err := s.Execute(&Command{AuthChange: &AuthChange{Verb: AuthEnable}}).Err; err != ErrRootRoleMissing || s.Auth().Enabled {
		t.Errorf("enabling without the role: %v", err)
	}
}

// Goal: snapshots and digests have all of the Auth, and a change leaves a clone as it was. Method:
// restore after each of many random changes.
func TestAuth_InSnapshotsAndClones(t *testing.T) {
	r, s, applied := rand.New(rand.NewPCG(3, 4)), New(), map[AuthVerb]int{}
	name := func() string { return []string{Root, "a", "b"}[r.IntN(3)] }
	for range 2000 {
		c := &AuthChange{
			Verb: 1 + AuthVerb(r.IntN(int(authVerbs)-1)), User: name(), Role: name(), Hash: []byte(name()), NoPassword: r.IntN(4) == 0,
			Permission: Permission{Access(r.IntN(3)), []byte(name()), []byte("z")[:r.IntN(2)]}, Signer: []byte{byte(r.IntN(9))},
		}
		clone, before := s.Clone(), s.Snapshot()
		if s.Apply(EncodeAs(trusted, EncodeAuthChange(nil, c))).Err == nil {
			applied[c.Verb]++
		}
		after := s.Snapshot()
		restored, err := Restore(bytes.NewReader(after))
		switch {
		case err != nil:
			t.Fatalf("after %+v: %v", c, err)
		case !bytes.Equal(clone.Snapshot(), before):
			t.Fatalf("%+v has changed a clone", c)
		case restored.Digest() != s.Digest() || restored.auth.size != s.auth.size || !bytes.Equal(restored.Snapshot(), after):
			t.Fatalf("after %+v the restored store differs", c)
		case bytes.Equal(before, after) != (clone.Digest() == s.Digest()):
			t.Fatalf("%+v has changed only one of snapshot and digest", c)
		}
	}
	if len(applied) != int(authVerbs)-1 {
		t.Errorf("applied: %v", applied)
	}
}

// Goal: users of another system are loaded in any order, and only if they can be administered.
func TestLoadAuth(t *testing.T) {
	a := &Auth{Enabled: true, Revision: 40, Users: []*User{{Name: "zoe", Roles: []string{"z", "r"}}}, Roles: []*Role{
		{Name: "z"}, {Name: "r", Permissions: []Permission{{AccessRead, []byte("m"), []byte("p")}, {AccessRead, []byte("a"), []byte("m")}}},
	}}
	s := New()
	if err := s.LoadAuth(a); err != ErrRootUserMissing || s.Auth().Used() {
		t.Fatalf("without root: %v", err)
	}
	a.Users = append(a.Users, &User{Name: Root, Roles: []string{Root}})
	if err := s.LoadAuth(a); err != nil {
		t.Fatal(err)
	}
	for issued, want := range map[uint64]error{39: ErrInvalidToken, 40: nil} {
		if err := s.Auth().Rights(Actor{User: "zoe", Issued: issued}).Read([]byte("b"), []byte("o")); err != want {
			t.Errorf("a token of revision %d: %v", issued, err)
		}
	}
}

// Goal: users, roles and signers are bounded, and a full Auth can shrink.
func TestAuthChange_Limits(t *testing.T) {
	s := New()
	for i := range SignersMax + 1 {
		changeAuth(t, s, AuthChange{Verb: AuthAddSigner, Signer: fmt.Append(nil, i)})
	}
	if a := s.Auth(); a.HasSigner([]byte("0")) || !a.HasSigner([]byte("1")) || a.Revision != 1 {
		t.Errorf("%d signers at revision %d", len(a.signers), a.Revision)
	}
	half := make([]byte, AuthSizeMax/2)
	changeAuth(t, s, AuthChange{Verb: AuthAddUser, User: "a", Hash: half})
	second := AuthChange{Verb: AuthAddUser, User: "b", Hash: half}
	if err := s.Execute(&Command{AuthChange: &second}).Err; err != ErrAuthFull {
		t.Errorf("beyond the limit: %v", err)
	}
	changeAuth(t, s, AuthChange{Verb: AuthDeleteUser, User: "a"}, second)
}

// Goal: a command with an actor needs level 4, and is otherwise the same command.
func TestEncodeAs(t *testing.T) {
	who, compact := Actor{User: "ann", Issued: 7, Guest: true}, EncodeCompact(nil, &Compact{Revision: 3})
	command := EncodeAs(who, compact)
	c, err := Decode(command)
	if level, _ := Level(command); err != nil || c.Actor != who || c.Compact.Revision != 3 || level != 4 || !MakesRoom(command) || !DiscardsHistory(command) {
		t.Errorf("%+v of level %d: %v", c, level, err)
	}
	if _, err := Decode(EncodeAs(trusted, command)); err != ErrMalformed {
		t.Errorf("two actors: %v", err)
	}
	if !bytes.Equal(EncodeAs(Actor{}, compact), compact) || MakesRoom(EncodeAs(who, EncodePut(nil, &Put{Key: []byte("a")}))) {
		t.Error("an anonymous command has changed, or a put makes room")
	}
}
