// Package trust decides which of etcd's kind of certificates are those of members. A member can read
// and change all data, so a certificate that the client port restricts must not pass for one.
//
// Such a certificate does not say whether its owner is a server. The rule recognizes a member by the
// certificate that answers at the address with which it was added, and until then by its name. It also
// accepts the name in this server's own certificate. Veche's own certificates have roles, and need no rule.
//
// The package is pure. Package peerguard gathers the facts and acts on the verdicts.
//
// What it must never do: take a certificate's hosts alone as proof, since clients share machines with
// servers.
//
// Where to start reading: Cluster.Judge in trust.go.
package trust
