// Package secure makes every TLS connection of Veche, and decides who is at its other end.
//
// A directory holds what one server or client needs: tls.crt and tls.key, its certificate and
// key, and ca.crt, the authorities that it trusts. These are the names in a Kubernetes secret.
// Two more files are optional: ca.crl, the certificates that were revoked, and tokens, for
// clients without a certificate.
//
// A certificate identifies its owner by one URI, veche://CLUSTER/ROLE/NAME, in names that
// people chose. It names no address and no id, so it is valid before the cluster is founded,
// and after its servers have moved. Other names in it are for programs such as browsers, which
// compare the host name. A certificate without the URI proves nothing.
//
// OpenFiles takes certificates without that URI instead, and trusts them as etcd does: by their
// authority and their hosts. They have no roles, and do not tell members apart.
//
// OpenSecret derives certificates with that URI from a secret that all members share.
//
// All files are read again while a program runs. If one cannot be used, the previous ones
// remain in use, and the log says so. Connections whose certificate is no longer valid are
// closed.
//
// Where to start reading: identity.go, then keys.go; conn.go and dial.go have the connections,
// files.go, files_verify.go and source.go etcd's kind of trust, and make.go makes certificates.
//
// # Reasons
//
// Certificates have members' names, not their ids, because certificates are made before the cluster is founded, and
// outlive a recovery.
//
// A shared secret is turned into an authority, since Go's TLS has no pre-shared keys (internal/sys/secret).
// HKDF-SHA256 derives the authority's Ed25519 key. The cluster's name is in the certificate, and not in the
// derivation. That is no weaker, and it lets an error tell a wrong name from a wrong secret.
//
// TLS is required beyond loopback even in the library. Those who run a program may not know that it opens a port.
package secure
