package etcdimport

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"

	"veche/internal/protocols/etcdfile"
	"veche/internal/state/store"
)

// readAuth returns the users and roles, in order of names.
func readAuth(tx *bolt.Tx) (*store.Auth, error) {
	a := &store.Auth{Revision: 1}
	settings := each(tx, etcdfile.AuthBucket, func(key, value []byte) error {
		switch {
		case string(key) == etcdfile.AuthEnabledKey && len(value) == 1 && value[0] <= 1:
			a.Enabled = value[0] == 1
		case string(key) == etcdfile.AuthRevisionKey && len(value) == 8:
			a.Revision = max(binary.BigEndian.Uint64(value), 1)
		default: // it may be what enables authentication
			return damaged("its authentication has the setting %q = %.20x", key, value)
		}
		return nil
	})
	users := each(tx, etcdfile.UserBucket, func(name, value []byte) error {
		var u authpb.User
		err := decode(value, &u)
		a.Users = append(a.Users, &store.User{Name: string(name), Hash: u.Password, NoPassword: u.Options.GetNoPassword(), Roles: u.Roles})
		return err
	})
	roles := each(tx, etcdfile.RoleBucket, func(name, value []byte) error {
		var r authpb.Role
		err := decode(value, &r)
		role := &store.Role{Name: string(name)}
		for _, p := range r.KeyPermission {
			role.Permissions = append(role.Permissions, store.Permission{Access: store.Access(p.PermType), Key: p.Key, End: p.RangeEnd})
		}
		a.Roles = append(a.Roles, role)
		return err
	})
	return a, errors.Join(settings, users, roles)
}

// loadAuth gives a store the users and roles.
func loadAuth(tx *bolt.Tx, st *store.Store) error {
	a, err := readAuth(tx)
	if err != nil {
		return err
	}
	if err := st.LoadAuth(a); err != nil {
		return fmt.Errorf("its users and roles are refused: %w", err)
	}
	return nil
}

func verifyAuth(tx *bolt.Tx, got *store.Auth) error {
	want, err := readAuth(tx)
	if err != nil {
		return err
	}
	if got.Enabled != want.Enabled || got.Revision != want.Revision || len(got.Users) != len(want.Users) || len(got.Roles) != len(want.Roles) {
		return errors.New("the state of authentication, or the number of users or roles, differs")
	}
	for _, w := range want.Users {
		if u := got.User(w.Name); u == nil || !bytes.Equal(u.Hash, w.Hash) || u.NoPassword != w.NoPassword || !slices.Equal(u.Roles, w.Roles) {
			return fmt.Errorf("the user %q differs", w.Name)
		}
	}
	for _, w := range want.Roles {
		r := got.Role(w.Name)
		if r == nil || !slices.EqualFunc(r.Permissions, w.Permissions, func(a, b store.Permission) bool {
			return a.Access == b.Access && bytes.Equal(a.Key, b.Key) && bytes.Equal(a.End, b.End)
		}) {
			return fmt.Errorf("the role %q differs", w.Name)
		}
	}
	return nil
}
