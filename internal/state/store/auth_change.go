package store

import (
	"bytes"
	"slices"
)

// An AuthVerb is what an AuthChange does. The numbers are part of the command format.
type AuthVerb uint8

// The verbs, with the fields of AuthChange that they use. All but the last are methods of etcd.
const (
	AuthEnable AuthVerb = iota + 1
	AuthDisable
	AuthAddUser          // User, Hash, NoPassword
	AuthDeleteUser       // User
	AuthChangePassword   // User, Hash
	AuthGrantRole        // User, Role
	AuthRevokeRole       // User, Role
	AuthAddRole          // Role
	AuthDeleteRole       // Role
	AuthGrantPermission  // Role, Permission
	AuthRevokePermission // Role, and the range of Permission
	AuthAddSigner        // Signer
	authVerbs
)

// An AuthChange changes users and roles. It needs feature level 4.
type AuthChange struct {
	Verb       AuthVerb
	User, Role string
	Hash       []byte // of the password, which itself is never replicated
	NoPassword bool
	Permission Permission
	Signer     []byte // a public key with which a member signs tokens
}

// applyAuth executes a change on a copy of the Auth, which replaces it if there is no error.
func (s *Store) applyAuth(c *AuthChange) (CompactResult, error) {
	next := *s.auth
	if err := next.change(c); err != nil {
		return CompactResult{}, err
	}
	if next.size > AuthSizeMax && next.size > s.auth.size {
		return CompactResult{}, ErrAuthFull
	}
	s.auth = &next
	return CompactResult{Revision: s.revision}, nil
}

// change changes a, but none of the lists that it shares with its predecessor.
func (a *Auth) change(c *AuthChange) error {
	switch c.Verb {
	case AuthEnable:
		a.Enabled = true
		return a.checkRoot()
	case AuthDisable:
		if a.Enabled {
			a.Revision++
			a.Enabled, a.disabled = false, a.Revision
		}
		return nil
	case AuthAddSigner:
		if !a.HasSigner(c.Signer) {
			kept := a.signers[max(0, len(a.signers)+1-SignersMax):]
			a.signers = append(slices.Clip(kept), bytes.Clone(c.Signer))
		}
		return nil
	case AuthAddUser:
		return a.addUser(c)
	case AuthDeleteUser, AuthChangePassword, AuthGrantRole, AuthRevokeRole:
		return a.changeUser(c)
	case AuthAddRole:
		return a.addRole(c.Role)
	case AuthDeleteRole:
		return a.deleteRole(c.Role)
	case AuthGrantPermission:
		return a.grant(c.Role, c.Permission)
	case AuthRevokePermission:
		return a.revoke(c.Role, c.Permission)
	}
	return ErrMalformed
}

func (a *Auth) addUser(c *AuthChange) error {
	at, found := a.findUser(c.User)
	switch {
	case c.User == "":
		return ErrUserEmpty
	case found:
		return ErrUserExists
	}
	a.Revision++
	u := &User{Name: c.User, NoPassword: c.NoPassword}
	u.setPassword(c.Hash, a.Revision)
	a.Users = slices.Insert(slices.Clip(a.Users), at, u)
	a.count(appendUser(nil, u), 1)
	return nil
}

func (u *User) setPassword(hash []byte, revision uint64) {
	u.since = revision
	if !u.NoPassword {
		u.Hash = append([]byte(nil), hash...)
	}
}

// changeUser deletes or changes a user that exists.
func (a *Auth) changeUser(c *AuthChange) error {
	at, found := a.findUser(c.User)
	switch {
	case a.Enabled && c.User == Root && (c.Verb == AuthDeleteUser || c.Verb == AuthRevokeRole && c.Role == Root):
		return ErrAuthManagement
	case !found:
		return ErrUserNotFound
	}
	u := *a.Users[at]
	place, has := slices.BinarySearch(u.Roles, c.Role)
	switch {
	case c.Verb == AuthChangePassword:
		u.setPassword(c.Hash, a.Revision+1)
	case c.Verb == AuthGrantRole && c.Role != Root && a.Role(c.Role) == nil:
		return ErrRoleNotFound
	case c.Verb == AuthGrantRole && has:
		return nil
	case c.Verb == AuthGrantRole:
		u.Roles = slices.Insert(slices.Clip(u.Roles), place, c.Role)
	case c.Verb == AuthRevokeRole && !has:
		return ErrRoleNotGranted
	case c.Verb == AuthRevokeRole:
		u.dropRole(c.Role)
	}
	a.Revision++
	a.Users = slices.Clone(a.Users)
	if c.Verb == AuthDeleteUser {
		a.count(appendUser(nil, &u), -1)
		a.Users = slices.Delete(a.Users, at, at+1)
	} else {
		a.replaceUser(at, &u)
	}
	return nil
}

func (u *User) dropRole(role string) {
	u.Roles = slices.DeleteFunc(slices.Clone(u.Roles), func(r string) bool { return r == role })
}

// replaceUser replaces an element of Users, which the caller has copied.
func (a *Auth) replaceUser(at int, u *User) {
	a.count(appendUser(nil, a.Users[at]), -1)
	a.count(appendUser(nil, u), 1)
	a.Users[at] = u
}

func (a *Auth) addRole(name string) error {
	at, found := a.findRole(name)
	switch {
	case name == "":
		return ErrRoleEmpty
	case found:
		return ErrRoleExists
	}
	a.Revision++
	a.Roles = slices.Insert(slices.Clip(a.Roles), at, newRole(name, nil))
	a.count(appendRole(nil, a.Roles[at]), 1)
	return nil
}

// deleteRole deletes a role, and revokes it from all users.
func (a *Auth) deleteRole(name string) error {
	at, found := a.findRole(name)
	switch {
	case a.Enabled && name == Root:
		return ErrAuthManagement
	case !found:
		return ErrRoleNotFound
	}
	a.Revision++
	a.count(appendRole(nil, a.Roles[at]), -1)
	a.Roles = slices.Delete(slices.Clone(a.Roles), at, at+1)
	a.Users = slices.Clone(a.Users)
	for i, old := range a.Users {
		if old.HasRole(name) {
			u := *old
			u.dropRole(name)
			a.replaceUser(i, &u)
		}
	}
	return nil
}

// grant adds a permission to a role. As in etcd, it replaces only the first permission with the
// same key, if that has the same end too.
func (a *Auth) grant(role string, p Permission) error {
	at, found := a.findRole(role)
	switch in := spanOf(p.Key, p.End); {
	case len(p.Key) == 0 || in.empty():
		return ErrAuthManagement
	case !found:
		return ErrRoleNotFound
	}
	list := slices.Clone(a.Roles[at].Permissions)
	place, sameKey := slices.BinarySearchFunc(list, p, comparePermissions)
	if sameKey && bytes.Equal(list[place].End, p.End) {
		list[place].Access = p.Access
	} else {
		for place < len(list) && bytes.Equal(list[place].Key, p.Key) {
			place++
		}
		list = slices.Insert(list, place, p.clone())
	}
	a.setPermissions(at, list)
	return nil
}

// revoke removes the permissions of a role that have exactly the range of p.
func (a *Auth) revoke(role string, p Permission) error {
	at, found := a.findRole(role)
	if !found {
		return ErrRoleNotFound
	}
	old := a.Roles[at].Permissions
	list := slices.DeleteFunc(slices.Clone(old), func(q Permission) bool { return bytes.Equal(p.Key, q.Key) && bytes.Equal(p.End, q.End) })
	if len(list) == len(old) {
		return ErrPermissionNotGranted
	}
	a.setPermissions(at, list)
	return nil
}

func (a *Auth) setPermissions(at int, list []Permission) {
	a.Revision++
	a.count(appendRole(nil, a.Roles[at]), -1)
	a.Roles = slices.Clone(a.Roles)
	a.Roles[at] = newRole(a.Roles[at].Name, list)
	a.count(appendRole(nil, a.Roles[at]), 1)
}
