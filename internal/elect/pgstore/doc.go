// Package pgstore holds the elections of a steward in one table of PostgreSQL, as --store asks. Each candidate is only
// a client of the database.
//
// All requests of a client go over one connection, one after the other. Each is a transaction, and each answer also
// has the server's identity, date and revision, by which package table notices failovers and lost commits.
//
// It must never put a user's text into a statement unencoded, or repeat a put that may have taken effect.
//
// Start reading with sql.go. sender.go makes an attempt, and call.go repeats it. poll.go stands in for watches.
// hints.go, entries.go, prepared.go and sharing.go only save time.
//
// On a direct connection, a master wakes its successor with NOTIFY, and the first two standbys LISTEN. If a
// notification is lost or refused, the successor finds its turn within half a second. Behind PgBouncer, candidates
// leave nothing in the connections that they share with the application. pgpool sends all requests to the primary.
// A steward that has never entered a queue, and watches nothing, keeps no connection. Values travel in hexadecimal.
package pgstore
