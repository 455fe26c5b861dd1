package store

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// EncodeAuthChange appends the command of an AuthChange to dst.
func EncodeAuthChange(dst []byte, c *AuthChange) []byte {
	dst = appendFlags(append(dst, commandVersion, byte(KindAuthChange), byte(c.Verb)), c.NoPassword)
	dst = appendBytes(appendString(appendString(dst, c.User), c.Role), c.Hash)
	return appendBytes(appendPermission(dst, c.Permission), c.Signer)
}

func (d *decoder) authChange() *AuthChange {
	c := &AuthChange{Verb: AuthVerb(d.byte())}
	if c.Verb == 0 || c.Verb >= authVerbs {
		d.fail()
	}
	d.flags(&c.NoPassword)
	c.User, c.Role, c.Hash = string(d.bytes()), string(d.bytes()), d.bytes()
	c.Permission = Permission{Access(d.enum()), d.bytes(), d.bytes()}
	c.Signer = d.bytes()
	return c
}

// EncodeAs returns a command with the actor who sends it, which needs feature level 4. A command
// without one is anonymous, and is returned as it is for that actor.
func EncodeAs(who Actor, command []byte) []byte {
	if who == (Actor{}) {
		return command
	}
	dst := make([]byte, 0, 3+2*binary.MaxVarintLen64+len(who.User)+len(command))
	dst = appendFlags(append(dst, commandVersion, byte(kindAs)), who.Trusted, who.BadToken, who.Guest)
	return append(binary.AppendUvarint(appendString(dst, who.User), who.Issued), command...)
}

// actor decodes what EncodeAs has put before a command, if anything.
func (d *decoder) actor() (who Actor) {
	if len(d.b) < 2 || d.b[0] != commandVersion || Kind(d.b[1]) != kindAs {
		return who
	}
	d.b = d.b[2:]
	d.flags(&who.Trusted, &who.BadToken, &who.Guest)
	who.User, who.Issued = string(d.bytes()), d.uvarint()
	if who == (Actor{}) {
		d.fail()
	}
	return who
}

// withoutActor returns the command that was passed to EncodeAs.
func withoutActor(command []byte) []byte {
	d := decoder{b: command}
	d.actor()
	return d.b
}

func appendString(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

func appendPermission(dst []byte, p Permission) []byte {
	return appendBytes(appendBytes(binary.AppendUvarint(dst, uint64(uint32(p.Access))), p.Key), p.End)
}

// In a snapshot, an Auth is
//
//	enabled, revision, revision of the last disabling
//	signers    count, each: key
//	users      count, each: name, hash, no password, since, count of roles, each: name
//	roles      count, each: name, count of permissions, each: access, key, end
func (a *Auth) encode(dst []byte, flush func([]byte) ([]byte, bool)) []byte {
	more := true
	dst = binary.AppendUvarint(a.appendHead(dst), uint64(len(a.Users)))
	for i := 0; more && i < len(a.Users); i++ {
		dst, more = flush(appendUser(dst, a.Users[i]))
	}
	dst = binary.AppendUvarint(dst, uint64(len(a.Roles)))
	for i := 0; more && i < len(a.Roles); i++ {
		dst, more = flush(appendRole(dst, a.Roles[i]))
	}
	return dst
}

func (a *Auth) appendHead(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(appendFlags(dst, a.Enabled), a.Revision), a.disabled)
	dst = binary.AppendUvarint(dst, uint64(len(a.signers)))
	for _, key := range a.signers {
		dst = appendBytes(dst, key)
	}
	return dst
}

func appendUser(dst []byte, u *User) []byte {
	dst = appendFlags(appendBytes(appendString(dst, u.Name), u.Hash), u.NoPassword)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, u.since), uint64(len(u.Roles)))
	for _, role := range u.Roles {
		dst = appendString(dst, role)
	}
	return dst
}

func appendRole(dst []byte, r *Role) []byte {
	dst = binary.AppendUvarint(appendString(dst, r.Name), uint64(len(r.Permissions)))
	for _, p := range r.Permissions {
		dst = appendPermission(dst, p)
	}
	return dst
}

// digest returns the term of a in the store's Digest.
func (a *Auth) digest() uint64 { return hashWord(xxhash.Sum64(a.appendHead(nil)), a.sum) }

func restoreAuth(sr *snapshotReader) *Auth {
	a := &Auth{Enabled: sr.atMost(1) == 1, Revision: sr.uvarint()}
	a.disabled = sr.atMost(a.Revision)
	for n := sr.atMost(SignersMax); n > 0; n-- {
		a.signers = append(a.signers, sr.bytes(nil))
	}
	for n := sr.uvarint(); n > 0 && !sr.bad; n-- {
		a.Users = append(a.Users, restoreUser(sr, a.Revision))
	}
	for n := sr.uvarint(); n > 0 && !sr.bad; n-- {
		a.Roles = append(a.Roles, restoreRole(sr))
	}
	if a.Revision == 0 || !a.Used() || a.finishLoading() != nil {
		sr.bad = true
	}
	return a
}

func restoreUser(sr *snapshotReader, revision uint64) *User {
	u := &User{Name: string(sr.bytes(nil)), Hash: sr.bytes(nil), NoPassword: sr.atMost(1) == 1, since: sr.atMost(revision)}
	for n := sr.uvarint(); n > 0 && !sr.bad; n-- {
		role := string(sr.bytes(nil))
		if len(u.Roles) > 0 && u.Roles[len(u.Roles)-1] >= role {
			sr.bad = true
		}
		u.Roles = append(u.Roles, role)
	}
	return u
}

func restoreRole(sr *snapshotReader) *Role {
	name := string(sr.bytes(nil))
	var list []Permission
	for n := sr.uvarint(); n > 0 && !sr.bad; n-- {
		list = append(list, Permission{Access(uint32(sr.atMost(1<<32 - 1))), sr.bytes(nil), sr.bytes(nil)})
	}
	if !slices.IsSortedFunc(list, comparePermissions) {
		sr.bad = true
	}
	return newRole(name, list)
}
