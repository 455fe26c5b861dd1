// Package postgres connects to PostgreSQL, and runs the scripts of package pgstore.
//
// Each script is one transaction in one round trip, and leaves no state in its connection. So it works through
// a pooler, and whatever the settings of the server, the role or an earlier session are. Only the methods of
// session.go leave state, and only in a connection that leads to the server itself.
//
// It must never read from a replica, acknowledge a write that a synchronous standby lacks, or put a password into an
// error. It decides nothing.
//
// Start reading with script.go. url.go reads the setting, and client.go connects.
package postgres
