// Package elect makes one process of several the master, and offers groups, names and configuration.
//
// It starts the program veche as a second process, the steward, which holds a lease in a Veche
// service or in PostgreSQL, or is itself one of the voters. The steward sees this process die, so after a
// crash a successor does not wait for the lease. For programs that want no second process there is package veche.
//
// At most one term of an election is valid at any instant, provided that the rates of clocks differ
// by less than 10 % and that no other client deletes the master's key or lease; docs/start/guarantees.md
// lists all exceptions. A term must never be released while its job runs, or become valid again.
// Observers may lag by one TTL before they say so; only [Term.Valid] permits acting.
//
// An application that has PostgreSQL sets [Config.Store] to its URL, and needs nothing else. At SIGTERM, call
// [Steward.Close] before the program exits, so that the next master need not wait for the TTL.
//
// On Kubernetes without a database, set [Config.Witness] to a Lease object, and let the readiness probe call
// [Steward.Deployed]; see docs/elect/kubernetes.md.
//
// Unit tests set [Config.Local], wait with [Steward.AwaitMaster], and end a term with [Steward.Depose].
//
// Start reading with [Start] and [Steward.Lead]. docs/reference/protocol.md describes the lines between
// the two processes.
package elect
