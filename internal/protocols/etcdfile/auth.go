package etcdfile

import (
	"encoding/binary"

	"go.etcd.io/etcd/api/v3/authpb"
)

// auth yields whether authentication is enabled, and its revision.
func (s *Snapshot) auth(yield func(_, _ []byte) bool) {
	a, enabled := s.store.Auth(), []byte{0}
	if a.Enabled {
		enabled[0] = 1
	}
	if yield([]byte(AuthEnabledKey), enabled) {
		yield([]byte(AuthRevisionKey), binary.BigEndian.AppendUint64(nil, a.Revision))
	}
}

func (s *Snapshot) users(yield func(_, _ []byte) bool) {
	for _, u := range s.store.Auth().Users {
		user := &authpb.User{Name: []byte(u.Name), Password: u.Hash, Roles: u.Roles, Options: &authpb.UserAddOptions{NoPassword: u.NoPassword}}
		if !yield(user.Name, s.marshal(user)) {
			return
		}
	}
}

func (s *Snapshot) roles(yield func(_, _ []byte) bool) {
	for _, r := range s.store.Auth().Roles {
		role := &authpb.Role{Name: []byte(r.Name)}
		for _, p := range r.Permissions {
			role.KeyPermission = append(role.KeyPermission, &authpb.Permission{PermType: authpb.Permission_Type(p.Access), Key: p.Key, RangeEnd: p.End})
		}
		if !yield(role.Name, s.marshal(role)) {
			return
		}
	}
}
