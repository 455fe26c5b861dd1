package store

import (
	"bytes"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// Root is the name of the role that may do everything, and of the user who must have it while
// authentication is enabled.
const Root = "root"

// Auth is the state of etcd's Auth service: users, roles, and whether they are in force. The store
// replaces it as a whole and never modifies it, so it may be kept and read without a lock. Callers
// must not modify it either.
type Auth struct {
	Enabled bool
	// Revision counts the changes from 1 on, as etcd's does: enabling is none.
	Revision uint64
	Users    []*User // in order of names
	Roles    []*Role // in order of names

	disabled uint64   // Revision after the last AuthDisable, which ended all tokens
	signers  [][]byte // public keys that sign tokens, the oldest first

	size int64  // of users and roles, see AuthSizeMax
	sum  uint64 // of users and roles, see Digest
}

// noAuth is the Auth of a store that has never changed it.
var noAuth = &Auth{Revision: 1}

// A User is a name with a password and roles.
type User struct {
	Name       string
	Hash       []byte   // of the password, by bcrypt; empty if no password is valid
	NoPassword bool     // it can never have a password
	Roles      []string // in order; Root need not exist as a Role

	since uint64 // Auth.Revision of its creation or last password, which ended its tokens
}

// A Role is a name with permissions.
type Role struct {
	Name        string
	Permissions []Permission // in order of keys

	read, write []extent // the union of Permissions
}

// An Access is what a Permission allows, numbered as in etcd. An unknown number allows nothing.
type Access int32

// The kinds of access.
const (
	AccessRead Access = iota
	AccessWrite
	AccessReadWrite
)

// A Permission allows access to a range of keys, which is given as in a Range.
type Permission struct {
	Access   Access
	Key, End []byte
}

// Auth returns the users and roles. The result is the same pointer until they change.
func (s *Store) Auth() *Auth { return s.auth }

// LoadAuth replaces the users and roles with the exported fields of a, in any order, such as those
// of an etcd cluster. It is no command: all replicas must start from a snapshot made afterwards,
// which needs feature level 4 unless a is empty. Tokens of revisions before that of a are invalid.
func (s *Store) LoadAuth(a *Auth) error {
	next := &Auth{Enabled: a.Enabled, Revision: max(a.Revision, 1)}
	for _, u := range a.Users {
		roles := slices.Compact(slices.Sorted(slices.Values(u.Roles)))
		next.Users = append(next.Users, &User{u.Name, bytes.Clone(u.Hash), u.NoPassword, roles, next.Revision})
	}
	for _, r := range a.Roles {
		var list []Permission
		for _, p := range r.Permissions {
			list = append(list, p.clone())
		}
		slices.SortStableFunc(list, comparePermissions)
		next.Roles = append(next.Roles, newRole(r.Name, list))
	}
	slices.SortFunc(next.Users, func(x, y *User) int { return strings.Compare(x.Name, y.Name) })
	slices.SortFunc(next.Roles, func(x, y *Role) int { return strings.Compare(x.Name, y.Name) })
	if err := next.finishLoading(); err != nil {
		return err
	}
	s.auth = next
	return nil
}

// finishLoading checks an Auth that no commands have made, and computes its size and sum.
func (a *Auth) finishLoading() error {
	for i, u := range a.Users {
		switch {
		case u.Name == "":
			return ErrUserEmpty
		case i > 0 && a.Users[i-1].Name >= u.Name:
			return ErrUserExists
		}
		a.count(appendUser(nil, u), 1)
	}
	for i, r := range a.Roles {
		switch {
		case r.Name == "":
			return ErrRoleEmpty
		case i > 0 && a.Roles[i-1].Name >= r.Name:
			return ErrRoleExists
		}
		a.count(appendRole(nil, r), 1)
	}
	if a.Enabled {
		return a.checkRoot()
	}
	return nil
}

// Used reports whether a differs from the Auth of a new store. Only then is it a part of
// snapshots and digests.
func (a *Auth) Used() bool { return a.Revision > 1 || len(a.Users)+len(a.Roles)+len(a.signers) > 0 }

// User returns the user of a name, or nil.
func (a *Auth) User(name string) *User {
	if at, found := a.findUser(name); found {
		return a.Users[at]
	}
	return nil
}

// Role returns the role of a name, or nil.
func (a *Auth) Role(name string) *Role {
	if at, found := a.findRole(name); found {
		return a.Roles[at]
	}
	return nil
}

func (a *Auth) findUser(name string) (at int, found bool) {
	return slices.BinarySearchFunc(a.Users, name, func(u *User, name string) int { return strings.Compare(u.Name, name) })
}

func (a *Auth) findRole(name string) (at int, found bool) {
	return slices.BinarySearchFunc(a.Roles, name, func(r *Role, name string) int { return strings.Compare(r.Name, name) })
}

// HasSigner reports whether a public key is among the last SignersMax that AuthAddSigner has added.
func (a *Auth) HasSigner(key []byte) bool {
	return slices.ContainsFunc(a.signers, func(k []byte) bool { return bytes.Equal(k, key) })
}

// HasRole reports whether a role is granted to the user.
func (u *User) HasRole(role string) bool {
	_, found := slices.BinarySearch(u.Roles, role)
	return found
}

// checkRoot returns an error unless there is a user who can administer the others.
func (a *Auth) checkRoot() error {
	switch root := a.User(Root); {
	case root == nil:
		return ErrRootUserMissing
	case !root.HasRole(Root):
		return ErrRootRoleMissing
	}
	return nil
}

// count adds an encoded user or role to the size and the sum, or removes it if sign is -1.
func (a *Auth) count(encoded []byte, sign int64) {
	a.size += sign * (int64(len(encoded)) + recordOverhead)
	a.sum += uint64(sign) * xxhash.Sum64(encoded)
}

func (p Permission) clone() Permission {
	return Permission{p.Access, append([]byte(nil), p.Key...), append([]byte(nil), p.End...)}
}

func comparePermissions(p, q Permission) int { return bytes.Compare(p.Key, q.Key) }
