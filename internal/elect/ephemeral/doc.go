// Package ephemeral runs a candidate of veche elect --witness on a machine. Packages diskless and witness
// decide everything; this one provides Kubernetes, a port, a clock and a server.
//
// A candidate has one port for its whole life. Other candidates exchange Statuses with it there, an orchestrator
// asks for /deployz or /readyz, and while it has a seat, its server's peers and clients connect there too. They know
// each other by a secret, or by one certificate of a member that all share.
//
// Each process makes a new directory below --data-dir. Machines may share that only if they share file locks.
//
// Start reading with node.go. queries.go asks the other candidates, and statuses.go answers them.
package ephemeral
