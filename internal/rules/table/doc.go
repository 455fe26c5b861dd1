// Package table has the rules by which stewards share a table of PostgreSQL as the store of their elections.
// It is pure.
//
// A database ends no lease and reports no change by itself. Its date may be wrong, and a fail-over or a restore may
// take commits back. So each client does these jobs, and none needs to reach another.
//
// The server dates a renewal after the steward has sent it. The steward trusts it for nine tenths of the TTL, and
// nobody ends the lease before a whole TTL has passed. With a TTL of 15 s:
//
//	0 s     a sends a renewal, and its machine is cut off
//	13.5 s  the term of a has ended
//	15 s    a poll of b finds the lease overdue; b deletes it with its keys, and is the oldest candidate
//
// A Calendar decides when a lease is overdue, and a History notices lost commits. A Waiter chooses between hints and
// polls, and Extras says when hints can be sent. An Absence times the creation of the table, and a Move the end of a
// cluster with a witness. A Timeout and a Precedence deal with a slow database. docs/design/store.md has all rules.
package table
