// Package ephemeral runs a candidate of veche elect --witness on a machine. Packages diskless and witness
// decide everything; this one provides Kubernetes, a port, a clock and a server.
//
// A candidate has one port for its whole life. Other candidates exchange Statuses with it there, an orchestrator asks
// for /deployz or /readyz, and while it has a seat, its server's peers and clients connect there too.
//
// Start reading with node.go. queries.go asks the other candidates, and statuses.go answers them.
//
// Each process makes a new directory below --data-dir. Machines may share that only if they share file locks.
// Instead of a secret, all candidates may share one certificate of a member. A --failure-domain has up to 63 ASCII
// letters, digits and characters of "-_./:". With --endpoints or --local, the packages' call deployed is true at once.
// For a voter with a disk, it is true once the voter votes and a majority has answered, or after 31 s.
package ephemeral
