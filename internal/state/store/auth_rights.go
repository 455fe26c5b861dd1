package store

import (
	"bytes"
	"sort"
)

// An Actor is who sends a request, as far as the server could verify it. Its rights follow from the
// Auth in force when the request is executed. The zero Actor is anonymous.
type Actor struct {
	// Trusted is set for the server itself, and for callers whose rights it has checked by other means.
	Trusted bool
	// User is the name that a token or certificate has proven.
	User string
	// Issued is the Auth.Revision at which the token was issued; 0 without a token.
	Issued uint64
	// BadToken is set if the request has a token that proves nothing.
	BadToken bool
	// Guest is set for a caller who has no rights while authentication is disabled. All others have
	// all rights then.
	Guest bool
}

// Rights are what one Actor may do according to one Auth. Methods that return an error return nil
// if it may.
type Rights struct {
	auth *Auth
	user *User // nil if there is no such user
	all  bool
	err  error // why the actor is not identified
}

// Rights returns the rights of an actor.
func (a *Auth) Rights(who Actor) Rights {
	switch {
	case who.Trusted, !a.Enabled && !who.Guest:
		return Rights{all: true}
	case who.BadToken, !a.Enabled:
		return Rights{err: ErrInvalidToken}
	case who.User == "":
		return Rights{err: ErrUserEmpty}
	}
	u := a.User(who.User)
	if who.Issued != 0 && (u == nil || who.Issued < max(u.since, a.disabled)) {
		return Rights{err: ErrInvalidToken}
	}
	return Rights{auth: a, user: u, all: u != nil && u.HasRole(Root)}
}

// Identified returns ErrUserEmpty for an anonymous actor, and ErrInvalidToken if its token is
// invalid or has ended. All other checks return these errors too.
func (r Rights) Identified() error { return r.err }

// Administer checks for the role Root.
func (r Rights) Administer() error {
	switch {
	case r.all || r.err != nil:
		return r.err
	case r.user == nil:
		return ErrUserNotFound
	}
	return ErrPermissionDenied
}

// SeeUser checks the right to read the roles of a user, which the user itself has.
func (r Rights) SeeUser(name string) error {
	if r.user != nil && r.user.Name == name {
		return nil
	}
	if name == "" && r.err == ErrUserEmpty { // etcd takes that for the anonymous actor's own name
		return ErrUserNotFound
	}
	return r.Administer()
}

// SeeRole checks the right to read the permissions of a role, which its users have.
func (r Rights) SeeRole(name string) error {
	if r.user != nil && r.user.HasRole(name) {
		return nil
	}
	return r.Administer()
}

// Read checks the right to read all keys of a range, whether or not they exist.
func (r Rights) Read(key, end []byte) error { return r.check(AccessRead, key, end) }

// Write checks the right to write all keys of a range.
func (r Rights) Write(key, end []byte) error { return r.check(AccessWrite, key, end) }

func (r Rights) check(access Access, key, end []byte) error {
	if r.all || r.err != nil {
		return r.err
	}
	in := spanOf(key, end)
	for from := key; ; { // adjacent extents of different roles cover a range together
		e := r.extentAt(access, from)
		switch {
		case e == nil:
			return ErrPermissionDenied
		case in.one, e.end == nil, !in.open && bytes.Compare(e.end, in.end) >= 0:
			return nil
		}
		from = e.end
	}
}

// extentAt returns an extent of the user's roles that contains key, or nil.
func (r Rights) extentAt(access Access, key []byte) *extent {
	if r.user == nil {
		return nil
	}
	for _, name := range r.user.Roles {
		role := r.auth.Role(name)
		if role == nil {
			continue
		}
		list := role.read
		if access == AccessWrite {
			list = role.write
		}
		at := sort.Search(len(list), func(i int) bool { return list[i].endsAfter(key) })
		if at < len(list) && bytes.Compare(list[at].start, key) <= 0 {
			return &list[at]
		}
	}
	return nil
}

// An extent is the keys from start up to end, or without an end if that is nil.
type extent struct{ start, end []byte }

func (e *extent) endsAfter(key []byte) bool { return e.end == nil || bytes.Compare(key, e.end) < 0 }

// newRole returns a role with permissions that are in order of keys.
func newRole(name string, list []Permission) *Role {
	return &Role{Name: name, Permissions: list, read: union(list, AccessRead), write: union(list, AccessWrite)}
}

// union returns the keys to which permissions allow an access, as disjoint extents in order.
func union(list []Permission, access Access) (all []extent) {
	for _, p := range list {
		in := spanOf(p.Key, p.End)
		if p.Access != access && p.Access != AccessReadWrite || len(p.Key) == 0 || in.empty() {
			continue
		}
		e := extent{in.start, in.end}
		if in.one {
			e.end = append(bytes.Clone(in.start), 0)
		}
		switch last := len(all) - 1; {
		case last < 0 || !all[last].endsAfter(e.start):
			all = append(all, e)
		case all[last].end != nil && e.endsAfter(all[last].end):
			all[last].end = e.end
		}
	}
	return all
}

// Permit returns an error unless the actor of a command may execute it now. Apply calls it, so that
// all replicas decide alike, by the rights at the command's place in the log.
func (s *Store) Permit(c *Command) error {
	r := s.auth.Rights(c.Actor)
	switch {
	case r.all, c.Tick != nil, c.Quota != nil, c.Raise != nil, c.Loss != nil, c.LeaseClose != nil, c.LeaseLapse != nil, c.Tree != nil: // no client of etcd can send these
		return nil
	case c.Txn != nil && r.err != ErrInvalidToken: // as in etcd, one without keys needs no user
		return s.permitTxn(r, c.Txn)
	case r.err != nil:
		return r.err
	case c.Put != nil:
		return s.permitPut(r, c.Put)
	case c.DeleteRange != nil:
		return r.permitDelete(c.DeleteRange)
	case c.LeaseGrant != nil, c.LeaseGrantMillis != nil:
		return nil
	case c.LeaseRevoke != nil:
		return s.PermitLease(r, AccessWrite, c.LeaseRevoke.ID)
	}
	return r.Administer()
}

// permitPut also checks the other keys of the lease, which the owner of the new key can keep alive
// or end.
func (s *Store) permitPut(r Rights, p *Put) error {
	if err := r.Write(p.Key, nil); err != nil {
		return err
	}
	if p.PrevKV {
		if err := r.Read(p.Key, nil); err != nil {
			return err
		}
	}
	if p.Lease == 0 {
		return nil
	}
	return s.PermitLease(r, AccessWrite, p.Lease)
}

func (r Rights) permitDelete(d *DeleteRange) error {
	if err := r.Write(d.Key, d.End); err != nil || !d.PrevKV {
		return err
	}
	return r.Read(d.Key, d.End)
}

// permitTxn checks both branches at every depth, so that the answer does not depend on any value.
func (s *Store) permitTxn(r Rights, t *Txn) error {
	for i := range t.Compares {
		if err := r.Read(t.Compares[i].Key, t.Compares[i].End); err != nil {
			return err
		}
	}
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i := range ops {
			if err := s.permitOp(r, &ops[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Store) permitOp(r Rights, o *Op) error {
	switch o.Kind() {
	case KindRange:
		return r.Read(o.Range.Key, o.Range.End)
	case KindPut:
		return s.permitPut(r, o.Put)
	case KindDeleteRange:
		return r.permitDelete(o.DeleteRange)
	case KindTxn:
		return s.permitTxn(r, o.Txn)
	}
	return nil // an empty operation, which Check refuses
}

// PermitLease checks the right to read or write all keys of a lease. It looks at one key in each
// extent, so that the cost of attaching a key does not grow with the lease.
func (s *Store) PermitLease(r Rights, access Access, id Lease) error {
	if r.all || r.err != nil {
		return r.err
	}
	for from := []byte{}; from != nil; {
		key := s.firstLeaseKey(id, from)
		if key == nil {
			break
		}
		e := r.extentAt(access, key)
		if e == nil {
			return ErrPermissionDenied
		}
		from = e.end
	}
	return nil
}

// PermitLeases checks the right to list the leases, which needs that to read all their keys.
func (s *Store) PermitLeases(r Rights) error {
	err := r.err
	if !r.all && err == nil {
		s.sessions.byID.Scan(func(e session) bool {
			err = s.PermitLease(r, AccessRead, e.id)
			return err == nil
		})
	}
	return err
}

// firstLeaseKey returns the first key of a lease that is not before from, or nil.
func (s *Store) firstLeaseKey(id Lease, from []byte) (key []byte) {
	s.leaseVersions(id, from, func(kv *KeyValue) bool { key = kv.Key; return false })
	return key
}
