// Package auth decides what a client may do, by its certificate or token, and logs who has
// changed what and who was refused. It must never log a secret.
//
// rights.go has the role that each method and path needs; gate.go applies it. users.go
// does the same for etcd's users, with tokens.go and passwords.go; the store has their rights on keys.
//
// # Reasons
//
// One table assigns a role to every method and path (rights.go). Readers may make backups only while those hold
// nothing but the keys, which they can read anyway.
//
// Members ask each other at the peer port, since they may have no certificate or password for a client port.
//
// With users enabled, each write of etcd's API names its user, and the store checks that user's rights when it applies
// the write. So all members decide alike. A simple token is signed with a key that exists only in the memory of the
// member that issued it. So only a member's first login after its start writes to the log, and nobody can forge a
// token from a backup. Without a leader, that login gives a token for this member alone, so that an operator can save
// its data.
//
// If clients and members share an authority, a member is recognized by the certificate at its address. That applies to
// etcd's kind of certificates, once clients are restricted. The hosts in a certificate prove nothing, since clients
// run on the same machines. But an operator has chosen each member's address, so the certificate that is shown there
// is the member's. Each member records these certificates in its own data directory.
package auth
