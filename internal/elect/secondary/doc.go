// Package secondary lets several processes of veche elect have the same settings on one machine.
//
// The one that listens at the peer port is the primary, and runs the voter or the ephemeral candidate. Each further
// process reads the primary's reports, and is a client of the voters that they name. When the reports end, it tries to
// listen. If it becomes the primary, it goes on as a client and reads its own reports, so its lease and watches stay.
//
// It must never run a candidate without the port, nor use a cluster that package sharing has not accepted.
//
// Start reading with process.go. port.go listens, primary.go reads reports, and voters.go connects to the cluster.
package secondary
