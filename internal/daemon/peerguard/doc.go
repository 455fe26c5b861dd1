// Package peerguard keeps clients out of the peer port if they have certificates from the authority
// of the members. Package trust has the rule; a Guard gathers its facts, and applies it to each
// connection in either direction and to each request.
//
// What it must never do: keep out a member because this one lags behind. Before it refuses, it asks
// the members that it knows for newer ones.
//
// Where to start reading: guard.go. members.go has what a Guard knows, survey.go how it asks,
// record.go what it keeps on disk, and warnings.go the settings with which it cannot work.
//
// # Which certificates the peer port admits
//
// Suppose that users are enabled without --tls, and one authority signs both clients and members. A certificate's
// name is its common name, or else its list of hosts. The port admits a certificate only if:
//   - the server at a member's peer address shows it;
//   - it has the name of a member that has started, and whose certificate this server has not seen yet;
//   - it has the same name as this server's own certificate; or
//   - it names a user with the role root, with --client-cert-auth.
//
// These rules do not apply if --peer-cert-allowed-cn lists the members, or if the client port requires another
// authority. They apply even without users to a certificate that the client port refuses. If
// --peer-client-cert-file has another name than --peer-cert-file, and no names are listed, the port admits every
// certificate of the authority, and the server warns.
//
// A server records the certificate that it first sees at a member's address. Until all servers know a member by a
// certificate in its own name, a client with a certificate for that host can take the address of the member while
// it is down. A renewed certificate may have another name, unless that is an ordinary user's, or the old one had
// the member's own name. After a restore, a late member whose certificate names an ordinary user is refused, unless
// that user has the member's name, or the admitting server's certificate names an ordinary user too.
//
// Without --tls, every certificate of the members' authority can read the members' ids at the peer port, and after
// a restore also their addresses and the restore's state.
package peerguard
