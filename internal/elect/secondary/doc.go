// Package secondary lets several processes of veche elect have the same settings on one machine.
//
// The one that listens at the peer port is the primary, and runs the voter or the ephemeral candidate. Each secondary
// process reads the primary's reports, and is a client of the voters that they name. When the reports end, it tries to
// listen. If it becomes the primary, it goes on as a client and reads its own reports, so its lease and watches stay.
//
// It must never run a candidate without the port, nor use a cluster that package sharing has not accepted.
//
// Start reading with process.go. port.go listens, primary.go reads reports, and voters.go connects to the cluster.
//
// # Reasons
//
// The peer port decides which process runs the candidate. Only one process can bind it, and the kernel frees it at
// any exit. So to the rules of founding, a change of that process is an ordinary restart. The cost is that the
// cluster of a sole ephemeral voter ends with that process.
//
// The other processes find no cluster by themselves, since a second candidate at one address would confuse the
// founders' count.
package secondary
